/**
 * The contents of the directories `fixtures/release-*`, each of which was written by that release. The replies follow
 * from the writes, and were not recorded from a node. The directories are never rewritten, so new contents need the
 * `since` of a new release.
 */
export const RELEASE_COMMITS: Readonly<Record<string, string>> = {
  '0.0': 'ec3adf9',
  '0.1': '1dd33f72',
  '0.2': 'd78ca06f',
  '0.3': '968d9d48',
  '0.4': '18f3fe69',
  '0.5': '9fa3cdda',
  '0.6': 'c59b188f',
};

/** A command, as a line that is split at spaces or as its words. */
export type Command = string | readonly string[];

export interface StoredContents {
  /** The first release whose directory has these contents. */
  readonly since: string;
  readonly db: number;
  /** Writes that were flushed to a table. */
  readonly flushed: readonly Command[];
  /** Later writes, which are only in the log. */
  readonly logged: readonly Command[];
  /** The keys that remain. */
  readonly keys: readonly string[];
  /** Commands that read all of the contents, and their replies. */
  readonly reads: readonly (readonly [line: string, reply: string])[];
}

/** 1 January 2200. */
const FAR_MS = 7_258_118_400_000;

const range = (from: number, to: number): number[] => Array.from({ length: to - from }, (_, n) => from + n);
const each = (numbers: readonly number[], text: (n: number) => string): string => numbers.map(text).join(' ');

/** The log replaces the keys from 10, deletes those from 20, and adds those from 30. */
function strings(db: number): StoredContents {
  const kept = [...range(0, 20), ...range(30, 40)];
  return {
    since: '0.0',
    db,
    flushed: range(0, 30).map((n) => `SET key:${n} old-${db}-${n}`),
    logged: range(10, 40).map((n) => (kept.includes(n) ? `SET key:${n} new-${db}-${n}` : `DEL key:${n}`)),
    keys: kept.map((n) => `key:${n}`),
    reads: kept.map((n) => [`GET key:${n}`, `${n < 10 ? 'old' : 'new'}-${db}-${n}`]),
  };
}

const SPECIAL_STRINGS: StoredContents = {
  since: '0.0',
  db: 0,
  flushed: [`SET expiring a PXAT ${FAR_MS}`, `SET persisted b PXAT ${FAR_MS}`, 'INCRBY count 40', 'SET expired c'],
  logged: ['PERSIST persisted', 'INCRBY count 2', 'PEXPIRE expired 1', ['SET', 'ключ\0\r\n', '']],
  keys: ['expiring', 'persisted', 'count', 'ключ\0\r\n'],
  reads: [
    ['MGET expiring persisted count', 'a b 42'],
    ['PEXPIRETIME expiring', `${FAR_MS}`],
    ['PEXPIRETIME persisted', '-1'],
    ['STRLEN ключ\0\r\n', '0'],
  ],
};

/** One collection of each type. The log adds the last five elements, and removes the first. */
function collections(size: string, count: number): StoredContents {
  const keys = ['hash', 'list', 'set', 'zset', 'stream'].map((type) => `${type}:${size}`);
  const [hash, list, set, zset, stream] = keys;
  const item = (n: number): string => `${n}-${'element'.repeat(4)}`;
  const add = (numbers: readonly number[]): string[] => [
    `HSET ${hash} ${each(numbers, (n) => `${item(n)} v${n}`)}`,
    `RPUSH ${list} ${each(numbers, item)}`,
    `SADD ${set} ${each(numbers, item)}`,
    `ZADD ${zset} ${each(numbers, (n) => `${n}.5 ${item(n)}`)}`,
    ...numbers.map((n) => `XADD ${stream} ${n}-1 f ${item(n)}`),
  ];
  const removals = [`HDEL ${hash}`, `LREM ${list} 1`, `SREM ${set}`, `ZREM ${zset}`].map((one) => `${one} ${item(0)}`);
  const kept = range(1, count);
  const items = each(kept, item);
  return {
    since: '0.2',
    db: 0,
    flushed: [...add(range(0, count - 5)), `XGROUP CREATE ${stream} group 0-1`],
    logged: [
      ...add(range(count - 5, count)),
      ...removals,
      `XDEL ${stream} 0-1`,
      `XREADGROUP GROUP group ann COUNT 2 STREAMS ${stream} >`,
      `HPEXPIREAT ${hash} ${FAR_MS} FIELDS 1 ${item(1)}`,
    ],
    keys,
    reads: [
      [`HLEN ${hash}`, `${kept.length}`],
      [`HMGET ${hash} ${items}`, each(kept, (n) => `v${n}`)],
      [`HPEXPIRETIME ${hash} FIELDS 2 ${item(1)} ${item(2)}`, `${FAR_MS} -1`],
      [`LRANGE ${list} 0 -1`, items],
      [`SCARD ${set}`, `${kept.length}`],
      [`SMISMEMBER ${set} ${items}`, each(kept, () => '1')],
      [`ZRANGE ${zset} 0 -1 WITHSCORES`, each(kept, (n) => `${item(n)} ${n}.5`)],
      [`XRANGE ${stream} - +`, each(kept, (n) => `${n}-1 f ${item(n)}`)],
      [`XPENDING ${stream} group`, '2 1-1 2-1 ann 2'],
    ],
  };
}

const FUNCTIONS: StoredContents = {
  since: '0.2',
  db: 0,
  flushed: [['FUNCTION', 'LOAD', "#!lua name=stored\nredis.register_function('answer', function() return 42 end)"]],
  logged: [],
  keys: [],
  reads: [['FCALL answer 0', '42']],
};

const BUDGET: StoredContents = {
  since: '0.3',
  db: 0,
  flushed: ['CONFIG SET maxmemory 1gb'],
  logged: [],
  keys: [],
  reads: [['CONFIG GET maxmemory', 'maxmemory 1073741824']],
};

const PAGED_STRING: StoredContents = {
  since: '0.4',
  db: 0,
  flushed: ['SETRANGE paged 40000 end', 'SETRANGE paged 2045 table'],
  logged: ['SETRANGE paged 2048 log', 'APPEND paged !'],
  keys: ['paged'],
  reads: [['GET paged', `${'\0'.repeat(2045)}tablog`.padEnd(40_000, '\0') + 'end!']],
};

/** Too many keys for tombstones, so the flush writes marks. */
const LARGE_FLUSH: StoredContents = {
  since: '0.4',
  db: 2,
  flushed: [`MSET ${each(range(0, 1100), (n) => `${n} x`)}`],
  logged: ['FLUSHDB', 'SET 7 later'],
  keys: ['7'],
  reads: [['MGET 6 7', 'null later']],
};

/** A change feed raises the versions of the log and the manifest. */
const CHANGE_FEED: StoredContents = {
  since: '0.6',
  db: 3,
  flushed: ['TORC.FEED START', 'SET changed old', 'SET deleted old'],
  logged: ['SET changed new', 'DEL deleted'],
  keys: ['changed'],
  reads: [['MGET changed deleted', 'new null']],
};

export function contentsOf(release: string): readonly StoredContents[] {
  const types = [collections('small', 8), collections('paged', 150), PAGED_STRING];
  const all = [strings(0), strings(15), SPECIAL_STRINGS, ...types, FUNCTIONS, BUDGET, LARGE_FLUSH, CHANGE_FEED];
  const releases = Object.keys(RELEASE_COMMITS);
  return all.filter(({ since }) => releases.indexOf(since) <= releases.indexOf(release));
}
