/** For each chunk of a memtable's arena, a lower bound of the expiries in it: a search reads only chunks that are due. */
import { siblingCountIn, winnerExpiresIn } from '@torc/base/record/in-place';
import { chunkOf } from './arena.ts';

export class ChunkExpiries {
  /** Indexed by chunk, in ms since 1970. Ends with the last chunk that has ever held an expiring value. */
  readonly earliestMs: number[] = [];

  /** Called for every record that is written. */
  note(ref: number, words: DataView, recordAt: number): void {
    // Decoding siblings is left to the search, so their chunk is due at once.
    const expiryMs = siblingCountIn(words, recordAt) > 1 ? 1 : winnerExpiresIn(words, recordAt);
    if (expiryMs !== 0) this.#lower(chunkOf(ref), expiryMs);
  }

  /** Makes every chunk due that has ever held an expiring value. */
  rewind(): void {
    this.earliestMs.fill(1);
  }

  #lower(chunk: number, expiryMs: number): void {
    const { earliestMs } = this;
    while (earliestMs.length <= chunk) earliestMs.push(Number.POSITIVE_INFINITY);
    if (expiryMs < (earliestMs[chunk] as number)) earliestMs[chunk] = expiryMs;
  }
}
