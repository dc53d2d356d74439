/** The value of a stream entry: a varint count of its fields and values, then each of them with a varint length. */
import { copyBytes } from '@torc/base/bytes';
import { allocateSlabByteRange } from '@torc/base/slab';
import { varintBytes, writeVarint } from '@torc/base/varint';
import { DamagedCollectionError } from '../pages/damaged-collection-error.ts';
import { ByteSpan } from '../pages/span.ts';

/** Byte strings in one buffer, such as the arguments of a command. */
interface Strings {
  readonly bytes: Uint8Array;
  readonly starts: ArrayLike<number>;
  readonly ends: ArrayLike<number>;
  readonly count: number;
}

/** The size of the entry that consists of the strings from index `first` on. */
export function encodedEntryBytes({ starts, ends, count }: Strings, first: number): number {
  let sizeBytes = varintBytes(count - first);
  for (let index = first; index < count; index += 1) {
    const length = (ends[index] as number) - (starts[index] as number);
    sizeBytes += varintBytes(length) + length;
  }
  return sizeBytes;
}

/** `sizeBytes` must be the result of `encodedEntryBytes`. */
export function encodeEntry(strings: Strings, first: number, sizeBytes: number): ByteSpan {
  const { bytes, words, start, end } = allocateSlabByteRange(sizeBytes);
  let at = writeVarint(bytes, start, strings.count - first);
  for (let index = first; index < strings.count; index += 1) {
    const from = strings.starts[index] as number;
    const to = strings.ends[index] as number;
    at = writeVarint(bytes, at, to - from);
    copyBytes(strings.bytes, from, to, bytes, at);
    at += to - from;
  }
  return new ByteSpan(bytes, start, end, words);
}

/** Steps through an entry's fields and values. */
export class EntryReader {
  readonly count: number;
  /** The offsets of the current string in the entry's `bytes`. */
  start = 0;
  end: number;
  readonly #entry: ByteSpan;

  constructor(entry: ByteSpan) {
    this.#entry = entry;
    this.end = entry.start;
    this.count = this.#length();
  }

  /** Moves to the next string. Call it `count` times. */
  next(): void {
    const length = this.#length();
    this.start = this.end;
    this.end += length;
  }

  /** Reads a varint, which cannot exceed the number of bytes after it. */
  #length(): number {
    const { bytes, end } = this.#entry;
    for (let value = 0, shift = 0; this.end < end && shift < 28; shift += 7) {
      const byte = bytes[this.end] as number;
      this.end += 1;
      value |= (byte & 0x7f) << shift;
      if (value > end - this.end) break;
      if (byte < 0x80) return value;
    }
    throw new DamagedCollectionError('a stream entry is truncated');
  }
}
