/** Draws the commands of the workload on collections. `model/commands.ts` must understand each of their forms. */
import type { SimRandom } from '../../random.ts';
import type { CommandArgs } from './model/keyspace.ts';

/** With tiny pages, the strings of this workload are stored like collections. */
export const COLLECTION_TYPES = ['list', 'hash', 'set', 'zset', 'stream', 'string', 'json'] as const;
export type CollectionType = (typeof COLLECTION_TYPES)[number];

/** The number of different fields or members. */
const MEMBERS = 48;
/** The offsets in a string are below this. They span three tiny pages. */
const STRING_BYTES = 160;

/** The commands that read all of a key's data. */
export function commandsToReadWholeKey(type: CollectionType, key: string): CommandArgs[] {
  if (type === 'string') return [['GET', key]];
  if (type === 'json') return [['JSON.GET', key]];
  if (type === 'list') return [['LRANGE', key, '0', '-1']];
  if (type === 'zset') return [['ZRANGE', key, '0', '-1', 'WITHSCORES']];
  if (type !== 'stream') return [[type === 'hash' ? 'HGETALL' : 'SMEMBERS', key]];
  return [
    ['XRANGE', key, '-', '+'],
    ['XPENDING', key, 'g', '-', '+', '1000'],
  ];
}

/** A timeout in seconds. It is short, because a ring with a waiting client is expensive to simulate. */
export function randomBlockingTimeout(random: SimRandom): string {
  return random.pick(['0.005', '0.02', '0.05', '0.2']);
}

export class CommandGenerator {
  readonly #random: SimRandom;
  readonly #client: string;
  readonly #paddingBytes: number;
  #elements = 0;

  /** Every fourth element is longer by `paddingBytes`, so that it needs an overflow page. */
  constructor(random: SimRandom, client: string, paddingBytes: number) {
    this.#random = random;
    this.#client = client;
    this.#paddingBytes = paddingBytes;
  }

  /** A command of any type that replaces, renames or expires a whole key. */
  onKey(key: string, other: string): CommandArgs {
    return this.#random.pick([
      ['DEL', key],
      ['RENAME', key, other],
      ['COPY', key, other, 'REPLACE'],
      ['PEXPIRE', key, String(1 + this.#random.below(300))],
    ]);
  }

