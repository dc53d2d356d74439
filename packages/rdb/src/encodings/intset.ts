/** Reads intsets, which hold small sets of integers: u32 bytes per integer, u32 count, and the signed integers. */
import { ByteReader } from '@torc/base/byte-reader';
import { type PackedItems, readSignedInteger } from './packed-item.ts';

export function* intsetItems(bytes: Uint8Array): PackedItems {
  const reader: ByteReader = new ByteReader('intset', bytes);
  const sizeBytes = reader.u32();
  reader.require(sizeBytes === 2 || sizeBytes === 4 || sizeBytes === 8, 'unknown encoding');
  for (let left = reader.u32(); left > 0; left -= 1) yield readSignedInteger(reader, sizeBytes);
  reader.finish();
}
