/**
 * Fills a server with every type in every encoding, and reads a database back in a form that is the same for Redis 6.2
 * and later, Valkey and Torc. Byte strings are Latin-1 text.
 */
import assert from 'node:assert/strict';
import type { RawRespClient } from './raw-client.ts';
import { ErrorReply, type Reply } from './reply-reader.ts';

export interface ConsumerGroupContents {
  readonly lastDeliveredId: string;
  readonly entriesRead: string | null;
  /** Each pending entry is its ID, its delivery time and its number of deliveries. */
  readonly consumers: Map<string, { readonly seenAtMs: string; readonly pending: string[][] }>;
}

export interface StreamContents {
  readonly entries: [id: string, strings: string[]][];
  lastId: string;
  maxDeletedId: string;
  entriesAdded: string;
  readonly groups: Map<string, ConsumerGroupContents>;
}

export type HashContents = Map<string, readonly [value: string, expiresAtMs: number | undefined]>;

export interface KeyTypeValueAndExpiry {
  readonly type: string;
  readonly expiresAtMs: number | undefined;
  readonly value: string | string[] | Set<string> | Map<string, number> | HashContents | StreamContents;
}

/** The start of the year 2100. */
export const FAR_FUTURE_MS = 4_102_444_800_000;

type Word = string | number;

/** Both sides of each width of an integer, and texts that only resemble integers. */
const INTEGERS = [7, 12, 15, 23, 31, 63].flatMap((bits) =>
  [(1n << BigInt(bits)) - 1n, 1n << BigInt(bits), -(1n << BigInt(bits)), -(1n << BigInt(bits)) - 1n].map(String),
);
const SHORT = ['', '0', '12', '13', '-1', '-0', '007', '+1', '1.5', '\0\xff\r\n', ...INTEGERS];
/** Both sides of each width of a length. Servers differ in how they put 16,378 bytes into a listpack. */
const LONG = [63, 64, 125, 126, 253, 254, 4095, 4096, 16_377, 16_378, 16_379, 16_383, 16_384].map(noise);
const SCORES = ['0', '1', '-1', '0.1', '-2.5e-300', '1e300', '9007199254740992', '3.141592653589793', 'inf', '-inf'];

/** Sends a command, and fails on an error reply. */
export async function sendCommandOrFail(
  client: RawRespClient,
  ...words: readonly (Word | Uint8Array)[]
): Promise<Reply> {
  const reply = await attempt(client, words);
  assert.ok(!(reply instanceof ErrorReply), `${String(words[0])}: ${JSON.stringify(reply)}`);
  return reply;
}

function attempt(client: RawRespClient, words: readonly (Word | Uint8Array)[]): Promise<Reply> {
  return client.command(...words.map((word) => (typeof word === 'object' ? word : Buffer.from(`${word}`, 'latin1'))));
}

export async function writeEveryType(client: RawRespClient): Promise<void> {
  const many = Array.from({ length: 3000 }, (_, index) => `element ${index}`);
  const pairs = (words: readonly string[]): string[] => words.flatMap((word, at) => [word, words.at(-at) as string]);
  const scored = (words: readonly string[]): string[] => words.flatMap((word, at) => [SCORES[at % 10] as string, word]);
  const commands: Word[][] = [
    ...[...SHORT, ...LONG, 'abc'.repeat(200_000)].map((value, at) => ['SET', `string:${at}`, value]),
    ...SHORT.map((name) => ['SET', name, 'an unusual name']),
    ['SET', 'k'.repeat(300), 'a name that is compressed'],
    ['RPUSH', 'list:small', ...SHORT, ...SHORT],
    ['RPUSH', 'list:large', ...many, ...LONG, ...SHORT, 'x'.repeat(300_000)],
    ['SADD', 'set:int16', 1, -5, 32_767],
    ['SADD', 'set:int32', 1, -5, 32_768],
    ['SADD', 'set:int64', 1, '-9223372036854775808', '9223372036854775807'],
    ['SADD', 'set:small', ...SHORT],
    ['SADD', 'set:large', ...many, ...LONG, ...SHORT],
    ['ZADD', 'zset:small', ...scored(SHORT)],
    ['ZADD', 'zset:large', ...scored([...many, ...LONG, ...SHORT])],
    ['HSET', 'hash:small', ...pairs(SHORT)],
    ['HSET', 'hash:large', ...pairs([...many, ...LONG, ...SHORT])],
    ...streamCommands(),
    ...['string:1', 'list:large', 'set:small', 'zset:large', 'hash:large', 'stream:large'].map((key, at) => [
      'PEXPIREAT',
      key,
      FAR_FUTURE_MS + at * 1_000_000,
    ]),
  ];
  await Promise.all(commands.map((words) => sendCommandOrFail(client, ...words)));
}

function streamCommands(): Word[][] {
  const key = 'stream:large';
  return [
    ...Array.from({ length: 1300 }, (_, at) => {
      const strings = at % 7 === 3 ? [`other ${at}`, at] : ['n', at, 'text', SHORT[at % SHORT.length] as string];
      return ['XADD', key, `${1000 + Math.floor(at / 3) * 70_000}-${(at % 3) * 5000 + 1}`, ...strings];
    }),
    ...LONG.map((value, at) => ['XADD', key, `99999999999-${at}`, 'long', value]),
    ['XGROUP', 'CREATE', key, 'workers', 0],
    ['XGROUP', 'CREATE', key, 'idle', '$'],
    ['XREADGROUP', 'GROUP', 'workers', 'ann', 'COUNT', 1100, 'STREAMS', key, '>'],
    ['XREADGROUP', 'GROUP', 'workers', 'bob', 'COUNT', 50, 'STREAMS', key, '>'],
    ['XGROUP', 'CREATECONSUMER', key, 'workers', 'cat'],
    ['XCLAIM', key, 'workers', 'bob', 0, '71000-1', 'TIME', 123_456, 'RETRYCOUNT', 70_000],
    ['XACK', key, 'workers', '1000-5001'],
    ['XDEL', key, '1000-1', '141000-5001'],
    ['XADD', 'stream:extreme', '0-18446744073709551615', 'a', 1],
    ['XADD', 'stream:extreme', '9007199254740993-0', 'a', 2],
    ['XADD', 'stream:extreme', '18446744073709551615-18446744073709551615', 'a', 3],
    ['XADD', 'stream:emptied', 'MAXLEN', 0, '5-5', 'a', 1],
    ['XGROUP', 'CREATE', 'stream:new', 'g', 0, 'MKSTREAM'],
  ];
}

