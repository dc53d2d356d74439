/**
 * MSET, MSETNX and MSETEX. They are atomic, except for an MSET across slots of a ring, whose error lists the failed
 * keys.
 */
import { CONDITIONS } from '@torc/base/ports/transport';
import { type CommandArgs, hasWord, int64At, SYNTAX_ERROR } from '../args.ts';
import type { Call } from '../call.ts';
import { wrongArity } from '../errors.ts';
import { readKey, requireSizes, writeArg } from '../key-access.ts';
import { notify, notifySet } from '../pubsub/notify.ts';
import { ONE_REPLY, type Row } from '../table/row.ts';
import { keyExpiryOf } from '../values/key-expiry.ts';
import { StringOptions } from './string-options.ts';

const mset: Row = {
  name: 'mset',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'], last: -1, step: 2 }],
  tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  since: '1.0.1',
  summary: 'Sets several keys. Atomic on a standalone node, and within one slot on a ring.',
  complexity: 'O(N)',
  syntax: '{key value} ...',
  isBlind: true,
  acrossSlots: 'ok',
  checkParts: requirePairSizes,
  run(call): void {
    if (call.args.count % 2 === 0) return call.reply.error(wrongArity(mset));
    writePairs(call);
    call.reply.ok();
  },
};

function writePairs(call: Call): void {
  for (let at = 1; at < call.args.count; at += 2) {
    writeArg(call, at, at + 1);
    notify(call, 'set', at);
  }
}

function requirePairSizes(call: Call): void {
  const { args } = call;
  for (let at = 1; at < args.count; at += 2) {
    requireSizes(call, at, (args.ends[at + 1] as number) - (args.starts[at + 1] as number));
  }
}

const msetnx: Row = {
  ...mset,
  name: 'msetnx',
  keySpecs: [{ flags: ['OW', 'insert'], last: -1, step: 2 }],
  tips: ['request_policy:multi_shard', 'response_policy:agg_min'],
  summary: 'Sets several keys if none of them exists.',
  isBlind: false,
  acrossSlots: undefined,
  replyIfChanged: ONE_REPLY,
  run(call): void {
    const { args, reply } = call;
    if (args.count % 2 === 0) return reply.error(wrongArity(msetnx));
    for (let at = 1; at < args.count; at += 2) if (readKey(call, at)) return reply.integer(0);
    writePairs(call);
    reply.integer(1);
  },
};

/** One parser for MSETEX's options is shared by all calls. This is safe because each call uses it synchronously. */
const options = new StringOptions();

const MAX_NUMKEYS = 2 ** 31 - 1;

const msetex: Row = {
  name: 'msetex',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [{ flags: ['OW', 'update'], countAt: 1, step: 2 }],
  tips: ['request_policy:multi_shard', 'response_policy:all_succeeded'],
  since: '8.4.0',
  summary: 'Sets several keys atomically with one expiry, optionally only if none (NX) or all (XX) of them exist.',
  complexity: 'O(N)',
  syntax:
    'numkeys:integer {key value} ... [NX | XX] [EX seconds:integer | PX milliseconds:integer | EXAT unix-time-seconds:unix-time | PXAT unix-time-milliseconds:unix-time | KEEPTTL]',
  needsFeature: CONDITIONS,
  // `isBlind` would imply these two traits, but also the reply OK.
  isHintable: ignoresStoredValues,
  isSeparable: ignoresStoredValues,
  replyIfChanged: ONE_REPLY,
  run(call): void {
    const { args, reply, view } = call;
    const end = endOfPairs(args);
    if (end === undefined) return reply.error('ERR invalid numkeys value');
    if (end > args.count) return reply.error('ERR wrong number of key-value pairs');
    if (!options.parse(call, end, 'msetex')) return reply.error(SYNTAX_ERROR);
    const expiresAtMs = options.expiresAtMs(call, 'msetex');
    if (typeof expiresAtMs === 'string') return reply.error(expiresAtMs);
    const { condition, keepsExpiry } = options;
    if (condition !== undefined) {
      for (let at = 2; at < end; at += 2) if (readKey(call, at) !== (condition === 'present')) return reply.integer(0);
    }
    for (let at = 2; at < end; at += 2) {
      writeArg(call, at, at + 1, keepsExpiry && readKey(call, at) ? keyExpiryOf(view) : expiresAtMs);
      notifySet(call, at, expiresAtMs);
    }
    reply.integer(1);
  },
};

/** Returns the index at which MSETEX's options begin according to `numkeys`, or `undefined` if that is invalid. */
function endOfPairs(args: CommandArgs): number | undefined {
  const count = int64At(args, 1);
  return count === undefined || count < 1 || count > MAX_NUMKEYS ? undefined : 2 + 2 * Number(count);
}

function ignoresStoredValues(args: CommandArgs): boolean {
  return !hasWord(args, endOfPairs(args) ?? args.count, 'nx', 'xx', 'keepttl');
}

export const MSET_ROWS: readonly Row[] = [mset, msetex, msetnx];