  /** A command that may wait, or undefined if the type has none. */
  blocking(type: CollectionType, key: string, other: string): CommandArgs | undefined {
    const timeout = randomBlockingTimeout(this.#random);
    if (type === 'zset') return ['BZPOPMIN', other, key, timeout];
    if (type === 'stream') return this.#readGroup(key, 'BLOCK', String(1000 * Number(timeout)));
    if (type !== 'list') return undefined;
    return this.#random.pick([
      ['BLPOP', other, timeout],
      ['BLPOP', other, key, timeout],
      ['BLMOVE', other, key, 'LEFT', 'RIGHT', timeout],
    ]);
  }

  /** One command, or several that belong into one transaction. */
  commands(type: CollectionType, key: string, other: string): CommandArgs[] {
    const random = this.#random;
    if (random.chance(0.1)) return commandsToReadWholeKey(type, key).slice(0, 1);
    if (type === 'stream') return this.#onStream(key);
    if (type === 'zset') return this.#onSortedSet(key, other);
    if (type === 'string') return [this.#onString(key)];
    if (type === 'json') return [this.#onDocument(key, other)];
    if (type === 'list') return [this.#onList(key, other)];
    return [type === 'hash' ? this.#onHash(key) : this.#onSet(key, other)];
  }

  #onList(key: string, other: string): CommandArgs {
    const random = this.#random;
    if (random.chance(0.4)) return [random.pick(['RPUSH', 'LPUSH']), key, ...this.#several(12, () => this.#element())];
    return random.pick([
      ['LPOP', key, this.#number(1, 5)],
      ['LMOVE', key, other, 'LEFT', 'RIGHT'],
      ['LSET', key, this.#number(0, 20), this.#element()],
      ['LTRIM', key, this.#number(0, 14), this.#number(-8, 0)],
      ['LINDEX', key, this.#number(-20, 20)],
    ]);
  }

  #onString(key: string): CommandArgs {
    const random = this.#random;
    if (random.chance(0.4)) return ['SETRANGE', key, this.#number(0, STRING_BYTES), this.#element()];
    const offset = random.below(STRING_BYTES);
    return random.pick([
      ['APPEND', key, this.#element()],
      // The highest bit of a byte stays clear, so that the string remains ASCII.
      ['SETBIT', key, String(8 * offset + 1 + random.below(7)), this.#number(0, 2)],
      ['GETSET', key, this.#several(20, () => this.#element()).join('')],
      ['GETRANGE', key, String(offset), String(offset + random.below(100))],
      ['STRLEN', key],
    ]);
  }

  /** Each document is an array of strings. */
  #onDocument(key: string, other: string): CommandArgs {
    const random = this.#random;
    const document = (): string => JSON.stringify(this.#several(12, () => this.#element()));
    if (random.chance(0.3)) return ['JSON.SET', key, '$', document(), 'NX'];
    return random.pick([
      ['JSON.MSET', key, '$', document(), other, '$', document()],
      ['JSON.MGET', key, other, '.'],
      ['JSON.ARRAPPEND', key, '.', JSON.stringify(this.#element())],
      ['JSON.ARRPOP', key],
      ['JSON.DEL', key, `$[:${this.#number(1, 6)}]`],
    ]);
  }

  #onHash(key: string): CommandArgs {
    const random = this.#random;
    const pair = (): CommandArgs => [this.#member(), this.#element()];
    if (random.chance(0.3)) return ['HSET', key, ...this.#several(10, pair)];
    return random.pick([
      ['HSET', key, ...pair()],
      ['HDEL', key, ...this.#several(8, () => this.#member())],
      ['HINCRBY', key, 'count', '1'],
      ['HGET', key, this.#member()],
    ]);
  }

  #onSet(key: string, other: string): CommandArgs {
    const members = this.#several(12, () => this.#member());
    if (this.#random.chance(0.4)) return ['SADD', key, ...members];
    return this.#random.pick([
      ['SREM', key, ...members],
      ['SUNIONSTORE', other, key, other],
      ['SISMEMBER', key, this.#member()],
    ]);
  }

  #onSortedSet(key: string, other: string): CommandArgs[] {
    const random = this.#random;
    if (random.chance(0.4)) return [['ZADD', key, ...this.#several(12, () => [this.#number(0, 30), this.#member()])]];
    const scores = ['ZMSCORE', key, ...this.#several(12, () => this.#member())];
    return random.pick([
      [['ZREM', key, ...this.#several(4, () => this.#member())]],
      [['ZPOPMIN', key, this.#number(1, 4)]],
      // In the same transaction, the collector cannot have removed the detached members from the index yet.
      [['ZREMRANGEBYRANK', key, this.#number(0, 5), this.#number(5, 20)], scores],
      [['ZUNIONSTORE', other, '2', key, other]],
      [['ZRANK', key, this.#member()]],
      [scores],
    ]);
  }

  #onStream(key: string): CommandArgs[] {
    const random = this.#random;
    const add = (): CommandArgs => ['XADD', key, '0-*', 'f', this.#element()];
    if (random.chance(0.4)) return Array.from({ length: random.pick([1, 1, 4, 8]) }, add);
    return random.pick([
      [['XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM']],
      [['XGROUP', 'CREATE', key, 'g', '0', 'MKSTREAM'], this.#readGroup(key)],
      [this.#readGroup(key)],
      [['XACK', key, 'g', ...this.#several(8, () => `0-${this.#number(1, 20)}`)]],
      [['XTRIM', key, 'MAXLEN', this.#number(0, 30)]],
      commandsToReadWholeKey('stream', key).slice(1),
    ]);
  }

  #readGroup(key: string, ...block: CommandArgs): CommandArgs {
    return ['XREADGROUP', 'GROUP', 'g', this.#client, 'COUNT', this.#number(1, 6), ...block, 'STREAMS', key, '>'];
  }

  /** A new element. Most have the same length, so that replacing one can leave the head's bytes as they were. */
  #element(): string {
    this.#elements += 1;
    return this.#padded(`${this.#client}.${String(this.#elements).padStart(4, '0')}`, this.#elements);
  }

  #member(): string {
    const number = this.#random.below(MEMBERS);
    return this.#padded(`m${number}`, number);
  }

  #padded(text: string, number: number): string {
    return number % 4 === 0 ? '_'.repeat(this.#paddingBytes) + text : text;
  }

  #number(from: number, below: number): string {
    return String(from + this.#random.below(below - from));
  }

  #several(maxCount: number, make: () => string | CommandArgs): string[] {
    return Array.from({ length: 1 + this.#random.below(maxCount) }, make).flat();
  }
}