/** Adds hashes with field expiries. Call it after `writeEveryType`. */
export async function writeHashesWithFieldExpiries(client: RawRespClient): Promise<void> {
  await sendCommandOrFail(client, 'HSET', 'hash:expiring', 'a', 1, 'b', 2);
  for (const [key, ...fields] of [
    ['hash:expiring', 'a', 'b'],
    ['hash:small', '12', '007'],
    ['hash:large', 'element 5', 'element 2999'],
  ] as const) {
    for (const [at, field] of fields.entries()) {
      await sendCommandOrFail(client, 'HPEXPIREAT', key, FAR_FUTURE_MS - 1 - at * 5_000_000_000, 'FIELDS', 1, field);
    }
  }
}

/** Reads the selected database. The client must use RESP2. */
export async function readDatabaseContents(client: RawRespClient): Promise<Map<string, KeyTypeValueAndExpiry>> {
  const contents = new Map<string, KeyTypeValueAndExpiry>();
  for (const key of plain(await sendCommandOrFail(client, 'KEYS', '*')) as string[]) {
    const type = (await sendCommandOrFail(client, 'TYPE', key)) as string;
    contents.set(key, { type, expiresAtMs: await expiryOf(client, key), value: await valueOf(client, key, type) });
  }
  return contents;
}

async function expiryOf(client: RawRespClient, key: string): Promise<number | undefined> {
  const exact = await attempt(client, ['PEXPIRETIME', key]);
  if (typeof exact === 'number') return exact < 0 ? undefined : exact;
  // Redis 6.2 has only the remaining time. The expiries above are multiples of 100 s.
  const leftMs = (await sendCommandOrFail(client, 'PTTL', key)) as number;
  return leftMs < 0 ? undefined : Math.round((Date.now() + leftMs) / 100_000) * 100_000;
}

async function valueOf(client: RawRespClient, key: string, type: string): Promise<KeyTypeValueAndExpiry['value']> {
  const strings = async (...words: Word[]): Promise<string[]> =>
    plain(await sendCommandOrFail(client, ...words)) as string[];
  if (type === 'string') return plain(await sendCommandOrFail(client, 'GET', key)) as string;
  if (type === 'list') return strings('LRANGE', key, 0, -1);
  if (type === 'set') return new Set(await strings('SMEMBERS', key));
  if (type === 'stream') return streamOf(await strings('XINFO', 'STREAM', key, 'FULL', 'COUNT', 0));
  if (type === 'zset') {
    const scores = [...mapOf(await strings('ZRANGE', key, 0, -1, 'WITHSCORES'))];
    return new Map(scores.map(([member, score]) => [member, Number(score.replace('inf', 'Infinity'))]));
  }
  const fields = mapOf(await strings('HGETALL', key));
  const reply = await attempt(client, ['HPEXPIRETIME', key, 'FIELDS', fields.size, ...fields.keys()]);
  const times = Array.isArray(reply) ? reply.map((time) => (time === -1 ? undefined : Number(time))) : [];
  return new Map([...fields].map(([field, value], at) => [field, [value, times[at]] as const]));
}

/** Redis 6.2 lacks some fields. They get the values that are assumed for its files. */
function streamOf(reply: readonly unknown[]): StreamContents {
  const stream = mapOf(reply);
  const groups = (stream.get('groups') as unknown[][]).map(mapOf).map((group): [string, ConsumerGroupContents] => {
    const consumers = (group.get('consumers') as unknown[][]).map(mapOf).map((consumer) => {
      const state = { seenAtMs: consumer.get('seen-time') as string, pending: consumer.get('pending') as string[][] };
      return [consumer.get('name') as string, state] as const;
    });
    const lastDeliveredId = group.get('last-delivered-id') as string;
    const entriesRead = (group.get('entries-read') ?? null) as string | null;
    return [group.get('name') as string, { lastDeliveredId, entriesRead, consumers: new Map(consumers) }];
  });
  return {
    entries: stream.get('entries') as StreamContents['entries'],
    lastId: stream.get('last-generated-id') as string,
    maxDeletedId: (stream.get('max-deleted-entry-id') ?? '0-0') as string,
    entriesAdded: (stream.get('entries-added') ?? stream.get('length')) as string,
    groups: new Map(groups),
  };
}

function plain(reply: Reply): unknown {
  if (Array.isArray(reply)) return reply.map(plain);
  if (Buffer.isBuffer(reply)) return reply.toString('latin1');
  return typeof reply === 'number' || typeof reply === 'bigint' ? String(reply) : reply;
}

function mapOf<Value>(flat: readonly Value[]): Map<string, Value> {
  return new Map(flat.flatMap((name, at) => (at % 2 === 0 ? [[name as string, flat[at + 1] as Value] as const] : [])));
}

/** Bytes that do not compress. */
function noise(length: number): string {
  let state = length;
  return Array.from({ length }, () => String.fromCharCode((state = (state * 48_271) % 0x7fffffff) & 0xff)).join('');
}
