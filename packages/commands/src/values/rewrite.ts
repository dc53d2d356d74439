/** Modifies part of a value by editing a copy and writing it back. This is atomic, because commands are synchronous. */
import { ByteRange } from '@torc/base/byte-range';
import { copyBetweenDataViews, copyBytes, dataViewOf } from '@torc/base/bytes';
import { STRING } from '@torc/base/record/value-type';
import { allocateSlabBytes, copyToSlab, MAX_SLAB_ARRAY_BYTES } from '@torc/base/slab';
import type { KeyReadResultView } from '@torc/node/store/views';
import { MIN_COPIED_BYTES } from '@torc/storage/copy-entry';
import { EngineKey } from '@torc/storage/key';
import type { Call } from '../call.ts';
import { readKey, requireKeyAndValueSizeLimits, requireStringType, writeKey } from '../key-access.ts';
import { loadWholeString, stringLengthOf } from './paged-string-reads.ts';

/** Allocating and collecting a buffer of this size costs more than filling it. */
export const MAX_REUSED_COPY_BYTES: number = 256 * 1024;

let reusedCopy: ByteRange | undefined;

export function isLargeString({ type, valueStart, valueEnd }: KeyReadResultView): boolean {
  return type === STRING && valueEnd - valueStart >= MIN_COPIED_BYTES;
}

/**
 * Sets `call.next` to the value that was just read from the key in argument `arg`. A large string may stay in the
 * memtable, so this must run in a write set, which notices if a full disk undoes that value meanwhile.
 */
export function reuseViewedValue(call: Call, arg: number, db: number, expiresAtMs: number): void {
  const { args, next, node, view } = call;
  const { bytes, type, valueStart, valueEnd } = view;
  const [start, end] = [args.starts[arg] as number, args.ends[arg] as number];
  const key = isLargeString(view) ? new EngineKey().pointAt(db, args.bytes, start, end) : undefined;
  const source = key === undefined ? 0 : node.engine.writer.findSource(key, bytes, valueEnd);
  if (source !== 0) next.value(bytes, valueStart, valueEnd, expiresAtMs).borrowedFrom(source);
  else next.value(copyOfViewedValue(call), 0, valueEnd - valueStart, expiresAtMs).typed(type);
  next.fromStored(valueEnd - valueStart);
}

/** Copies the value that was just read. The copy of a string is valid only until the next call, or the next yield. */
export function copyOfViewedValue({ view: { bytes, type, valueStart, valueEnd } }: Call): Uint8Array {
  const length = valueEnd - valueStart;
  if (type !== STRING || length <= MAX_SLAB_ARRAY_BYTES || length > MAX_REUSED_COPY_BYTES)
    return copyToSlab(bytes, valueStart, valueEnd);
  reusedCopy ??= ByteRange.of(new Uint8Array(MAX_REUSED_COPY_BYTES));
  copyBetweenDataViews(dataViewOf(bytes), valueStart, valueEnd, reusedCopy.words, 0);
  return reusedCopy.bytes.subarray(0, length);
}

/** Reads the key in argument 1, and returns the length of its string, or 0 if it has none. No page is read. */
export function readValueLength(call: Call): number {
  readKey(call, 1);
  requireStringType(call.view);
  return stringLengthOf(call.view);
}

/** A copy of the value that was just read, padded with zeros to `length`. */
export function zeroPaddedValue(call: Call, length: number): Uint8Array {
  const { view } = call;
  requireKeyAndValueSizeLimits(call, 1, length, stringLengthOf(view));
  loadWholeString(call, 1);
  const value = allocateSlabBytes(length);
  if (view.live) copyBytes(view.bytes, view.valueStart, view.valueEnd, value, 0);
  return value;
}

/**
 * Replaces the value of the key in argument 1, which the caller must just have read. The key keeps its type, and its
 * expiry unless `expiresAtMs` is given.
 */
export function replaceValueKeepingType(call: Call, value: Uint8Array, expiresAtMs?: number): void {
  const { next, view } = call;
  next.value(value, 0, value.length, expiresAtMs ?? (view.live ? view.expiresAtMs : 0));
  next.fromStored(view.live ? view.valueEnd - view.valueStart : 0).typed(view.live ? view.type : STRING);
  writeKey(call, 1);
}
