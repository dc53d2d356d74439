/** BITFIELD and BITFIELD_RO: read and modify integers of any bit width that are stored within a string value. */
import { READ, WRITE } from '../acl/user.ts';
import { type CommandArgs, isKeywordArg } from '../args.ts';
import type { Call } from '../call.ts';
import { copyValue, countHitOrMiss, readString } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { slicedHandler, type SlicedWorkSteps } from '../slicing/sliced.ts';
import type { Row } from '../table/row.ts';
import { zeroPaddedValue, readValueLength, rewriteValue } from '../values/rewrite.ts';
import { applyOperations, requiredLength, parseOperations } from './bitfield-operations.ts';

const bitfield: Row = {
  name: 'bitfield',
  writes: true,
  flags: ['denyoom'],
  keySpecs: [
    {
      flags: ['RW', 'access', 'update', 'variable_flags'],
      notes: 'This command allows both access and modification of the key',
    },
  ],
  since: '3.2.0',
  summary: 'Reads, sets and increments integers of any width in a value.',
  syntax:
    'key [<GET encoding offset:integer | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset:integer value:integer | INCRBY encoding offset:integer increment:integer>> ...]',
  keyAccess: bitfieldAccess,
  ...slicedHandler((call) => runFields(call, false)),
};

function* runFields(call: Call, isReadOnly: boolean): SlicedWorkSteps {
  const { reply } = call;
  const steps = yield* parseOperations(call, isReadOnly);
  if (typeof steps === 'string') return reply.error(steps);
  const length = requiredLength(steps);
  if (length === 0) {
    const stored = copyValue(call, 1);
    yield* applyOperations(reply, stored ?? new Uint8Array(0), steps);
    // The lookup is counted last, because the command may be started again at a yield.
    return countHitOrMiss(call, 1, stored !== undefined);
  }
  const before = readValueLength(call);
  const value = zeroPaddedValue(call, Math.max(before, length));
  if (!(yield* applyOperations(reply, value, steps)) && length <= before) return;
  readString(call, 1);
  rewriteValue(call, value);
  notifyKeyspaceEvent(call, 'setbit', 1);
}

const bitfieldRo: Row = {
  name: 'bitfield_ro',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '6.0.0',
  summary: 'Reads integers of any width in a value.',
  syntax: 'key [{GET encoding offset:integer} ...]',
  ...slicedHandler((call) => runFields(call, true)),
};

/**
 * Returns the key access that a BITFIELD call needs. One with only GET and OVERFLOW operations needs no write access.
 */
function bitfieldAccess(args: CommandArgs): number {
  for (let arg = 2; arg < args.count; ) {
    const words = isKeywordArg(args, arg, 'get') ? 3 : 2;
    if ((words === 2 && !isKeywordArg(args, arg, 'overflow')) || arg + words > args.count) return READ | WRITE;
    arg += words;
  }
  return READ;
}

export const BITFIELD_COMMANDS: readonly Row[] = [bitfield, bitfieldRo];
