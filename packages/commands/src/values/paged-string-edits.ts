/**
 * Changes a part of the string in argument 1 in its pages, and decides when a string moves into pages
 * (`docs/internals/paged-strings.md`). The caller must just have read the key into `call.view`.
 */
import { largeBuffers } from '@torc/base/large-buffers';
import { ByteSpan } from '@torc/collections/pages/span';
import { PagedString, pagedStringTemplate } from '@torc/collections/types/paged-string';
import { Restart } from '@torc/node/scheduling/restart';
import type { Call } from '../call.ts';
import { newCollection } from '../collection-access.ts';
import { countWrite, holdReplyUntilWriteCommits, requireKeyAndValueSizeLimits } from '../key-access.ts';
import { notifyKeyspaceEvent } from '../pubsub/notify.ts';
import { MAX_INLINE_BYTES, mayRestartCommand, runTimeSlicedSteps, type TimeSlicedSteps } from '../slicing/sliced.ts';
import { isPagedString, openPagedString, STRING_STEP_BYTES, stringLengthOf } from './paged-string-reads.ts';

/** The bytes that a page takes in the commit log besides its part of the string. */
const PAGE_OVERHEAD_BYTES = 88;

/**
 * Whether a command that changes `changedBytes` of a string, and leaves it with `length` bytes, should do so in pages.
 * Otherwise it rewrites the whole string.
 */
export function shouldEditInPages(call: Call, length: number, changedBytes: number): boolean {
  const { node, view } = call;
  if (2 * changedBytes >= length) return false;
  if (isPagedString(view)) return true;
  return length >= node.treeSizes.pagedStringBytes && !node.keepsSiblings(call.db) && hasRoomForPages(call);
}

/** Pages take more room than the whole string, and must not make a transaction fail that would succeed without them. */
function hasRoomForPages(call: Call): boolean {
  const { limits, treeSizes } = call.node;
  const storedBytes = stringLengthOf(call.view);
  const pageBytes = storedBytes * (1 + PAGE_OVERHEAD_BYTES / treeSizes.stringPageBytes);
  const otherBytes = call.keyspace.changedBytes - (hasBufferedWrite(call) ? storedBytes : 0);
  return storedBytes < treeSizes.pagedStringBytes || otherBytes + pageBytes <= limits.changeBytes;
}

/** Whether an earlier command of the transaction or script has written the key. */
export function hasBufferedWrite({ args, db, keyspace }: Call): boolean {
  return keyspace.hasBufferedWrite(db, args.bytes, args.starts[1] as number, args.ends[1] as number);
}

/**
 * Extends the string to `length` bytes in pages, and calls `edit`, which may return steps that remain to be run. It
 * must be the last action of a command.
 */
export function editInPages(call: Call, length: number, edit: (value: PagedString) => TimeSlicedSteps | void): void {
  inWriteSet(call, () => {
    const steps = isPagedString(call.view) ? edit(openForEdit(call, length)) : moveAndEdit(call, length, edit);
    if (steps !== undefined) runTimeSlicedSteps(call, steps);
  });
}

/** Runs `work` in a write set, which a command on one string does not have by itself. */
export function inWriteSet(call: Call, work: () => void): void {
  if (call.keyspace.atomically(work)) holdReplyUntilWriteCommits(call);
}

function* moveAndEdit(
  call: Call,
  length: number,
  edit: (value: PagedString) => TimeSlicedSteps | void,
): TimeSlicedSteps {
  const steps = edit(yield* openInPages(call, length));
  if (steps !== undefined) yield* steps;
}

/** Like `editInPages`, for a generator that runs in a write set. */
export function* openInPages(call: Call, length: number): TimeSlicedSteps<PagedString> {
  if (isPagedString(call.view)) return openForEdit(call, length);
  return yield* moveIntoPages(call, length, call.view.live ? call.view.expiresAtMs : 0);
}

function openForEdit(call: Call, length: number): PagedString {
  admit(call, length);
  countWrite(call, 1, call.db);
  const value = openPagedString(call, 1, call.db);
  value.extendTo(length);
  call.node.probe.reached('string: changed in pages');
  return value;
}

/** Replaces a whole or missing string with a paged one. In a long run, its pages are stored in many entries. */
export function* moveIntoPages(call: Call, length: number, expiresAtMs: number): TimeSlicedSteps<PagedString> {
  const { node, view } = call;
  admit(call, length);
  // An inline attempt would copy the string, and then be abandoned.
  if (stringLengthOf(view) > MAX_INLINE_BYTES && mayRestartCommand(call)) throw new Restart({ kind: 'long-run' });
  const old = largeBuffers.take(view.live ? view.valueEnd - view.valueStart : 0);
  if (view.live) old.set(view.bytes.subarray(view.valueStart, view.valueEnd));
  if (!view.live) notifyKeyspaceEvent(call, 'new', 1);
  const template = pagedStringTemplate(node.treeSizes.stringPageBytes, expiresAtMs);
  const value = new PagedString(newCollection(call, 1, template));
  value.extendTo(length);
  call.keyspace.setCopyBytes(old.length);
  yield* writeInSteps(value, 0, ByteSpan.of(old));
  call.keyspace.setCopyBytes(0);
  largeBuffers.give(old);
  node.probe.reached('string: moved into pages');
  return value;
}

export function* writeInSteps(value: PagedString, offset: number, part: ByteSpan): TimeSlicedSteps {
  // An empty part is written too, because that counts as a change for WATCH.
  for (let at = 0; at === 0 || at < part.length; at += STRING_STEP_BYTES) {
    if (at > 0) yield;
    value.write(offset + at, part.slice(at, Math.min(part.length, at + STRING_STEP_BYTES)));
  }
}

function admit(call: Call, length: number): void {
  requireKeyAndValueSizeLimits(call, 1, length, stringLengthOf(call.view));
  call.node.engine.admit(false);
}
