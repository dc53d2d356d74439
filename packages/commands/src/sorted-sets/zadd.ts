/** ZADD, ZINCRBY and ZREM. */
import { SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { argSpan, deleteIfEmpty, elementSpan, notifyChange } from '../collection-access.ts';
import { CommandAborted } from '../errors.ts';
import { notify } from '../pubsub/notify.ts';
import type { Row } from '../table/row.ts';
import { newSortedSet, openSortedSet } from './access.ts';
import { floatAt, NOT_A_FLOAT, replyScore } from './scores.ts';

/** The options of ZADD. Each is the bit flag at its index in `OPTION_WORDS`. */
export const NX = 1;
export const XX = 2;
export const CH = 4;
const GT = 8;
const LT = 16;
const INCR = 32;
const OPTION_WORDS = ['nx', 'xx', 'ch', 'gt', 'lt', 'incr'] as const;

const LAST_DIGIT = 0x39;

/** Returns the flag of the option in an argument, or 0 if it is not an option. */
export function optionFlagAt(call: Call, arg: number): number {
  const { bytes, starts, count } = call.args;
  if (arg >= count || (bytes[starts[arg] as number] as number) <= LAST_DIGIT) return 0;
  const index = OPTION_WORDS.findIndex((word) => call.isWord(arg, word));
  return index < 0 ? 0 : 1 << index;
}

function parseAndAdd(call: Call, impliedOptions: number): void {
  const { args, reply } = call;
  let options = impliedOptions;
  let first = 2;
  for (let flag = optionFlagAt(call, first); flag !== 0; flag = optionFlagAt(call, first)) {
    options |= flag;
    first += 1;
  }
  const error = optionsError(options, args.count - first);
  if (error !== undefined) return reply.error(error);
  const scores: number[] = [];
  for (let arg = first; arg < args.count; arg += 2) {
    const score = floatAt(args, arg);
    if (score === undefined) return reply.error(NOT_A_FLOAT);
    scores.push(score);
  }
  addMembers(call, options, scores, 2);
}

function optionsError(options: number, restCount: number): string | undefined {
  if (restCount === 0 || restCount % 2 !== 0) return SYNTAX_ERROR;
  if ((options & (NX | XX)) === (NX | XX)) return 'ERR XX and NX options at the same time are not compatible';
  const exclusive = options & (NX | GT | LT);
  if ((exclusive & (exclusive - 1)) !== 0) return 'ERR GT, LT, and/or NX options at the same time are not compatible';
  if ((options & INCR) !== 0 && restCount > 2) return 'ERR INCR option supports a single increment-element pair';
  return undefined;
}

/** Runs ZADD on the key in argument 1. The members are every `step`-th argument, and end with the last one. */
export function addMembers(call: Call, options: number, scores: readonly number[], step: number): void {
  const set = openSortedSet(call, 1) ?? newSortedSet(call, 1);
  const countBefore = set.count;
  const firstMember = call.args.count - 1 - (scores.length - 1) * step;
  let changed = 0;
  let score: number | undefined;
  for (let index = 0; index < scores.length; index += 1) {
    const member = elementSpan(call, firstMember + index * step);
    const old = set.score(member);
    score = nextScore(options, old, scores[index] as number);
    if (score === undefined || score === old) continue;
    set.put(member, score);
    changed += 1;
  }
  if (changed > 0) notifyChange(call, (options & INCR) === 0 ? 'zadd' : 'zincr', 1, set.collection);
  if ((options & INCR) !== 0) replyScore(call.reply, score);
  else call.reply.integer((options & CH) === 0 ? set.count - countBefore : changed);
}

/** Returns `undefined` if an option forbids the change. */
function nextScore(options: number, old: number | undefined, given: number): number | undefined {
  if (old === undefined) return (options & XX) === 0 ? given : undefined;
  if ((options & NX) !== 0) return undefined;
  const score = (options & INCR) === 0 ? given : old + given;
  if (Number.isNaN(score)) throw new CommandAborted('ERR resulting score is not a number (NaN)');
  if ((options & GT) !== 0 && score <= old) return undefined;
  return (options & LT) !== 0 && score >= old ? undefined : score;
}

const zadd: Row = {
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

const zincrby: Row = {
  name: 'zincrby',
  writes: true,
  flags: ['denyoom', 'fast'],
  keySpecs: [{ flags: ['RW', 'access', 'update'] }],
  since: '1.2.0',
  summary: "Adds a number to a member's score and returns the result.",
  complexity: 'O(log N)',
  syntax: 'key increment:double member',
  run: (call) => parseAndAdd(call, INCR),
};

const zrem: Row = {
  name: 'zrem',
  writes: true,
  flags: ['fast'],
  keySpecs: [{ flags: ['RW', 'delete'] }],
  since: '1.2.0',
  summary: 'Removes members from a sorted set.',
  complexity: 'O(log N) for each member',
  syntax: 'key member ...',
  run(call): void {
    const set = openSortedSet(call, 1);
    if (set === undefined) return call.reply.integer(0);
    let removed = 0;
    for (let arg = 2; arg < call.args.count; arg += 1) if (set.delete(argSpan(call, arg))) removed += 1;
    if (removed > 0) {
      notify(call, 'zrem', 1);
      deleteIfEmpty(call, 1, set.collection);
    }
    call.reply.integer(removed);
  },
};

export const ZADD_ROWS: readonly Row[] = [zadd, zincrby, zrem];
