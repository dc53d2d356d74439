/**
 * The digests of consecutive entries, by which an incremental backup recognizes those that it already has. A list is
 *
 *     varint count | each: varint place − previous place | u32 content | u32 version
 *
 * A *place* is database × 2^32 + ring position. Entries ascend by place, so two backups are compared in one pass.
 */
import { ByteReader, MAX_VARINT_BYTES } from '@torc/base/byte-reader';
import { ByteWriter } from '@torc/base/byte-writer';
import { hash32 } from '@torc/base/hash';
import { xxh32OfDataView } from '@torc/base/xxh32';

export const HASH_RING_POSITION_COUNT: number = 2 ** 32;

export interface EntryDigest {
  readonly place: number;
  /** A hash of the entry. */
  readonly content: number;
  /** A hash of the identity of the write that stored it. */
  readonly version: number;
}

export function keyHash(bytes: Uint8Array, start: number, end: number): number {
  return hash32(bytes, start, end, 1);
}

/** Hashes an encoded entry. `ownerHash` is the `keyHash` of its key, so equal pages of different keys differ. */
export function contentHash(words: DataView, start: number, end: number, ownerHash: number): number {
  return xxh32OfDataView(words, start, end, ownerHash | 0);
}

export class EntryDigestListWriter {
  readonly #digests = new ByteWriter();
  #count = 0;
  #place = 0;

  add(place: number, content: number, version: number): void {
    this.#digests.varint(place - this.#place);
    this.#digests.u32(content);
    this.#digests.u32(version >>> 0);
    this.#count += 1;
    this.#place = place;
  }

  list(): Uint8Array {
    const list = new ByteWriter(MAX_VARINT_BYTES + this.#digests.end);
    list.varint(this.#count);
    list.raw(this.#digests.written);
    return list.written;
  }
}

/** Decodes any number of consecutive lists. Throws a `CodecError`. */
export function decodeEntryDigests(bytes: Uint8Array): EntryDigest[] {
  const reader = new ByteReader('a list of digests', bytes);
  const digests: EntryDigest[] = [];
  while (!reader.isDone) {
    let place = 0;
    for (let left = reader.varint(); left > 0; left -= 1) {
      place += reader.varint();
      digests.push({ place, content: reader.u32(), version: reader.u32() });
    }
  }
  return digests;
}
