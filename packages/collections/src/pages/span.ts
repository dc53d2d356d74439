/** A borrowed range of bytes: a command's argument, or a key or value inside a page. */
import { compareBytes, copyBytes, copyBetweenDataViews, equalBytes } from '@torc/base/bytes';
import { allocateSlabByteRange } from '@torc/base/slab';

export class ByteSpan {
  declare readonly bytes: Uint8Array;
  declare readonly start: number;
  declare readonly end: number;
  /** A view of the same memory as `bytes`, if one is available. It makes copying faster. */
  declare readonly words: DataView | undefined;

  constructor(bytes: Uint8Array, start: number, end: number, words?: DataView) {
    this.bytes = bytes;
    this.start = start;
    this.end = end;
    this.words = words;
  }

  static of(bytes: Uint8Array): ByteSpan {
    return new ByteSpan(bytes, 0, bytes.length);
  }

  get length(): number {
    return this.end - this.start;
  }

  /** Returns a part of this span. The offsets are relative to its start. */
  slice(from: number, to: number = this.end - this.start): ByteSpan {
    return new ByteSpan(this.bytes, this.start + from, this.start + to, this.words);
  }

  view(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }

  /** Returns a copy, which stays valid after the collection has changed. It should not outlive the request. */
  copy(): ByteSpan {
    const { bytes, words, start, end } = allocateSlabByteRange(this.end - this.start);
    this.copyTo(bytes, words, start);
    return new ByteSpan(bytes, start, end, words);
  }

  /** Copies the bytes to offset `at`, and returns the end offset. `words` must be a view of `into`. */
  copyTo(into: Uint8Array, words: DataView, at: number): number {
    if (this.words === undefined) copyBytes(this.bytes, this.start, this.end, into, at);
    else copyBetweenDataViews(this.words, this.start, this.end, words, at);
    return at + this.end - this.start;
  }

  equals(other: ByteSpan): boolean {
    return equalBytes(this.bytes, this.start, this.end, other.bytes, other.start, other.end);
  }

  compare(other: ByteSpan): number {
    return this.compareWith(other.bytes, other.words, other.start, other.end);
  }

  /** Like `compare`. It compares big-endian words, of which the last overlaps the one before it. */
  compareWith(bytes: Uint8Array, words: DataView | undefined, start: number, end: number): number {
    const own = this.words;
    const last = Math.min(this.end - this.start, end - start) - 4;
    if (own === undefined || words === undefined || last < 0)
      return compareBytes(this.bytes, this.start, this.end, bytes, start, end);
    for (let at = 0; ; at = Math.min(at + 4, last)) {
      const a = own.getUint32((this.start + at) | 0);
      const b = words.getUint32((start + at) | 0);
      if (a !== b) return a < b ? -1 : 1;
      if (at === last) return this.end - this.start - (end - start);
    }
  }
}

export const EMPTY_SPAN: ByteSpan = ByteSpan.of(new Uint8Array(0));
