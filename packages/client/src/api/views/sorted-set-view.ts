/** Typed access to a sorted set of strings. */
import type { Transaction } from './atomic/transaction.ts';
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import type { KnownOptions } from '../options.ts';
import { TorcError } from '../errors.ts';
import type { ViewBackend, Word } from './backend.ts';
import { type Bound, type Bounds, BOUNDS_OPTIONS, crossedBounds, type Order, parseBounds } from './bounds.ts';
import { countWord, nameBytes, scoreWord } from './command-words.ts';
import { listIn, pairsOf, scoreIn, textIn } from './replies.ts';
import { CollectionView } from './collection-view.ts';

/** The options of `SortedSetView.rank`. */
export interface RankOptions extends CallOptions {
  /** Starts at the highest score. Default: `false`. */
  readonly reverse?: boolean;
}

/** The part of a range that is returned. */
export interface SliceOptions extends RankOptions {
  /** The number of matching members to skip. Default: 0. */
  readonly offset?: number;
  /** The maximum number of members to return. Default: all. */
  readonly limit?: number;
}

/** The options of `SortedSetView.range`. */
export interface RangeOptions extends SliceOptions {
  /** The lowest score to return. Default: `-Infinity`. */
  readonly min?: number;
  /** The highest score to return. Default: `Infinity`. */
  readonly max?: number;
  /** Returns only higher scores. It cannot be used with `min`. */
  readonly gt?: number | undefined;
  /** Returns only lower scores. It cannot be used with `max`. */
  readonly lt?: number | undefined;
}

/** The options of `SortedSetView.rangeByMember`. Its bounds are members, which are compared by their UTF-8 bytes. */
export interface MemberRangeOptions extends SliceOptions, Bounds {
  /** Returns only the members that start with this text. */
  readonly prefix?: string;
}

const RANK_OPTIONS: KnownOptions<RankOptions> = { reverse: 'boolean', ...CALL_OPTIONS };
const SLICE_OPTIONS: KnownOptions<SliceOptions> = { offset: 'number', limit: 'number', ...RANK_OPTIONS };
const RANGE_OPTIONS: KnownOptions<RangeOptions> = {
  min: 'number',
  max: 'number',
  gt: 'number',
  lt: 'number',
  ...SLICE_OPTIONS,
};
const MEMBER_RANGE_OPTIONS: KnownOptions<MemberRangeOptions> = {
  prefix: 'string',
  ...BOUNDS_OPTIONS,
  ...SLICE_OPTIONS,
};

const MEMBER_ORDER: Order<Uint8Array> = {
  parse: (member) => nameBytes('member', member),
  compare: (a, b) => Buffer.compare(a, b),
};

/** No UTF-8 text contains this byte. */
const ABOVE_ALL_TEXT = Uint8Array.of(0xff);

/** A member of a sorted set, with its score. */
export interface ScoredMember<Member extends string = string> {
  readonly member: Member;
  readonly score: number;
}

/**
 * Strings under one key, ordered by their scores and then by their bytes. It is created by `Store.sortedSet`. Members
 * are stored as plain text.
 */
export class SortedSetView<Member extends string = string> extends CollectionView {
  /** @internal */
  constructor(backend: ViewBackend, key: string) {
    super(backend, key, 'ZCARD');
  }

  /** Adds a member, or replaces its score. */
  async put(member: Member, score: number, options: CallOptions = {}): Promise<void> {
    this.backend.checkArguments('put', arguments, 2, CALL_OPTIONS);
    await this.write('ZADD', () => [scoreWord('the score', score), nameBytes('member', member)], options);
  }

  /** Adds to a member's score, and returns the sum. A missing member starts at 0. */
  async increment(member: Member, by = 1, options: CallOptions = {}): Promise<number> {
    this.backend.checkArguments('increment', arguments, 2, CALL_OPTIONS);
    const args = (): Word[] => [scoreWord('the increment', by), nameBytes('member', member)];
    return scoreIn(await this.write('ZINCRBY', args, options));
  }

  /** Returns a member's score, or `undefined` if it does not exist. */
  async score(member: Member, options: CallOptions = {}): Promise<number | undefined> {
    this.backend.checkArguments('score', arguments, 1, CALL_OPTIONS);
    const reply = await this.read('ZSCORE', [nameBytes('member', member)], options);
    return reply === null ? undefined : scoreIn(reply);
  }

