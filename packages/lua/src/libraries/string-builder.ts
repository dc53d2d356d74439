/** Builds a string from pieces, and counts each piece against the memory limit before it is added. */
import type { ResourceMeter } from '../runtime/meter.ts';

/**
 * Pieces are joined in batches, because a short piece takes far more memory alone than as part of a string. A batch is
 * also limited in bytes, because a measurement of the heap misses pieces that are still shared with other strings.
 */
const BATCH_PIECES = 512;
const BATCH_BYTES = 64 * 1024;

export class StringBuilder {
  length = 0;
  readonly #meter: ResourceMeter;
  #joined = '';
  /** The current batch is built by concatenation, which V8 does faster than joining an array of short pieces. */
  #first = '';
  #rest = '';
  #pieceCount = 0;

  constructor(meter: ResourceMeter) {
    meter.allocateString(0);
    this.#meter = meter;
  }

  add(piece: string): void {
    this.#meter.spend(1);
    this.#meter.allocate(piece.length);
    this.length += piece.length;
    if (this.#first === '') this.#first = piece;
    else this.#rest += piece;
    this.#pieceCount += 1;
    if (this.#pieceCount < BATCH_PIECES && this.length - this.#joined.length < BATCH_BYTES) return;
    this.#joined = this.finish();
    this.#first = '';
    this.#rest = '';
    this.#pieceCount = 0;
  }

  finish(): string {
    return this.#joined + this.#meter.materialize([this.#first, this.#rest].join(''));
  }
}
