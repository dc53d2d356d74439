/**
 * The memory of one write set's drafts (`draft.ts`): their splices in the order in which they were made, and the
 * buffers in which changed pages are assembled. Consecutive write sets reuse one journal.
 */
import { wordsOf } from '@torc/base/bytes';
import { ByteRange } from '@torc/base/byte-range';

const CHUNK_BYTES: number = 64 * 1024;

export class Journal {
  /** The encoded splices. `reserve` may replace both views. */
  bytes: Uint8Array;
  words: DataView;
  end = 0;
  /** The net number of bytes that the splices add to their pages. */
  grownBytes = 0;
  readonly #firstSplices = ByteRange.of(new Uint8Array(CHUNK_BYTES));
  readonly #firstChunk = ByteRange.of(new Uint8Array(CHUNK_BYTES));
  #chunk: ByteRange = this.#firstChunk;
  #chunkEnd = 0;

  constructor() {
    this.bytes = this.#firstSplices.bytes;
    this.words = this.#firstSplices.words;
  }

  /** Invalidates all drafts, and releases the memory that a large write set has added. */
  clear(): void {
    this.end = 0;
    this.grownBytes = 0;
    this.#chunkEnd = 0;
    if (this.#chunk !== this.#firstChunk) this.#chunk = this.#firstChunk;
    if (this.bytes === this.#firstSplices.bytes) return;
    this.bytes = this.#firstSplices.bytes;
    this.words = this.#firstSplices.words;
  }

  /** Appends room for a splice, and returns its offset. */
  reserve(sizeBytes: number): number {
    const at = this.end;
    this.end = at + sizeBytes;
    if (this.end > this.bytes.length) this.#grow();
    return at;
  }

  /** Returns a buffer with arbitrary contents, which is valid until `clear`. */
  allocate(sizeBytes: number): ByteRange {
    if (sizeBytes > CHUNK_BYTES / 8) return ByteRange.of(new Uint8Array(sizeBytes));
    if (this.#chunkEnd + sizeBytes > CHUNK_BYTES) {
      this.#chunk = ByteRange.of(new Uint8Array(CHUNK_BYTES));
      this.#chunkEnd = 0;
    }
    const start = this.#chunkEnd;
    this.#chunkEnd += sizeBytes;
    return new ByteRange(this.#chunk.bytes, this.#chunk.words, start, this.#chunkEnd);
  }

  #grow(): void {
    const larger = new Uint8Array(Math.max(this.end, 2 * this.bytes.length));
    larger.set(this.bytes);
    this.bytes = larger;
    this.words = wordsOf(larger);
  }
}
