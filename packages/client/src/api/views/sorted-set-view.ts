/** Typed access to a sorted set of strings. */
import type { Transaction } from './atomic/transaction.ts';
import { CALL_OPTIONS, type CallOptions } from '../call.ts';
import { type KnownOptions, warnOfIgnoredOptions } from '../options.ts';
import { TorcError } from '../errors.ts';
import type { ViewBackend, Word } from './backend.ts';
import { nameBytes, scoreWord } from './command-words.ts';
import { listIn, pairsOf, scoreIn } from './replies.ts';
import { CollectionView } from './collection-view.ts';

/** The options of `SortedSetView.rank`. */
export interface RankOptions extends CallOptions {
  /** Starts at the highest score. Default: `false`. */
  readonly reverse?: boolean;
}

/** The options of `SortedSetView.range`. */
export interface RangeOptions extends RankOptions {
  /** The lowest score to return. Default: `-Infinity`. */
  readonly min?: number;
  /** The highest score to return. Default: `Infinity`. */
  readonly max?: number;
  /** The number of matching members to skip. Default: 0. */
  readonly offset?: number;
  /** The maximum number of members to return. Default: all. */
  readonly limit?: number;
}

const RANK_OPTIONS: KnownOptions<RankOptions> = { reverse: 'boolean', ...CALL_OPTIONS };
const RANGE_OPTIONS: KnownOptions<RangeOptions> = {
  min: 'other',
  max: 'other',
  offset: 'other',
  limit: 'other',
  ...RANK_OPTIONS,
};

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
    warnOfIgnoredOptions('put', options, CALL_OPTIONS);
    await this.write('ZADD', () => [scoreWord('the score', score), nameBytes('member', member)], options);
  }

  /** Adds to a member's score, and returns the sum. A missing member starts at 0. */
  async increment(member: Member, by = 1, options: CallOptions = {}): Promise<number> {
    warnOfIgnoredOptions('increment', options, CALL_OPTIONS);
    const args = (): Word[] => [scoreWord('the increment', by), nameBytes('member', member)];
    return scoreIn(await this.write('ZINCRBY', args, options));
  }

  /** Returns a member's score, or `undefined` if it does not exist. */
  async score(member: Member, options: CallOptions = {}): Promise<number | undefined> {
    warnOfIgnoredOptions('score', options, CALL_OPTIONS);
    const reply = await this.read('ZSCORE', [nameBytes('member', member)], options);
    return reply === null ? undefined : scoreIn(reply);
  }

  /** Returns a member's position, starting at 0, or `undefined` if it does not exist. */
  async rank(member: Member, options: RankOptions = {}): Promise<number | undefined> {
    warnOfIgnoredOptions('rank', options, RANK_OPTIONS);
    const name = options.reverse === true ? 'ZREVRANK' : 'ZRANK';
    const reply = await this.read(name, [nameBytes('member', member)], options);
    return reply === null ? undefined : Number(reply);
  }

  /** Removes a member, and returns whether it existed. */
  async delete(member: Member, options: CallOptions = {}): Promise<boolean> {
    warnOfIgnoredOptions('delete', options, CALL_OPTIONS);
    return (await this.write('ZREM', () => [nameBytes('member', member)], options)) === 1;
  }

  /** Returns members in order, in one reply. For example, `{ reverse: true, limit: 10 }` gives the ten highest. */
  async range(options: RangeOptions = {}): Promise<ScoredMember<Member>[]> {
    warnOfIgnoredOptions('range', options, RANGE_OPTIONS);
    const { min = -Infinity, max = Infinity, offset = 0, limit } = options;
    if (![offset, limit ?? 0].every((count) => Number.isSafeInteger(count) && count >= 0)) {
      throw new TorcError('invalid', 'offset and limit must be integers, and must not be negative');
    }
    const [low, high] = [scoreWord('min', min), scoreWord('max', max)];
    const bounds = options.reverse === true ? [high, low, 'BYSCORE', 'REV'] : [low, high, 'BYSCORE'];
    const args = [...bounds, 'LIMIT', String(offset), String(limit ?? -1), 'WITHSCORES'];
    const pairs = pairsOf(listIn(await this.read('ZRANGE', args, options)));
    return pairs.map(([member, score]) => ({ member: member as Member, score: scoreIn(score) }));
  }

  /** Iterates over the members and scores one page at a time. Unlike `range`, it has no particular order. */
  async *entries(options: CallOptions = {}): AsyncGenerator<[member: Member, score: number], void, undefined> {
    warnOfIgnoredOptions('entries', options, CALL_OPTIONS);
    for await (const page of this.pages('ZSCAN', options)) {
      for (const [member, score] of pairsOf(page)) yield [member as Member, scoreIn(score)];
    }
  }

  /** Returns this view as a part of a transaction. */
  in(transaction: Transaction): Omit<SortedSetView<Member>, 'entries' | 'in'> {
    return new SortedSetView<Member>(transaction.backendFor(this.backend), this.key);
  }
}
