/** A range of a byte array. Cheaper to create than a typed-array view, which needs a call into the runtime. */
import { dataViewOf } from './bytes.ts';

/**
 * The fields are only declared. Otherwise they would first be set to `undefined`, and V8 would have to check their
 * types at every use.
 */
export class ByteRange {
  declare readonly bytes: Uint8Array;
  /** A DataView of the same memory as `bytes`, so that the range can be copied four bytes at a time. */
  declare readonly words: DataView;
  declare readonly start: number;
  declare readonly end: number;

  constructor(bytes: Uint8Array, words: DataView, start: number, end: number) {
    this.bytes = bytes;
    this.words = words;
    this.start = start;
    this.end = end;
  }

  static of(bytes: Uint8Array): ByteRange {
    return new ByteRange(bytes, dataViewOf(bytes), 0, bytes.length);
  }

  get length(): number {
    return this.end - this.start;
  }

  view(): Uint8Array {
    return this.bytes.subarray(this.start, this.end);
  }
}

export const EMPTY_RANGE: ByteRange = ByteRange.of(new Uint8Array(0));
