/**
 * The cursor of a listing in key order, which the library and HTTP share in base64url. It has a check, and then the
 * last key without the prefix. The check ties it to its prefix and direction. It is no protection against forgery,
 * which gains nothing.
 */
import { concatBytes, readU32, writeU32 } from './bytes.ts';
import { crc32c } from './crc32c.ts';

const CHECK_BYTES = 4;

export const FOREIGN_CURSOR_TEXT = 'the cursor is damaged, or comes from a listing with another prefix or direction';

export function encodeListingCursor(key: Uint8Array, prefix: Uint8Array, isReverse: boolean): Uint8Array {
  const cursor = concatBytes([new Uint8Array(CHECK_BYTES), key.subarray(prefix.length)]);
  writeU32(cursor, 0, checkOf(key, prefix, isReverse));
  return cursor;
}

/** Returns the key, or `undefined` if the cursor is not one of this listing. */
export function decodeListingCursor(
  cursor: Uint8Array,
  prefix: Uint8Array,
  isReverse: boolean,
): Uint8Array | undefined {
  const key = concatBytes([prefix, cursor.subarray(CHECK_BYTES)]);
  return cursor.length >= CHECK_BYTES && readU32(cursor, 0) === checkOf(key, prefix, isReverse) ? key : undefined;
}

function checkOf(key: Uint8Array, prefix: Uint8Array, isReverse: boolean): number {
  return crc32c(key, 0, key.length, 2 * prefix.length + Number(isReverse)) >>> 0;
}
