/** Lists and names in the bytes of a topology. */
import type { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { asciiBytes } from '@torc/base/bytes';
import { LIMITS } from './limits.ts';

/** Every item has one byte at least, so a count above the bytes that are left is found before anything is made for it. */
export function readList<T>(reader: ByteReader, count: number, read: () => T): readonly T[] {
  reader.need(count);
  const list: T[] = [];
  for (let n = 0; n < count; n += 1) list.push(read());
  return list;
}

export function writeName(writer: ByteWriter, name: string): void {
  writer.u8(name.length);
  writer.raw(asciiBytes(name));
}

export function readName(reader: ByteReader): string {
  const length = reader.u8();
  if (length > LIMITS.nameBytes) throw reader.error(`a name of ${length} bytes`);
  return String.fromCharCode(...reader.raw(length));
}