  /** Returns a member's position, starting at 0, or `undefined` if it does not exist. */
  async rank(member: Member, options: RankOptions = {}): Promise<number | undefined> {
    this.backend.checkArguments('rank', arguments, 1, RANK_OPTIONS);
    const name = options.reverse === true ? 'ZREVRANK' : 'ZRANK';
    const reply = await this.read(name, [nameBytes('member', member)], options);
    return reply === null ? undefined : Number(reply);
  }

  /** Removes a member, and returns whether it existed. */
  async delete(member: Member, options: CallOptions = {}): Promise<boolean> {
    this.backend.checkArguments('delete', arguments, 1, CALL_OPTIONS);
    return (await this.write('ZREM', () => [nameBytes('member', member)], options)) === 1;
  }

  /** Returns members in order, in one reply. For example, `{ reverse: true, limit: 10 }` gives the ten highest. */
  async range(options: RangeOptions = {}): Promise<ScoredMember<Member>[]> {
    this.backend.checkArguments('range', arguments, 0, RANGE_OPTIONS);
    const args = [...rangeWords(scoreBoundWords(options), 'BYSCORE', options), 'WITHSCORES'];
    const pairs = pairsOf(listIn(await this.read('ZRANGE', args, options)));
    return pairs.map(([member, score]) => ({ member: member as Member, score: scoreIn(score) }));
  }

  /**
   * Returns members in the order of their bytes, in one reply. **All members must have the same score**, or else the
   * result is undefined, as in Redis. To get the next page, make the last member the exclusive bound on its side.
   */
  async rangeByMember(options: MemberRangeOptions = {}): Promise<Member[]> {
    this.backend.checkArguments('rangeByMember', arguments, 0, MEMBER_RANGE_OPTIONS);
    const reply = await this.read('ZRANGE', rangeWords(memberBoundWords(options), 'BYLEX', options), options);
    return listIn(reply).map((member) => textIn(member) as Member);
  }

  /** Iterates over the members and scores one page at a time. Unlike `range`, it has no particular order. */
  async *entries(options: CallOptions = {}): AsyncGenerator<[member: Member, score: number], void, undefined> {
    this.backend.checkArguments('entries', arguments, 0, CALL_OPTIONS);
    for await (const page of this.pages('ZSCAN', options)) {
      for (const [member, score] of pairsOf(page)) yield [member as Member, scoreIn(score)];
    }
  }

  /** Returns this view as a part of a transaction. */
  in(transaction: Transaction): Omit<SortedSetView<Member>, 'entries' | 'in'> {
    this.backend.checkArguments('in', arguments, 1);
    return new SortedSetView<Member>(transaction.backendFor(this.backend), this.key);
  }
}

function rangeWords([low, high]: readonly [Word, Word], by: 'BYSCORE' | 'BYLEX', options: SliceOptions): Word[] {
  const { offset = 0, limit, reverse } = options;
  const slice = [
    'LIMIT',
    countWord('offset', offset),
    limit === undefined || limit === null ? '-1' : countWord('limit', limit),
  ];
  return reverse === true ? [high, low, by, 'REV', ...slice] : [low, high, by, ...slice];
}

/** If `min` is greater than `max`, the range is empty, as in Redis. */
function scoreBoundWords({ min, max, gt, lt }: RangeOptions): [Word, Word] {
  if ((gt !== undefined && min !== undefined) || (lt !== undefined && max !== undefined))
    throw new TorcError('invalid', 'gt cannot be used together with min, nor lt with max');
  const [low = -Infinity, high = Infinity] = [gt ?? min, lt ?? max];
  if ((gt ?? lt) !== undefined && low > high) throw crossedBounds();
  return [
    gt === undefined ? scoreWord('min', low) : `(${scoreWord('gt', gt)}`,
    lt === undefined ? scoreWord('max', high) : `(${scoreWord('lt', lt)}`,
  ];
}

function memberBoundWords(options: MemberRangeOptions): [Word, Word] {
  const [lower, upper] = parseBounds(options, MEMBER_ORDER);
  const first = nameBytes('prefix', options.prefix ?? '');
  const last = Buffer.concat([first, ABOVE_ALL_TEXT]);
  const wordOf = ({ value, isExclusive }: Bound<Uint8Array>): Word =>
    Buffer.concat([Buffer.from(isExclusive ? '(' : '['), value]);
  return [
    wordOf(
      lower !== undefined && Buffer.compare(lower.value, first) >= 0 ? lower : { value: first, isExclusive: false },
    ),
    wordOf(upper !== undefined && Buffer.compare(upper.value, last) < 0 ? upper : { value: last, isExclusive: true }),
  ];
}
