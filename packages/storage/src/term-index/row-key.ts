/**
 * The keys in a bucket of rows (`docs/internals/formats/index-rows.md`). Numbers are big-endian.
 *
 *     row           the document's position | index id (7 bytes) | 21 bits of a hash of the name (3 bytes) | name
 *     build record  the slot group's first position | 7 zeros | slot group (u16)
 *
 * A row's *address* is its position and its hash as one number of 53 bits. The rows of one index sort by address.
 */
import { latin1Text, readU32BigEndian, writeLatin1 } from '@torc/base/bytes';
import { hash32 } from '@torc/base/hash';
import { POSITIONS_PER_SLOT_GROUP } from '../flush-marks/mark.ts';
import { EngineKey, KEY_PREFIX_BYTES, ROW_KEY_EXTRA_BYTES, rowBucketOf, writeKeyPrefix } from '../key.ts';

const INDEX_ID_BYTES = 7;
const HASH_AT = KEY_PREFIX_BYTES + INDEX_ID_BYTES;
const HASH_BITS = 21;
const HASH_SEED = 0x726f77;

export const ADDRESSES_PER_POSITION: number = 2 ** HASH_BITS;

/** The offset of the document's name in the engine key of a row. The key of a build record is shorter. */
export const ROW_NAME_AT: number = KEY_PREFIX_BYTES + ROW_KEY_EXTRA_BYTES;

/** Returns an index's id as the byte string that its rows' keys have. */
export function indexPrefixOf(id: number): string {
  return String.fromCharCode(...[6, 5, 4, 3, 2, 1, 0].map((place) => Math.floor(id / 256 ** place) % 256));
}

/** `at` is the offset of a row's engine key. */
export function indexPrefixOfRow(key: Uint8Array, at: number): string {
  return latin1Text(key, at + KEY_PREFIX_BYTES, at + HASH_AT);
}

export function addressOfRow(key: Uint8Array, at: number): number {
  return readU32BigEndian(key, at + 2) * ADDRESSES_PER_POSITION + (readU32BigEndian(key, at + HASH_AT - 1) & 0xffffff);
}

export function rowKeyOf({ bucket, position, bytes, start, end }: EngineKey, indexPrefix: string): EngineKey {
  const key = new Uint8Array(ROW_NAME_AT + end - start);
  const hash = hash32(bytes, start, end, HASH_SEED) >>> (32 - HASH_BITS);
  writeAddress(key, bucket, indexPrefix, position * ADDRESSES_PER_POSITION + hash);
  for (let at = start; at < end; at += 1) key[ROW_NAME_AT + at - start] = bytes[at] as number;
  return new EngineKey().pointAtEncoded(key, 0, key.length);
}

/** Writes the first `ROW_NAME_AT` bytes of the engine keys of the rows at an address. */
export function writeAddress(into: Uint8Array, db: number, indexPrefix: string, address: number): void {
  const hash = address % ADDRESSES_PER_POSITION;
  writeKeyPrefix(into, 0, rowBucketOf(db), Math.floor(address / ADDRESSES_PER_POSITION));
  writeLatin1(into, KEY_PREFIX_BYTES, indexPrefix);
  into[HASH_AT] = hash >>> 16;
  into[HASH_AT + 1] = hash >>> 8;
  into[HASH_AT + 2] = hash;
}

export function buildKeyOf(db: number, group: number): EngineKey {
  const key = new Uint8Array(HASH_AT + 2);
  writeKeyPrefix(key, 0, rowBucketOf(db), group * POSITIONS_PER_SLOT_GROUP);
  key[HASH_AT] = group >>> 8;
  key[HASH_AT + 1] = group;
  return new EngineKey().pointAtEncoded(key, 0, key.length);
}
