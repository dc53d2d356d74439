/**
 * The memory of one write set's drafts (`draft.ts`): their splices in the order in which they were made, and the
 * buffers in which changed pages are assembled. Consecutive write sets reuse one journal.
 */
import { dataViewOf, enlarged } from '@torc/base/bytes';
import { ByteRange } from '@torc/base/byte-range';
import { Refusal } from '@torc/base/errors';

const CHUNK_BYTES: number = 64 * 1024;

/** A command with a thousand elements fills several chunks, and new memory costs more than its edits. */
const KEPT_CHUNKS = 16;

export class PageDraftSpliceJournal {
  /** The encoded splices. `reserve` may replace both views. */
  bytes: Uint8Array;
  words: DataView;
  end = 0;
  /** The net number of bytes that the splices add to their pages. */
  grownBytes = 0;
  readonly #firstSplices = ByteRange.of(new Uint8Array(CHUNK_BYTES));
  #chunk: ByteRange = ByteRange.of(new Uint8Array(CHUNK_BYTES));
  readonly #keptChunks: ByteRange[] = [this.#chunk];
  #chunkIndex = 0;
  #chunkEnd = 0;
  readonly #maxBytes: number;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
    this.bytes = this.#firstSplices.bytes;
    this.words = this.#firstSplices.words;
  }

  /** Invalidates all drafts, and releases most of the memory that a large write set has added. */
  clear(): void {
    this.end = 0;
    this.grownBytes = 0;
    this.#chunkEnd = 0;
    if (this.#chunkIndex > 0) this.#beginChunk(0);
    if (this.bytes === this.#firstSplices.bytes) return;
    this.bytes = this.#firstSplices.bytes;
    this.words = this.#firstSplices.words;
  }

  /** Appends room for a splice, and returns its offset. Throws a `Refusal` if the journal is full. */
  reserve(sizeBytes: number): number {
    const at = this.end;
    if (at + sizeBytes > this.bytes.length) this.#grow(at + sizeBytes);
    this.end = at + sizeBytes;
    return at;
  }

  /** Returns a buffer with arbitrary contents, which is valid until `clear`. */
  allocate(sizeBytes: number): ByteRange {
    if (sizeBytes > CHUNK_BYTES / 8) return ByteRange.of(new Uint8Array(sizeBytes));
    if (this.#chunkEnd + sizeBytes > CHUNK_BYTES) this.#beginChunk(this.#chunkIndex + 1);
    const start = this.#chunkEnd;
    this.#chunkEnd += sizeBytes;
    return new ByteRange(this.#chunk.bytes, this.#chunk.words, start, this.#chunkEnd);
  }

  /** Throws a `Refusal` if one write set's drafts may not take this much memory. */
  requireWithinLimit(sizeBytes: number): void {
    if (sizeBytes <= this.#maxBytes) return;
    throw new Refusal(
      'value-too-long',
      `a command or transaction may change at most ${this.#maxBytes} bytes of collections; nothing was written`,
    );
  }

  #beginChunk(index: number): void {
    this.#chunk = this.#keptChunks[index] ?? ByteRange.of(new Uint8Array(CHUNK_BYTES));
    if (index < KEPT_CHUNKS) this.#keptChunks[index] = this.#chunk;
    this.#chunkIndex = index;
    this.#chunkEnd = 0;
  }

  #grow(sizeBytes: number): void {
    this.requireWithinLimit(sizeBytes);
    this.bytes = enlarged(this.bytes, Math.max(sizeBytes, 2 * this.bytes.length));
    this.words = dataViewOf(this.bytes);
  }
}
