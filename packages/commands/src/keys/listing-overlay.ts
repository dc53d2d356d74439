/**
 * Applies a script's buffered writes to KEYS and SCAN in a sharded database. These scan the whole ring and lock
 * nothing, so they return every key that exists throughout, but are no snapshot.
 */
import { latin1Text } from '@torc/base/bytes';
import { type ValueType, visibleTypeOf } from '@torc/base/record/value-type';
import type { Call } from '../call.ts';

export const SCAN_FAILED_ERROR = "UNAVAILABLE the script could not list all of the ring's keys; nothing was written";

/** Whether the script has deleted a stored key, or has given it another type than the wanted one. */
export function isHiddenByOwnWrite(call: Call, key: Uint8Array, type?: ValueType): boolean {
  return call.origin.crossSlot?.mayHaveWritten(call.db, latin1Text(key)) === true && !exists(call, key, type);
}

export function keysCreatedByOwnWrites(call: Call, type?: ValueType): Uint8Array[] {
  return [...(call.origin.crossSlot?.possiblyCreatedKeys(call.db) ?? [])].filter((key) => exists(call, key, type));
}

function exists({ db, keyspace, view }: Call, key: Uint8Array, type: ValueType | undefined): boolean {
  return (
    keyspace.readMetadata(db, key, 0, key.length, view) && (type === undefined || type === visibleTypeOf(view.type))
  );
}
