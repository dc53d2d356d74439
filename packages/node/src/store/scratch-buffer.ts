/**
 * The memory of a write set: a buffer for the keys and values of its writes, and the journal of its drafts. Consecutive
 * write sets reuse one buffer. A set that needs more gets a larger one of its own.
 */
import { dataViewOf } from '@torc/base/bytes';
import { Refusal } from '@torc/base/errors';
import { PageDraftSpliceJournal } from '@torc/collections/pages/draft-journal';
import type { NodeLimits } from '../limits.ts';

const INITIAL_BYTES = 64 * 1024;

/** The size of the one buffer that consecutive write sets reuse. */
export const REUSED_SCRATCH_BYTES: number = 512 * 1024;

export class ScratchBuffer {
  readonly bytes: Uint8Array;
  readonly words: DataView;
  readonly journal: PageDraftSpliceJournal;
  readonly #limits: NodeLimits;

  constructor(
    limits: NodeLimits,
    sizeBytes: number = INITIAL_BYTES,
    journal: PageDraftSpliceJournal = new PageDraftSpliceJournal(limits.pageDraftBytes),
  ) {
    this.#limits = limits;
    this.journal = journal;
    this.bytes = new Uint8Array(Math.min(sizeBytes, limits.writeSetBytes));
    this.words = dataViewOf(this.bytes);
  }

  /** Returns a copy that has room for `sizeBytes`, with the same journal. Throws a `Refusal` beyond the limit. */
  grownTo(sizeBytes: number): ScratchBuffer {
    const maxBytes = this.#limits.writeSetBytes;
    if (sizeBytes > maxBytes) {
      throw new Refusal(
        'value-too-long',
        `a transaction may write at most ${maxBytes} bytes, including overwritten values; nothing was written`,
      );
    }
    const grownBytes = Math.min(maxBytes, Math.max(sizeBytes, 2 * this.bytes.length));
    const larger = new ScratchBuffer(this.#limits, grownBytes, this.journal);
    larger.bytes.set(this.bytes);
    return larger;
  }
}
