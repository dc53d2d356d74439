/**
 * A pending change to a head or a page: its original bytes, and a list of splices. Each splice applies to the result of
 * the previous one. Most pages are changed once and not read again, so the result is assembled only on demand.
 *
 * In the journal, a splice is the offset of the draft's next splice (i32, -1 for none), followed by the form that a
 * patch uses:
 *
 *     u16 offset | u16 bytes removed | u16 bytes inserted | the inserted bytes
 */
import { assert } from '@torc/base/assert';
import { ByteRange } from '@torc/base/byte-range';
import { copyBytes, copyBetweenDataViews, SHARED_WORD_BYTES } from '@torc/base/bytes';
import type { PageDraftSpliceJournal } from './draft-journal.ts';

const NONE = -1;
const LINK_BYTES = 4;
const SPLICE_HEAD_BYTES = 6;
const MAX_SPLICED_BYTES = 0xffff;

/** Extra room in the buffer of an assembled page, so that it can grow without being moved. */
const SPARE_BYTES = 512;

export class UncommittedPageDraft {
  declare readonly journal: PageDraftSpliceJournal;
  /** The contents before the first splice. They must not change while the draft exists. */
  declare base: ByteRange;
  /** The size after the last splice. */
  declare sizeBytes: number;
  /** The largest size before, between or after the splices. */
  declare peakBytes: number;
  /** The number of bytes that `writeSplices` writes. */
  spliceBytes = 0;
  #first = NONE;
  #last = NONE;
  /** The first splice that `#content` does not include yet. */
  #unapplied = NONE;
  /** `#content` is up to date below this offset. */
  #upToDateBytes = MAX_SPLICED_BYTES;
  #content: ByteRange;
  /** The capacity of the buffer behind `#content`, or 0 while `#content` is the read-only base. */
  #capacityBytes = 0;

  constructor(journal: PageDraftSpliceJournal, base: ByteRange) {
    this.journal = journal;
    this.base = base;
    this.#content = base;
    this.sizeBytes = base.end - base.start;
    this.peakBytes = this.sizeBytes;
  }

  /** Adds a splice. Returns the offset in the journal at which the caller must write the inserted bytes. */
  splice(offset: number, removedBytes: number, insertedBytes: number): number {
    assert(offset + removedBytes <= this.sizeBytes, 'a splice must lie within its page');
    const { journal } = this;
    const at = journal.reserve(LINK_BYTES + SPLICE_HEAD_BYTES + insertedBytes);
    const { words } = journal;
    words.setInt32(at, NONE, true);
    words.setUint16(at + 4, offset, true);
    words.setUint16(at + 6, removedBytes, true);
    words.setUint16(at + 8, insertedBytes, true);
    if (this.#last === NONE) this.#first = at;
    else words.setInt32(this.#last, at, true);
    this.#last = at;
    if (this.#unapplied === NONE) this.#unapplied = at;
    if (offset < this.#upToDateBytes && removedBytes + insertedBytes > 0) this.#upToDateBytes = offset;
    this.#count(removedBytes, insertedBytes);
    journal.grownBytes += insertedBytes - removedBytes;
    assert(this.peakBytes <= MAX_SPLICED_BYTES, 'a spliced page must be smaller than 64 KiB');
    return at + LINK_BYTES + SPLICE_HEAD_BYTES;
  }

  /** Returns the current contents. They stay intact until `content` is called again after another splice. */
  content(): ByteRange {
    if (this.#unapplied !== NONE) this.#assemble();
    return this.#content;
  }

  /** Like `content`, but only the first `sizeBytes` are up to date. Splices after them cause no assembly. */
  contentUpTo(sizeBytes: number): ByteRange {
    return sizeBytes <= this.#upToDateBytes ? this.#content : this.content();
  }

  /** Writes the splices in the form of a patch, and returns the end offset. */
  writeSplices(into: DataView, start: number): number {
    const { words } = this.journal;
    let to = start;
    for (let at = this.#first; at !== NONE; at = words.getInt32(at, true)) {
      const length = SPLICE_HEAD_BYTES + words.getUint16(at + 8, true);
      copyBetweenDataViews(words, at + LINK_BYTES, at + LINK_BYTES + length, into, to);
      to += length;
    }
    return to;
  }

  /** Drops the splices that lie at or after this offset in the journal. The caller updates the journal. */
  truncate(journalEnd: number): void {
    if (this.#last < journalEnd) return;
    const { words } = this.journal;
    this.sizeBytes = this.peakBytes = this.base.length;
    this.spliceBytes = 0;
    this.#last = NONE;
    for (let at = this.#first; at < journalEnd; at = words.getInt32(at, true)) {
      this.#count(words.getUint16(at + 6, true), words.getUint16(at + 8, true));
      this.#last = at;
    }
    if (this.#last === NONE) this.#first = NONE;
    else words.setInt32(this.#last, NONE, true);
    this.#unapplied = this.#first;
    this.#upToDateBytes = 0;
    this.#content = this.base;
    this.#capacityBytes = 0;
  }

  /** Makes a copy of the current contents the base, so that the draft survives when its journal is cleared. */
  rebase(): void {
    this.base = ByteRange.of(this.content().view().slice());
    this.#content = this.base;
    this.#capacityBytes = 0;
    this.#first = this.#last = NONE;
    this.spliceBytes = 0;
    this.peakBytes = this.sizeBytes;
  }

  #count(removedBytes: number, insertedBytes: number): void {
    this.spliceBytes += SPLICE_HEAD_BYTES + insertedBytes;
    this.sizeBytes += insertedBytes - removedBytes;
    if (this.sizeBytes > this.peakBytes) this.peakBytes = this.sizeBytes;
  }

  #assemble(): void {
    if (this.peakBytes > this.#capacityBytes) this.#moveToNewBuffer();
    const splices = this.journal.words;
    const { bytes, words, start } = this.#content;
    let { end } = this.#content;
    for (let at = this.#unapplied; at !== NONE; at = splices.getInt32(at, true)) {
      const to = start + splices.getUint16(at + 4, true);
      const removedBytes = splices.getUint16(at + 6, true);
      const insertedBytes = splices.getUint16(at + 8, true);
      if (removedBytes !== insertedBytes && to + removedBytes < end) {
        bytes.copyWithin(to + insertedBytes, to + removedBytes, end);
      }
      const from = at + LINK_BYTES + SPLICE_HEAD_BYTES;
      copyBetweenDataViews(splices, from, from + insertedBytes, words, to);
      end += insertedBytes - removedBytes;
    }
    this.#unapplied = NONE;
    this.#upToDateBytes = MAX_SPLICED_BYTES;
    if (end !== this.#content.end) this.#content = new ByteRange(bytes, words, start, end);
  }

  #moveToNewBuffer(): void {
    const old = this.#content;
    this.#capacityBytes = this.peakBytes + SPARE_BYTES;
    const { bytes, words, start: first } = this.journal.allocate(this.#capacityBytes + SHARED_WORD_BYTES);
    // The base is usually in a memtable, which is shared memory, so give the copy the same alignment.
    const start = first + ((old.start - first) & (SHARED_WORD_BYTES - 1));
    copyBytes(old.bytes, old.start, old.end, bytes, start);
    this.#content = new ByteRange(bytes, words, start, start + old.length);
  }
}
