/**
 * The tombstone that is written when a client deletes a key that has no value (`docs/internals/deletes.md`). It wins
 * against older hints, but the key has not changed for clients. Its operation id therefore holds the key's previous
 * version, which WATCH continues to see.
 */
import { equalBytes, readU53, writeU53 } from '@torc/base/bytes';
import { isSoleTombstone, winningSiblingIdLength, winningSiblingValueOffset } from '@torc/base/record/encoded-record';

const PREFIX = Uint8Array.of(0, 0xff, 0x61, 0x62);
const ID_BYTES = PREFIX.length + 8;

export function absenceIdOf(previousVersion: number): Uint8Array {
  const id = new Uint8Array(ID_BYTES);
  id.set(PREFIX);
  writeU53(id, PREFIX.length, previousVersion);
  return id;
}

/** Returns the previous version that the record holds, or `undefined` if it is not such a tombstone. */
export function versionBeforeAbsence(bytes: Uint8Array, start: number): number | undefined {
  if (!isSoleTombstone(bytes, start) || winningSiblingIdLength(bytes, start) !== ID_BYTES) return undefined;
  const idAt = winningSiblingValueOffset(bytes, start) - ID_BYTES;
  const versionAt = idAt + PREFIX.length;
  return equalBytes(bytes, idAt, versionAt, PREFIX, 0, PREFIX.length) ? readU53(bytes, versionAt) : undefined;
}
