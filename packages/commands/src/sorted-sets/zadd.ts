/** ZADD, ZINCRBY and ZREM. */
import type { SortedSet } from '@torc/collections/types/sorted-set';
import { SYNTAX_ERROR } from '../args.ts';
import {
  argsFitOneBatch,
  type ArgumentBatchingSpec,
  forEachArgumentBatch,
  runInArgumentBatches,
} from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { argBytes, deleteIfEmpty, argBytesWithinValueSizeLimit, notifyCollectionChange } from '../collection-access.ts';
import { CommandAborted } from '../errors.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { runTimeSlicedSteps, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { newSortedSet, openSortedSet } from './access.ts';
import { replyScore, parseNumberArg } from './scores.ts';

/** The options of ZADD. Each is the bit flag at its index in `OPTION_WORDS`. */
export const ZADD_FLAG_NX = 1;
export const ZADD_FLAG_XX = 2;
export const ZADD_FLAG_CH = 4;
const GT = 8;
const LT = 16;
const INCR = 32;
const OPTION_WORDS = ['nx', 'xx', 'ch', 'gt', 'lt', 'incr'] as const;

const LAST_DIGIT = 0x39;

/** Returns the flag of the option in an argument, or 0 if it is not an option. */
export function parseZaddFlagArg(call: Call, arg: number): number {
  const { bytes, starts, count } = call.args;
  if (arg >= count || (bytes[starts[arg] as number] as number) <= LAST_DIGIT) return 0;
  const index = OPTION_WORDS.findIndex((word) => call.isWord(arg, word));
  return index < 0 ? 0 : 1 << index;
}

function parseAndAdd(call: Call, impliedOptions: number): void {
  const { args, reply } = call;
  let options = impliedOptions;
  let first = 2;
  for (let flag = parseZaddFlagArg(call, first); flag !== 0; flag = parseZaddFlagArg(call, first)) {
    options |= flag;
    first += 1;
  }
  const error = optionsError(options, args.count - first);
  if (error !== undefined) return reply.error(error);
  new ZaddOperation(call, options, first, 2, parseNumberArg).run();
}

function optionsError(options: number, restCount: number): string | undefined {
  if (restCount === 0 || restCount % 2 !== 0) return SYNTAX_ERROR;
  if ((options & (ZADD_FLAG_NX | ZADD_FLAG_XX)) === (ZADD_FLAG_NX | ZADD_FLAG_XX))
    return 'ERR XX and NX options at the same time are not compatible';
  const exclusive = options & (ZADD_FLAG_NX | GT | LT);
  if ((exclusive & (exclusive - 1)) !== 0) return 'ERR GT, LT, and/or NX options at the same time are not compatible';
  if ((options & INCR) !== 0 && restCount > 2) return 'ERR INCR option supports a single increment-element pair';
  return undefined;
}

/** One ZADD or GEOADD on the key in argument 1. As in Redis, all scores are parsed before the key is opened. */
export class ZaddOperation {
  /** From argument `first` on, each member has `width` arguments, and is the last of them. */
  readonly first: number;
  readonly width: number;
  readonly #call: Call;
  readonly #options: number;
  readonly #parseScore: typeof parseNumberArg;
  readonly #scores: number[] = [];
  #added = 0;
  #changed = 0;
  #lastScore: number | undefined;

  /** `parseScore` receives the index of a member's first argument. */
  constructor(call: Call, options: number, first: number, width: number, parseScore: typeof parseNumberArg) {
    this.first = first;
    this.width = width;
    this.#call = call;
    this.#options = options;
    this.#parseScore = parseScore;
  }

