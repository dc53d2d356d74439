/**
 * The digests of consecutive entries, by which an incremental backup recognizes those that it already has. A list is
 *
 *     varint count | each: varint 2 × (place − previous place) + 1 if the entry ends a key | u32 content | u32 version
 *
 * A *place* is database × 2^32 + ring position. Entries ascend by place, so two backups are compared in one pass.
 */
import { ByteReader } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { hash32 } from '@torc/base/hash';

export const POSITIONS: number = 2 ** 32;

export interface Digest {
  readonly place: number;
  readonly endsKey: boolean;
  /** A hash of the entry. */
  readonly content: number;
  /** A hash of the identity of the write that stored it. */
  readonly version: number;
}

export function keyHash(bytes: Uint8Array, start: number, end: number): number {
  return hash32(bytes, start, end, 1);
}

/** Hashes an encoded entry. `ownerHash` is the `keyHash` of its key, so equal pages of different keys differ. */
export function contentHash(bytes: Uint8Array, start: number, end: number, ownerHash: number): number {
  return hash32(bytes, start, end, ownerHash) >>> 0;
}

export function digestList(digests: readonly Digest[]): Uint8Array {
  const writer = new ByteWriter(16 + 10 * digests.length);
  writer.varint(digests.length);
  let previous = 0;
  for (const { place, endsKey, content, version } of digests) {
    writer.varint(2 * (place - previous) + Number(endsKey));
    writer.u32(content);
    writer.u32(version >>> 0);
    previous = place;
  }
  return writer.written;
}

/** Decodes any number of consecutive lists. Throws a `CodecError`. */
export function readDigestLists(bytes: Uint8Array): Digest[] {
  const reader = new ByteReader('a list of digests', bytes);
  const digests: Digest[] = [];
  while (!reader.isDone) {
    let place = 0;
    for (let left = reader.varint(); left > 0; left -= 1) {
      const step = reader.varint();
      place += Math.floor(step / 2);
      digests.push({ place, endsKey: step % 2 === 1, content: reader.u32(), version: reader.u32() });
    }
  }
  return digests;
}
