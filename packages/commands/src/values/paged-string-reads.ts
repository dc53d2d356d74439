/**
 * Reads strings that are stored in pages (`docs/internals/paged-strings.md`). The caller must just have read the key
 * into `call.view`.
 */
import { freeBufferNow } from '@torc/base/bytes';
import { PAGED_STRING, STRING } from '@torc/base/record/value-type';
import { PagedString, pagedStringLength } from '@torc/collections/types/paged-string';
import type { KeyReadResultView } from '@torc/node/store/views';
import { NeedsDisk } from '@torc/storage/read/needs-disk';
import { Restart } from '@torc/node/scheduling/restart';
import type { Call } from '../call.ts';
import { MAX_INLINE_BYTES, mayRestartCommand, runTimeSlicedSteps, type TimeSlicedSteps } from '../slicing/sliced.ts';

/** The part of a string that is read or written between two yields. */
export const STRING_STEP_BYTES: number = 64 * 1024;

/** The cold pages of a longer range are read in the slices of a long run, instead of being loaded into the caches. */
const MAX_LOADED_BYTES: number = 512 * 1024;

export function isPagedString({ live, type }: KeyReadResultView): boolean {
  return type === PAGED_STRING && live;
}

/** Returns the length of a string, whether it is paged or not, or 0 if the key has no value. */
export function stringLengthOf({ live, type, bytes, valueStart, valueEnd }: KeyReadResultView): number {
  if (!live) return 0;
  return type === PAGED_STRING ? pagedStringLength(bytes, valueStart) : valueEnd - valueStart;
}

export function openPagedString({ args, keyspace, view }: Call, arg: number, db: number): PagedString {
  return new PagedString(keyspace.openHead(db, args.bytes, args.starts[arg] as number, args.ends[arg] as number, view));
}

/** Returns a copy of the bytes in `[from, to)`, without yielding. */
function readPagedRange(call: Call, value: PagedString, from: number, to: number): Uint8Array {
  // A transaction or script would read cold pages without yielding, so a large read makes it start again as a long run.
  const mayBlock = (call.transaction !== undefined || call.session.isScript) && !call.node.engine.isInMemory;
  if (mayBlock && to - from > MAX_INLINE_BYTES) {
    if (mayRestartCommand(call)) throw new Restart({ kind: 'long-run' });
    call.slicing.restartInWorker?.();
  }
  call.node.runSize.expect(to - from);
  call.node.warnOfStall(to - from);
  try {
    return value.read(from, to);
  } catch (error) {
    if (!(error instanceof NeedsDisk) || to - from <= MAX_LOADED_BYTES || !mayRestartCommand(call)) throw error;
    call.node.takeMissedStringPages();
    throw new Restart({ kind: 'long-run' });
  }
}

/** If `call.view` shows the head of a paged string, makes it show a copy of the whole string instead. */
export function loadWholeString(call: Call, arg: number, db: number = call.db): void {
  const { view } = call;
  if (!isPagedString(view)) return;
  const value = openPagedString(call, arg, db);
  view.show(
    { type: STRING, value: readPagedRange(call, value, 0, value.length), expiresAtMs: view.expiresAtMs },
    view.pendingBatch,
  );
}

/** Returns a copy of a whole paged string. */
export function* readPagedStringInSteps(value: PagedString): TimeSlicedSteps<Uint8Array> {
  const whole = new Uint8Array(value.length);
  for (let at = 0; at < whole.length; at += STRING_STEP_BYTES) {
    if (at > 0) yield;
    value.readInto(whole.subarray(at, at + STRING_STEP_BYTES), at);
  }
  return whole;
}

/** Replies with the bytes in `[from, to)`. The lookup of the key must have been counted as a hit. */
export function replyWithPagedRange(call: Call, arg: number, from: number, to: number): void {
  answerFromPages(call, arg, (value) => {
    const bytes = readPagedRange(call, value, from, to);
    const { end } = call.reply;
    call.reply.bulk(bytes, 0, bytes.length);
    // The library's reply keeps the bytes themselves, instead of encoding them.
    if (call.reply.end > end) freeBufferNow(bytes);
  });
}

/**
 * Calls `answer` with a paged string whose lookup has been counted as a hit. It may return steps that remain to be run,
 * if this is the last action of the command.
 */
export function answerFromPages(call: Call, arg: number, answer: (value: PagedString) => TimeSlicedSteps | void): void {
  try {
    const steps = answer(openPagedString(call, arg, call.db));
    if (steps !== undefined) runTimeSlicedSteps(call, steps);
  } catch (error) {
    // The command runs again, and counts its hit then.
    if (!call.session.isLivePage) call.server.stats.keyspaceHits -= 1;
    throw error;
  }
}