  /** It must be the last action of the command. */
  run(): void {
    const { args } = this.#call;
    if (!argsFitOneBatch(args)) return runTimeSlicedSteps(this.#call, this.#steps());
    this.#parse(this.first, args.count);
    const set = this.#open();
    this.#put(set, this.first, args.count);
    this.#finish(set);
  }

  *#steps(): TimeSlicedSteps {
    const { args } = this.#call;
    yield* forEachArgumentBatch(args, this, (first, end) => this.#parse(first, end));
    const set = this.#open();
    yield* forEachArgumentBatch(args, this, (first, end) => set.inBatch(() => this.#put(set, first, end)));
    this.#finish(set);
  }

  #parse(first: number, end: number): void {
    for (let arg = first; arg < end; arg += this.width) this.#scores.push(this.#parseScore(this.#call, arg));
  }

  #open(): SortedSet {
    return openSortedSet(this.#call, 1) ?? newSortedSet(this.#call, 1);
  }

  #put(set: SortedSet, first: number, end: number): void {
    const { width } = this;
    for (let arg = first; arg < end; arg += width) {
      const member = argBytesWithinValueSizeLimit(this.#call, arg + width - 1);
      const old = set.score(member);
      const score = nextScore(this.#options, old, this.#scores[(arg - this.first) / width] as number);
      this.#lastScore = score;
      if (score === undefined || score === old) continue;
      set.put(member, score);
      this.#changed += 1;
      if (old === undefined) this.#added += 1;
    }
  }

  #finish({ collection }: SortedSet): void {
    const call = this.#call;
    const isIncrement = (this.#options & INCR) !== 0;
    if (this.#changed > 0) notifyCollectionChange(call, isIncrement ? 'zincr' : 'zadd', 1, collection);
    if (isIncrement) replyScore(call.reply, this.#lastScore);
    else call.reply.integer((this.#options & ZADD_FLAG_CH) === 0 ? this.#added : this.#changed);
  }
}

/** Returns `undefined` if an option forbids the change. */
function nextScore(options: number, old: number | undefined, given: number): number | undefined {
  if (old === undefined) return (options & ZADD_FLAG_XX) === 0 ? given : undefined;
  if ((options & ZADD_FLAG_NX) !== 0) return undefined;
  const score = (options & INCR) === 0 ? given : old + given;
  if (Number.isNaN(score)) throw new CommandAborted('ERR resulting score is not a number (NaN)');
  if ((options & GT) !== 0 && score <= old) return undefined;
  return (options & LT) !== 0 && score >= old ? undefined : score;
}

const zadd: CommandTableRow = {
  name: 'zadd',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'update'] }],
  since: '1.2.0',
  summary: 'Adds members to a sorted set, or changes their scores.',
  complexity: 'O(log N) for each member',
  syntax: 'key [NX | XX] [GT | LT] [CH] [INCR] {score:double member} ...',
  run: (call) => parseAndAdd(call, 0),
};

const zincrby: CommandTableRow = {
  ...zadd,
  name: 'zincrby',
  hasShortReply: true,
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  summary: "Adds a number to a member's score and returns the result.",
  complexity: 'O(log N)',
  syntax: 'key increment:double member',
  run: (call) => parseAndAdd(call, INCR),
};

const REMOVALS: ArgumentBatchingSpec<SortedSet> = {
  first: 2,
  width: 1,
  run(call, first, end, set): number {
    let removed = 0;
    for (let arg = first; arg < end; arg += 1) if (set.delete(argBytes(call, arg))) removed += 1;
    return removed;
  },
  finish(call, removed, set): void {
    if (removed > 0) {
      notifyKeyspaceEvent(call, 'zrem', 1);
      deleteIfEmpty(call, 1, set.collection);
    }
    call.reply.integer(removed);
  },
};

const MANY_REMOVALS: ArgumentBatchingSpec<SortedSet> = {
  ...REMOVALS,
  run: (call, first, end, set) => set.inBatch(() => REMOVALS.run(call, first, end, set)),
};

const zrem: CommandTableRow = {
  ...zadd,
  name: 'zrem',
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'delete'] }],
  summary: 'Removes members from a sorted set.',
  syntax: 'key member ...',
  run(call): void {
    const set = openSortedSet(call, 1);
    if (set === undefined) call.reply.integer(0);
    else runInArgumentBatches(call, argsFitOneBatch(call.args) ? REMOVALS : MANY_REMOVALS, set);
  },
};

export const ZADD_COMMANDS: readonly CommandTableRow[] = [zadd, zincrby, zrem];
