/** Encodes and decodes the lists and names in a topology. */
import type { ByteReader } from '@torc/base/byte-reader';
import type { ByteWriter } from '@torc/base/byte-writer';
import { TOPOLOGY_LIMITS } from './limits.ts';
import type { ReplicationFactor } from './replication-factor.ts';

/**
 * Every item takes at least one byte, so a count above the remaining bytes is rejected before anything is allocated.
 */
export function readList<T>(reader: ByteReader, count: number, read: () => T): readonly T[] {
  reader.need(count);
  const list: T[] = [];
  for (let n = 0; n < count; n += 1) list.push(read());
  return list;
}

export function writeName(writer: ByteWriter, name: string): void {
  writer.u8(name.length);
  writeAscii(writer, name);
}

export function readName(reader: ByteReader): string {
  const length = reader.u8();
  if (length > TOPOLOGY_LIMITS.nameBytes) throw reader.error(`name too long: ${length} bytes`);
  return readAscii(reader, length);
}

export function writeAscii(writer: ByteWriter, text: string): void {
  const start = writer.grow(text.length);
  for (let at = 0; at < text.length; at += 1) writer.bytes[start + at] = text.charCodeAt(at);
}

/**
 * Decodes one character per byte. Speed matters because the topology's history is mostly text, and spreading the bytes
 * into `String.fromCharCode` would be several times slower.
 */
export function readAscii(reader: ByteReader, length: number): string {
  return Reflect.apply(String.fromCharCode, undefined, reader.raw(length)) as string;
}

export function writeReplicationFactor(writer: ByteWriter, factor: ReplicationFactor): void {
  writer.u8(factor.replicaCount);
  writer.u8(factor.replicaCountByDc.length);
  for (const { dc, replicaCount } of factor.replicaCountByDc) {
    writeName(writer, dc);
    writer.u8(replicaCount);
  }
}

export function readReplicationFactor(reader: ByteReader): ReplicationFactor {
  return {
    replicaCount: reader.u8(),
    replicaCountByDc: readList(reader, reader.u8(), () => ({ dc: readName(reader), replicaCount: reader.u8() })),
  };
}
