/**
 * A hash whose fields all have an expiry ends with the last of them. Its record then expires at that time, or at the
 * key's own expiry if that is earlier. So it disappears and is freed like any expired key, and no code outside of
 * hashes needs to look at fields. The head keeps both times in its fields:
 *
 *     u53 expiry of the last field | u53 expiry of the key, 0 for none
 *
 * Both are 0 while some field has no expiry. The record then has the key's expiry.
 */
import { readU53, writeU53 } from '@torc/base/bytes';
import type { Collection } from '../collection.ts';
import { TYPE_METADATA_OFFSET } from '../pages/head.ts';
import { ByteSpan } from '../pages/span.ts';

const KEY_EXPIRY_AT = 8;
export const HASH_EXPIRY_METADATA_BYTES = 16;

/** Returns the key's own expiry. The hash's head starts at `start`, and its record expires at `recordMs`. */
export function wholeHashExpiresAtMs(head: Uint8Array, start: number, recordMs: number): number {
  return readU53(head, start + TYPE_METADATA_OFFSET) === 0
    ? recordMs
    : readU53(head, start + TYPE_METADATA_OFFSET + KEY_EXPIRY_AT);
}

/** Sets the key's own expiry in a copy of a head. Returns the expiry of the record that is to hold this head. */
export function setWholeHashExpiry(head: Uint8Array, keyMs: number): number {
  const lastFieldMs = readU53(head, TYPE_METADATA_OFFSET);
  if (lastFieldMs !== 0) writeU53(head, TYPE_METADATA_OFFSET + KEY_EXPIRY_AT, keyMs);
  return earlier(keyMs, lastFieldMs);
}

/** Sets the time at which the last field expires, or 0 if it never does. Returns the record's new expiry. */
export function setLatestFieldExpiry(collection: Collection, lastFieldMs: number, recordMs: number): number {
  const { bytes, start } = collection.head.fields();
  if (readU53(bytes, start + TYPE_METADATA_OFFSET) === lastFieldMs) return recordMs;
  const keyMs = wholeHashExpiresAtMs(bytes, start, recordMs);
  const fields = new Uint8Array(HASH_EXPIRY_METADATA_BYTES);
  writeU53(fields, 0, lastFieldMs);
  if (lastFieldMs !== 0) writeU53(fields, KEY_EXPIRY_AT, keyMs);
  collection.setField(0, ByteSpan.of(fields));
  return earlier(keyMs, lastFieldMs);
}

function earlier(aMs: number, bMs: number): number {
  return aMs === 0 || bMs === 0 ? aMs + bMs : Math.min(aMs, bMs);
}
