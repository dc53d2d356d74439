/** BITFIELD and BITFIELD_RO: read and modify integers of any bit width that are stored within a string value. */
import { KEY_READ_PERMISSION, KEY_WRITE_PERMISSION } from '../acl/user.ts';
import { type CommandArgs, isKeywordArg } from '../args.ts';
import type { Call } from '../call.ts';
import { readStringCopy, countHitOrMiss, readString } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { timeSlicedCommandHandler, type TimeSlicedSteps } from '../slicing/sliced.ts';
import type { CommandTableRow } from '../table/row.ts';
import { zeroPaddedValue, readValueLength, replaceValueKeepingType } from '../values/rewrite.ts';
import { applyOperations, byteLengthNeededForWrites, parseOperations } from './bitfield-operations.ts';

const bitfield: CommandTableRow = {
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
  ...timeSlicedCommandHandler((call) => runFields(call, false)),
};

function* runFields(call: Call, isReadOnly: boolean): TimeSlicedSteps {
  const { reply } = call;
  const steps = yield* parseOperations(call, isReadOnly);
  if (typeof steps === 'string') return reply.error(steps);
  const length = byteLengthNeededForWrites(steps);
  if (length === 0) {
    const stored = readStringCopy(call, 1);
    yield* applyOperations(reply, stored ?? new Uint8Array(0), steps);
    // The lookup is counted last, because the command may be started again at a yield.
    return countHitOrMiss(call, 1, stored !== undefined);
  }
  const before = readValueLength(call);
  const value = zeroPaddedValue(call, Math.max(before, length));
  if (!(yield* applyOperations(reply, value, steps)) && length <= before) return;
  readString(call, 1);
  replaceValueKeepingType(call, value);
  notifyKeyspaceEvent(call, 'setbit', 1);
}

const bitfieldRo: CommandTableRow = {
  name: 'bitfield_ro',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '6.0.0',
  summary: 'Reads integers of any width in a value.',
  syntax: 'key [{GET encoding offset:integer} ...]',
  ...timeSlicedCommandHandler((call) => runFields(call, true)),
};

/**
 * Returns the key access that a BITFIELD call needs. One with only GET and OVERFLOW operations needs no write access.
 */
function bitfieldAccess(args: CommandArgs): number {
  for (let arg = 2; arg < args.count; ) {
    const words = isKeywordArg(args, arg, 'get') ? 3 : 2;
    if ((words === 2 && !isKeywordArg(args, arg, 'overflow')) || arg + words > args.count)
      return KEY_READ_PERMISSION | KEY_WRITE_PERMISSION;
    arg += words;
  }
  return KEY_READ_PERMISSION;
}

export const BITFIELD_COMMANDS: readonly CommandTableRow[] = [bitfield, bitfieldRo];
