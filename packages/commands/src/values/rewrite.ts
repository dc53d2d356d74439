/** Modifies part of a value by editing a copy and writing it back. This is atomic, because commands are synchronous. */
import { copyBytes } from '@torc/base/bytes';
import { STRING } from '@torc/base/record/value-type';
import type { Call } from '../call.ts';
import { readString, requireKeyAndValueSizeLimits, writeKey } from '../key-access.ts';

/** Reads the key in argument 1, and returns the length of its value, or 0 if it has none. */
export function readValueLength(call: Call): number {
  return readString(call, 1) ? storedLength(call) : 0;
}

/** A copy of the value that was just read, padded with zeros to `length`. */
export function zeroPaddedValue(call: Call, length: number): Uint8Array {
  const { view } = call;
  requireKeyAndValueSizeLimits(call, 1, length, storedLength(call));
  const value = new Uint8Array(length);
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
  next.fromStored(storedLength(call)).typed(view.live ? view.type : STRING);
  writeKey(call, 1);
}

function storedLength({ view }: Call): number {
  return view.live ? view.valueEnd - view.valueStart : 0;
}
