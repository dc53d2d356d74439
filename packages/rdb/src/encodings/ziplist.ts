/**
 * Reads ziplists, which held small collections before Redis 7.0.
 *
 *     ziplist  = u32 size | u32 offset of the last item | u16 count, or 65535 | (previous item's size | item)* | ff
 *     item     = 00LLLLLL bytes | 01LLLLLL LLLLLLLL bytes | 80 u32 bytes       strings; lengths are big-endian
 *              | fe i8 | c0 i16 | f0 i24 | d0 i32 | e0 i64
 *              | f1 to fd                                                      the integers 0 to 12
 */
import { ByteReader } from '@torc/base/byte-reader';
import { readU32BigEndian } from '@torc/base/bytes';
import { type PackedItem, type PackedItems, readSignedInteger } from './packed-item.ts';

const UNKNOWN_COUNT = 0xffff;
/** The previous item's size is one byte, or this byte and a u32. */
const LONG_PREVIOUS_SIZE = 0xfe;
const END = 0xff;
const INTEGER_BYTES: Readonly<Record<number, number>> = { 0xfe: 1, 0xc0: 2, 0xf0: 3, 0xd0: 4, 0xe0: 8 };

export function* ziplistItems(bytes: Uint8Array): PackedItems {
  const reader: ByteReader = new ByteReader('ziplist', bytes);
  reader.require(reader.u32() === bytes.length, 'wrong size');
  reader.take(4);
  const declaredCount = reader.u16();
  let count = 0;
  for (let previous = reader.u8(); previous !== END; previous = reader.u8()) {
    if (previous === LONG_PREVIOUS_SIZE) reader.take(4);
    count += 1;
    yield readItem(reader);
  }
  reader.finish();
  reader.require(declaredCount === count || declaredCount === UNKNOWN_COUNT, 'wrong number of items');
}

function readItem(reader: ByteReader): PackedItem {
  const first = reader.u8();
  if (first < 0x40) return reader.raw(first);
  if (first < 0x80) return reader.raw(((first & 0x3f) << 8) | reader.u8());
  if (first < 0xc0) return reader.raw(readU32BigEndian(reader.raw(4), 0));
  if (first >= 0xf1 && first <= 0xfd) return first - 0xf1;
  const sizeBytes = INTEGER_BYTES[first];
  reader.require(sizeBytes !== undefined, 'unknown encoding');
  return readSignedInteger(reader, sizeBytes);
}
