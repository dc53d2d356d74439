/**
 * The memory of a write set: a buffer for the keys and values of its writes, and the journal of its drafts. Consecutive
 * write sets reuse one buffer. A set that needs more gets a larger one of its own.
 */
import { dataViewOf } from '@torc/base/bytes';
import { WriteSetTooLargeError } from '@torc/base/errors';
import { PageDraftSpliceJournal } from '@torc/collections/pages/draft-journal';

const INITIAL_BYTES = 64 * 1024;

/**
 * The size of a request does not bound this buffer, because a short command such as SETRANGE can write a large value.
 * Published in `docs/reference/limits.md`.
 */
const MAX_BYTES = 256 * 1024 * 1024;

export class ScratchBuffer {
  readonly bytes: Uint8Array;
  readonly words: DataView;
  readonly journal: PageDraftSpliceJournal;

  constructor(sizeBytes: number = INITIAL_BYTES, journal: PageDraftSpliceJournal = new PageDraftSpliceJournal()) {
    this.journal = journal;
    this.bytes = new Uint8Array(sizeBytes);
    this.words = dataViewOf(this.bytes);
  }

  /** Returns a copy that has room for `sizeBytes`, with the same journal. Throws a `Refusal` beyond the limit. */
  grownTo(sizeBytes: number): ScratchBuffer {
    if (sizeBytes > MAX_BYTES) {
      throw new WriteSetTooLargeError(
        `a transaction may write at most ${MAX_BYTES} bytes, including overwritten values`,
      );
    }
    const larger = new ScratchBuffer(Math.min(MAX_BYTES, Math.max(sizeBytes, 2 * this.bytes.length)), this.journal);
    larger.bytes.set(this.bytes);
    return larger;
  }
}
