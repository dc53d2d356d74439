/** MSET, MSETNX and MSETEX. Only MSET may be split across slots, and its error then lists the failed keys. */
import { argLength, type CommandArgs, hasKeywordArg, parseInt64Arg, SYNTAX_ERROR } from '../args.ts';
import { type ArgumentBatchingSpec, runInArgumentBatches } from '../argument-batches.ts';
import type { Call } from '../call.ts';
import { wrongArity } from '../errors.ts';
import { readKey, requireKeyAndValueSizeLimits, setKeyToArgValue } from '../key-access.ts';
import { notifyKeyspaceEvent, notifySetAndExpireEvents } from '../pubsub/notify.ts';
import { YieldPacer } from '../slicing/yield-pacer.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { INTEGER_ONE_REPLY, type CommandTableRow } from '../table/row.ts';
import { EXPIRY_SYNTAX } from '../values/expiry.ts';
import { keyExpiryOf } from '../values/key-expiry.ts';
import { StringCommandOptions } from './string-command-options.ts';

const mset: CommandTableRow = {
  name: 'mset',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'], last: -1, step: 2 }],
  tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  since: '1.0.1',
  summary: 'Sets several keys.',
  complexity: 'O(N)',
  syntax: '{key value} ...',
  isBlind: true,
  acrossSlots: 'ok',
  checkLimits: requirePairSizes,
  run(call): void {
    if (call.args.count % 2 === 0) return call.reply.error(wrongArity(mset));
    runInArgumentBatches(call, PAIRS, undefined);
  },
};

const PAIRS: ArgumentBatchingSpec = { first: 1, width: 2, run: writePairs, finish: ({ reply }) => reply.ok() };

function writePairs(call: Call, first: number, end: number): number {
  for (let at = first; at < end; at += 2) {
    setKeyToArgValue(call, at, at + 1);
    notifyKeyspaceEvent(call, 'set', at);
  }
  return (end - first) / 2;
}

/** Whether the keys of the pairs from `first` up to `end` all have a value if `isPresent`, and else all have none. */
function* areAll(call: Call, first: number, end: number, isPresent: boolean): TimeSlicedSteps<boolean> {
  const pace = new YieldPacer();
  for (let at = first; at < end; at += 2) {
    if (readKey(call, at) !== isPresent) return false;
    if (pace.shouldYield(argLength(call.args, at))) yield;
  }
  return true;
}

function requirePairSizes(call: Call, first = 1, end: number = call.args.count): void {
  const { args } = call;
  for (let at = first; at + 1 < end; at += 2) {
    requireKeyAndValueSizeLimits(call, at, argLength(args, at + 1));
  }
}

const msetnx: CommandTableRow = {
  ...mset,
  name: 'msetnx',
  keySpecs: [{ flags: ['OW', 'insert'], last: -1, step: 2 }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_min'],
  summary: 'Sets several keys if none of them exists.',
  isBlind: false,
  acrossSlots: undefined,
  replyIfChanged: INTEGER_ONE_REPLY,
  ...timeSlicedCommandHandler(function* (call) {
    const { args, reply } = call;
    if (args.count % 2 === 0) return reply.error(wrongArity(msetnx));
    if (!(yield* areAll(call, 1, args.count, false))) return reply.integer(0);
    const pace = new YieldPacer();
    for (let at = 1; at < args.count; at += 2) {
      writePairs(call, at, at + 2);
      if (pace.shouldYield(argLength(args, at + 1))) yield;
    }
    reply.integer(1);
  }),
};

/** One parser for MSETEX's options is shared by all calls. This is safe because none uses it after a yield. */
const options = new StringCommandOptions();

const MAX_NUMKEYS = 2 ** 31 - 1;

const msetex: CommandTableRow = {
  name: 'msetex',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'], countAt: 1, step: 2 }],
  tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  since: '8.4.0',
  summary: 'Sets several keys atomically with one expiry, optionally only if none (NX) or all (XX) of them exist.',
  complexity: 'O(N)',
  syntax: `numkeys:integer {key value} ... [NX | XX] [${EXPIRY_SYNTAX} | KEEPTTL]`,
  // `isBlind` would imply these two traits, but also the reply OK.
  isHintable: ignoresStoredValues,
  isSeparable: ignoresStoredValues,
  checkLimits: (call) => requirePairSizes(call, 2, Math.min(endOfPairs(call.args) ?? 0, call.args.count)),
  replyIfChanged: INTEGER_ONE_REPLY,
  ...timeSlicedCommandHandler(function* (call) {
    const { args, reply, view } = call;
    const end = endOfPairs(args);
    if (end === undefined) return reply.error('ERR invalid numkeys value');
    if (end > args.count) return reply.error('ERR wrong number of key-value pairs');
    if (!options.parse(call, end, 'msetex')) return reply.error(SYNTAX_ERROR);
    const expiresAtMs = options.expiresAtMs(call, 'msetex');
    if (typeof expiresAtMs === 'string') return reply.error(expiresAtMs);
    const { condition, keepsExpiry } = options;
    if (condition !== undefined && !(yield* areAll(call, 2, end, condition === 'present'))) return reply.integer(0);
    const pace = new YieldPacer();
    for (let at = 2; at < end; at += 2) {
      setKeyToArgValue(call, at, at + 1, keepsExpiry && readKey(call, at) ? keyExpiryOf(view) : expiresAtMs);
      notifySetAndExpireEvents(call, at, expiresAtMs);
      if (pace.shouldYield(argLength(args, at + 1))) yield;
    }
    reply.integer(1);
  }),
};

/** Returns the index at which MSETEX's options begin according to `numkeys`, or `undefined` if that is invalid. */
function endOfPairs(args: CommandArgs): number | undefined {
  const count = parseInt64Arg(args, 1);
  return count === undefined || count < 1 || count > MAX_NUMKEYS ? undefined : 2 + 2 * Number(count);
}

function ignoresStoredValues(args: CommandArgs): boolean {
  return !hasKeywordArg(args, endOfPairs(args) ?? args.count, 'nx', 'xx', 'keepttl');
}

export const MSET_COMMANDS: readonly CommandTableRow[] = [mset, msetex, msetnx];
