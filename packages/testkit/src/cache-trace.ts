/**
 * Compares the hit rates of Torc and Redis as caches. A client reads the keys of a Zipfian trace, and writes each key
 * that it misses. Redis goes first, and Torc then gets the budget for as many keys as Redis has held on average.
 */
import { zipfian } from '@torc/base/distributions/zipf';
import { infoNumber } from './clients/info.ts';
import { encodeCommandAsResp, type RawRespClient } from './clients/raw-client.ts';
import { ErrorReply, type Reply } from './clients/reply-reader.ts';

export interface CacheTraceOptions {
  /** The number of distinct keys that the trace draws from. */
  readonly keys: number;
  /** The approximate number of keys that each cache holds. */
  readonly cachedKeys: number;
  /** The number of reads. The first third only warms up the cache. */
  readonly reads: number;
  /** Whether a fifth of the reads are scans: runs of keys that are never read again. They do not count as misses. */
  readonly hasScans: boolean;
}

export interface CacheResult {
  readonly hitRate: number;
  /** The mean number of keys after the warm-up. */
  readonly keys: number;
}

const PIPELINE = 100;
const VALUE = 'v'.repeat(100);
const KEY_DIGITS = 9;
/** The approximate memory that Redis needs for one key and its value. */
const REDIS_KEY_BYTES = 170;
/** Torc evicts in the background, so under load it is slightly above its budget. */
const BUDGET_SHARE = 0.98;
const COUNT_EVERY_PIPELINES = 20;

/** Returns the key number of each read. Scans use numbers of `keys` and above. */
function cacheTrace({ keys, cachedKeys, reads, hasScans }: CacheTraceOptions): Uint32Array {
  const next = zipfian(keys, 1);
  const scanKeys = Math.ceil(cachedKeys / 2);
  return Uint32Array.from({ length: reads }, (_, at) =>
    hasScans && at % (5 * scanKeys) < scanKeys ? keys + at : next(),
  );
}

export async function replayOnRedis(client: RawRespClient, options: CacheTraceOptions): Promise<CacheResult> {
  await ask(client, 'FLUSHALL');
  const maxBytes = (await infoNumber(client, 'used_memory')) + options.cachedKeys * REDIS_KEY_BYTES;
  await ask(client, 'CONFIG', 'SET', 'maxmemory', String(maxBytes), 'maxmemory-policy', 'allkeys-lru');
  return replay(client, options);
}

/** Replays the trace on Torc. `db` must not have been used before, because read counts survive FLUSHDB. */
export async function replayOnTorc(
  client: RawRespClient,
  options: CacheTraceOptions,
  { db, policy, keys }: { readonly db: number; readonly policy: string; readonly keys: number },
): Promise<CacheResult> {
  await ask(client, 'SELECT', String(db));
  await ask(client, 'SET', keyOf(0), VALUE);
  await ask(client, 'CONFIG', 'SET', 'maxmemory', '1gb', 'maxmemory-policy', policy);
  const keyBytes = await infoNumber(client, 'torc_maxmemory_used');
  await ask(client, 'CONFIG', 'SET', 'maxmemory', String(Math.floor(BUDGET_SHARE * keys * keyBytes)));
  const result = await replay(client, options);
  await ask(client, 'FLUSHDB');
  return result;
}

/** The hit rate of an exact LRU list of this many keys, which Redis approximates. */
export function exactLruHitRate(options: CacheTraceOptions, keys: number): number {
  const cached = new Set<number>();
  // One iterator serves all evictions. A new one would step over all deleted entries each time.
  const oldest = cached.values();
  let [hits, counted] = [0, 0];
  for (const [at, key] of cacheTrace(options).entries()) {
    const isHit = cached.delete(key);
    if (cached.add(key).size > keys) cached.delete(oldest.next().value as number);
    if (at < options.reads / 3 || key >= options.keys) continue;
    counted += 1;
    hits += Number(isHit);
  }
  return hits / counted;
}

async function replay(client: RawRespClient, options: CacheTraceOptions): Promise<CacheResult> {
  const trace = cacheTrace(options);
  const sizes: number[] = [];
  let [hits, counted] = [0, 0];
  for (let at = 0; at < trace.length; at += PIPELINE) {
    const keys = [...trace.subarray(at, at + PIPELINE)];
    const values = await pipeline(client, keys, (key) => ['GET', key]);
    const missed = keys.filter((_, index) => values[index] === null);
    await pipeline(client, missed, (key) => ['SET', key, VALUE]);
    if (at < trace.length / 3) continue;
    counted += keys.filter((key) => key < options.keys).length;
    hits += keys.length - missed.length;
    if (at % (COUNT_EVERY_PIPELINES * PIPELINE) === 0) sizes.push(Number(await ask(client, 'DBSIZE')));
  }
  return { hitRate: hits / counted, keys: Math.round(sizes.reduce((sum, size) => sum + size) / sizes.length) };
}

async function pipeline(client: RawRespClient, keys: number[], words: (key: string) => string[]): Promise<Reply[]> {
  if (keys.length === 0) return [];
  const commands = keys.map((key) => Buffer.from(encodeCommandAsResp(words(keyOf(key)))));
  return (await client.sendMany(Buffer.concat(commands), keys.length)).map(orThrow);
}

async function ask(client: RawRespClient, ...words: string[]): Promise<Reply> {
  return orThrow(await client.command(...words));
}

function orThrow(reply: Reply): Reply {
  if (reply instanceof ErrorReply) throw new Error(reply.message);
  return reply;
}

function keyOf(key: number): string {
  return `key:${String(key).padStart(KEY_DIGITS, '0')}`;
}
