/** BITFIELD and BITFIELD_RO: read and modify integers of any bit width that are stored within a string value. */
import { KEY_READ_PERMISSION, KEY_WRITE_PERMISSION } from '../acl/user.ts';
import { type CommandArgs, isKeywordArg } from '../args.ts';
import type { Call } from '../call.ts';
import { countHitOrMiss, readKey } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { runTimeSlicedSteps, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { ENTRIES_PER_YIELD } from '../slicing/yield-pacer.ts';
import type { CommandTableRow } from '../table/row.ts';
import { inWriteSet, openInPages, shouldEditInPages } from '../values/paged-string-edits.ts';
import { isPagedString, openPagedString } from '../values/paged-string-reads.ts';
import { zeroPaddedValue, readValueLength, replaceValueKeepingType } from '../values/rewrite.ts';
import {
  applyOperations,
  type BitfieldOperation,
  byteLengthNeededForWrites,
  changesAnyField,
  parseOperations,
} from './bitfield-operations.ts';

/** A call with at most this many arguments never yields, because each operation has at least three. */
const MAX_ARGS_WITHOUT_YIELD: number = 3 * ENTRIES_PER_YIELD;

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
  run: (call) => run(call, false),
};

/**
 * A change of pages needs a write set, which other calls should not pay for. If the call has none yet, `runFields`
 * therefore only stores the steps of that change in `later.rest`, and they are run here in a new write set.
 */
function run(call: Call, isReadOnly: boolean): void {
  const later: { rest?: TimeSlicedSteps } = {};
  runTimeSlicedSteps(call, runFields(call, isReadOnly, later));
  const { rest } = later;
  if (rest !== undefined) inWriteSet(call, () => runTimeSlicedSteps(call, rest));
}

function* runFields(call: Call, isReadOnly: boolean, later: { rest?: TimeSlicedSteps }): TimeSlicedSteps {
  const { reply, view } = call;
  const steps = yield* parseOperations(call, isReadOnly);
  if (typeof steps === 'string') return reply.error(steps);
  const neededBytes = byteLengthNeededForWrites(steps);
  const before = readValueLength(call);
  const length = Math.max(before, neededBytes);
  if (neededBytes === 0) {
    const { live } = view;
    yield* applyOperations(reply, isPagedString(view) ? openPagedString(call, 1, call.db) : wholeString(call), steps);
    // The lookup is counted last, because the command may be started again at a yield.
    return countHitOrMiss(call, 1, live);
  }
  if (!isPagedString(view) && !shouldEditInPages(call, length, 0)) {
    const value = zeroPaddedValue(call, length);
    if (!(yield* applyOperations(reply, value, steps)) && length === before) return;
    readKey(call, 1);
    replaceValueKeepingType(call, value);
    return notifyKeyspaceEvent(call, 'setbit', 1);
  }
  if (call.keyspace.isAtomic) yield* editFieldsInPages(call, steps, length);
  else later.rest = editFieldsInPages(call, steps, length);
}

function* editFieldsInPages(call: Call, steps: readonly BitfieldOperation[], length: number): TimeSlicedSteps {
  const grows = length > readValueLength(call);
  if (!grows && !isPagedString(call.view)) {
    // Moving the string into pages is a write, which a call that changes nothing must not make.
    const bytes = wholeString(call);
    if (!(yield* changesAnyField(bytes, steps))) {
      yield* applyOperations(call.reply, bytes, steps);
      return;
    }
    readKey(call, 1);
  }
  const isChanged = yield* applyOperations(call.reply, yield* openInPages(call, length), steps);
  if (isChanged || grows) notifyKeyspaceEvent(call, 'setbit', 1);
}

/** Returns the string that was just read, for reading only. It is a copy if the call has enough operations to yield. */
function wholeString({ args, view }: Call): Uint8Array {
  if (!view.live) return new Uint8Array(0);
  const bytes = view.bytes.subarray(view.valueStart, view.valueEnd);
  return args.count <= MAX_ARGS_WITHOUT_YIELD ? bytes : new Uint8Array(bytes);
}

const bitfieldRo: CommandTableRow = {
  name: 'bitfield_ro',
  flags: ['readonly', 'fast'],
  keySpecs: [{ flags: ['RO', 'access'] }],
  since: '6.0.0',
  summary: 'Reads integers of any width in a value.',
  syntax: 'key [{GET encoding offset:integer} ...]',
  run: (call) => run(call, true),
};

/**
 * Returns the key access that a BITFIELD call needs. One with only GET and OVERFLOW operations needs no write access.
 */
function bitfieldAccess(args: CommandArgs): number {
  for (let arg = 2; arg < args.count;) {
    const words = isKeywordArg(args, arg, 'get') ? 3 : 2;
    if ((words === 2 && !isKeywordArg(args, arg, 'overflow')) || arg + words > args.count)
      return KEY_READ_PERMISSION | KEY_WRITE_PERMISSION;
    arg += words;
  }
  return KEY_READ_PERMISSION;
}

export const BITFIELD_COMMANDS: readonly CommandTableRow[] = [bitfield, bitfieldRo];
