/**
 * The final check of a nemesis run: reads every key of `NemesisLoad` on the healed ring and compares it with its
 * history.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { RawRespClient } from '../clients/raw-client.ts';
import { ErrorReply, replyToText, type Reply } from '../clients/reply-reader.ts';
import { CounterHistory } from './counter-history.ts';
import { EXPIRING_KEYS_DB_NUMBER, MAX_KEY_TTL_MS, type NemesisKey, type NemesisLoad } from './load.ts';

/** The number of connections that read concurrently. */
export const FINAL_READ_CONNECTIONS = 32;
const ATTEMPTS = 20;
const SWEEP_TIMEOUT_MS = 60_000;

export interface CheckedKeyAndVersionCounts {
  readonly keys: number;
  /** The total number of versions found in all keys with siblings. */
  readonly versions: number;
}

/** Reads every key at level `strict`, and its siblings at level `all`. Violations are added to `load.violations`. */
export async function checkAllKeys(ports: readonly number[], load: NemesisLoad): Promise<CheckedKeyAndVersionCounts> {
  const left = [...load.keys, ...load.counters];
  const keys = left.length;
  let versions = 0;
  const lane = async (n: number): Promise<void> => {
    using client = await RawRespClient.connect(ports[n % ports.length] as number);
    for (let key = left.pop(); key !== undefined; key = left.pop()) {
      if (key instanceof CounterHistory) await checkCounter(client, load, key);
      else {
        const held = await checkKey(client, load, key);
        versions += held;
      }
    }
  };
  await Promise.all(Array.from({ length: FINAL_READ_CONNECTIONS }, (_, n) => lane(n)));
  return { keys, versions };
}

/**
 * Waits until the nodes have deleted all expired keys in the background. Returns 0 on success. On timeout, returns the
 * number of expired keys that are still stored, summed over all nodes.
 */
export async function countUndeletedExpiredKeys(ports: readonly number[]): Promise<number> {
  await sleep(MAX_KEY_TTL_MS);
  for (const deadlineMs = performance.now() + SWEEP_TIMEOUT_MS; ; await sleep(500)) {
    const counts = await Promise.all(ports.map((port) => storedKeys(port, EXPIRING_KEYS_DB_NUMBER)));
    const unswept = counts.reduce((sum, count) => sum + count, 0);
    if (unswept === 0 || performance.now() > deadlineMs) return unswept;
  }
}

async function storedKeys(port: number, db: number): Promise<number> {
  using client = await RawRespClient.connect(port);
  const keyspace = replyToText(await commandWithRetries(client, 'INFO', 'keyspace'));
  return Number(new RegExp(`^db${db}:keys=(\\d+)`, 'm').exec(keyspace)?.[1] ?? 0);
}

async function checkCounter(client: RawRespClient, load: NemesisLoad, counter: CounterHistory): Promise<void> {
  const atEnd = counter.checkFinalValue(Number(await valueOf(client, 0, counter.key)));
  if (atEnd !== undefined) load.violations.push(atEnd);
}

async function checkKey(client: RawRespClient, load: NemesisLoad, { kind, db, history }: NemesisKey): Promise<number> {
  const atEnd = history.checkFinalValue(await valueOf(client, db, history.key));
  if (atEnd !== undefined) load.violations.push(atEnd);
  if (kind !== 'siblings') return 0;
  const siblings = (await commandWithRetries(client, 'TORC.SIBLINGS', history.key, 'LEVEL', 'all')) as Reply[][];
  load.violations.push(
    ...history.checkFinalSiblings(siblings.flatMap(([, held]) => (held === null ? [] : [replyToText(held)]))),
  );
  return siblings.length;
}

async function valueOf(client: RawRespClient, db: number, key: string): Promise<string | null> {
  await commandWithRetries(client, 'SELECT', String(db));
  const [, value = null] = (await commandWithRetries(client, 'TORC.GET', key, 'LEVEL', 'strict')) as Reply[];
  return value === null ? null : replyToText(value);
}

/** Retries a command, because an error may be a late effect of a healed fault. Throws if the error persists. */
async function commandWithRetries(client: RawRespClient, ...args: readonly string[]): Promise<Reply> {
  let reply = await client.command(...args);
  for (let attempt = 1; reply instanceof ErrorReply && attempt < ATTEMPTS; attempt += 1) {
    await sleep(250);
    reply = await client.command(...args);
  }
  if (reply instanceof ErrorReply) throw new Error(`${args.join(' ')}: ${reply.message}`);
  return reply;
}
