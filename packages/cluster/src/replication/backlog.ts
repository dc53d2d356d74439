/**
 * The backlog: a list of the keys that a replica has recently changed, ordered by log position. It replaces Raft's log
 * when a follower catches up: the leader sends the current records of these keys instead of replaying log entries.
 *
 * 1. The backlog has the keys of every change after the position `since`. Its size is measured as the size of those
 *    changes, not of the keys, because a catch-up would have to send the changes.
 * 2. It reaches back at least to the last known commit, because later changes may have to be undone.
 * 3. Changes received in a catch-up are recorded at the log position of that catch-up, which is later than their true
 *    position. A later catch-up may therefore send too much, but never too little.
 * 4. For the benefit of absent replicas, it may exceed its size limit, and may pass the keys that it drops to a
 *    separate key set (`catch-up/backlog-retention.ts`).
 * 5. Keys are copied into reusable buffers, because an object per entry would burden the garbage collector.
 */
import { assert } from '@torc/base/assert';
import { readF64, readU32, dataViewOf } from '@torc/base/bytes';
import type { KeysMissedByFollower } from './catch-up/missed-keys.ts';
import type { EncodedRecordChanges, ReplicaStore, EncodedKeys } from './changes.ts';
import { comparePositions, type LogPosition, ZERO_POSITION } from './position.ts';
import { compareTerms, type Term } from './term.ts';

export interface BacklogEntry {
  readonly at: LogPosition;
  readonly changes: EncodedRecordChanges;
}

export interface ChangedKeyHistoryEntry {
  /** An upper bound on the log positions at which these keys changed. Undefined if no bound is known. */
  readonly upTo: LogPosition | undefined;
  readonly keys: EncodedKeys;
  /** The size in bytes of the writes that changed these keys. */
  readonly sizeBytes: number;
}

/** The keys of all changes after the log position `since`, oldest first. The node reads them from disk at startup. */
export interface ChangedKeyHistory {
  readonly since: LogPosition;
  readonly entries: readonly ChangedKeyHistoryEntry[];
}

export type ChangedKeyCopier = Pick<ReplicaStore, 'copyKeys'>;

/**
 * The layout of an entry's 16-byte header: the log index (f64) at offset 0, the size of the entry's changes (u32) at
 * `SIZE_AT`, and the entry's end offset (u32) at `END_AT`.
 */
const SIZE_AT = 8;
const END_AT = 12;
const HEAD_BYTES = 16;
/**
 * Minimum and maximum size of the buffers (chunks) that store the changed keys. They start small, because most
 * partitions get few writes.
 */
const CHUNK_BYTES = { min: 256, max: 8 * 1024 };
const MIN_SPARE = 3;
/**
 * The factor by which the list of recently changed keys may exceed its normal size limit. The extra room holds entries
 * that another replica, which may be absent, would need in order to catch up (see `pinned`).
 */
const MAX_PINNED = 256;

/** A buffer that holds backlog entries of one term, in the byte range `[start, end)`. */
class Chunk {
  term: Term;
  readonly bytes: Uint8Array;
  readonly words: DataView;
  readonly roomBytes: number;
  start = 0;
  end = 0;
  /** The number of the append (replication message) that carried this chunk's last entry. */
  number = 0;
  sizeBytes = 0;

  constructor(term: Term, bytes: Uint8Array) {
    this.term = term;
    this.bytes = bytes;
    this.words = dataViewOf(bytes);
    this.roomBytes = bytes.length;
  }

  reuse(term: Term): this {
    this.term = term;
    this.start = 0;
    this.end = 0;
    this.number = 0;
    this.sizeBytes = 0;
    return this;
  }

  /** Returns the byte offsets of this chunk's entries that come after a log position. */
  startsAfter(position: LogPosition): number[] {
    const starts: number[] = [];
    const last = compareTerms(this.term, position.term) > 0 ? -1 : position.number;
    if (comparePositions(this, position) <= 0) return starts;
    for (let at = this.start; at < this.end; at = readU32(this.bytes, at + END_AT)) {
      if (readF64(this.bytes, at) > last) starts.push(at);
    }
    return starts;
  }

  /** Returns the total size in bytes of the writes that this chunk lists after a log position. */
  sizeAfter(position: LogPosition): number {
    const isAll = comparePositions({ term: this.term, number: readF64(this.bytes, this.start) }, position) > 0;
    if (isAll) return this.sizeBytes;
    return this.startsAfter(position).reduce((sum, at) => sum + readU32(this.bytes, at + SIZE_AT), 0);
  }

  /** A view of the keys of the entry at this offset. */
  keysAt(at: number): EncodedKeys {
    return this.bytes.subarray(at + HEAD_BYTES, readU32(this.bytes, at + END_AT));
  }
}

export class Backlog {
  /**
   * Entries after this log position are kept even if the size limit is exceeded, because an absent replica may need
   * them.
   */
  pinned: LogPosition | undefined;
  /** Called when a change is added to this list of changed keys. */
  onChange: (() => void) | undefined;
  #missed: KeysMissedByFollower | undefined;
  readonly #copier: ChangedKeyCopier;
  #chunks: Chunk[] = [];
  #open: Chunk | undefined;
  readonly #spare: Chunk[] = [];
  #since: LogPosition;
  #term: Term;
  #sizeBytes = 0;
  /** The value of `#sizeBytes` after the last call to `trim`. */
  #trimmedBytes = 0;
  /** The keys of the last entry that a trim has dropped from an otherwise empty list. */
  #lastDropped: EncodedKeys | undefined;

  constructor(copier: ChangedKeyCopier, since: LogPosition) {
    this.#copier = copier;
    this.#since = since;
    this.#term = since.term;
  }

  get since(): LogPosition {
    return this.#since;
  }

  get missed(): KeysMissedByFollower | undefined {
    return this.#missed;
  }

  /**
   * Sets the key set that collects the keys trimmed from this list, so that absent replicas can catch up later. Only
   * the keys of changes after the log position `missed.since` are collected.
   */
  set missed(missed: KeysMissedByFollower | undefined) {
    assert(missed === undefined || this.reaches(missed.since), 'the missed keys continue the backlog without a gap');
    this.#missed = missed;
  }

  /**
   * The log position of the newest change in this list. If the list has no change, this is the position at which the
   * list begins.
   */
  get lastChange(): LogPosition {
    const last = this.#chunks.at(-1);
    const isLater = last !== undefined && comparePositions(last, this.#since) > 0;
    return isLater ? { term: last.term, number: last.number } : this.#since;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * Copies this list of changed keys for one of the two partitions that result from a split. The copy also has the
   * other partition's keys. They are harmless, because `ReplicaStore.valuesOf` skips keys of other partitions.
   */
  copy(): Backlog {
    const copy = new Backlog(this.#copier, this.#since);
    copy.#chunks = this.#chunks.map(({ term, bytes, start, end, number, sizeBytes }) =>
      Object.assign(new Chunk(term, bytes.slice()), { start, end, number, sizeBytes }),
    );
    copy.#sizeBytes = this.#sizeBytes;
    copy.#term = this.#term;
    copy.#lastDropped = this.#lastDropped;
    return copy;
  }

  add({ term, number }: LogPosition, changes: EncodedRecordChanges): void {
    this.beginTerm(term);
    this.addRange(number, dataViewOf(changes), 0, changes.length);
  }

  /**
   * Rebuilds this list of recently changed keys from the `history` found on disk. The list must be empty. Afterwards it
   * has the committed changes up to the log position `last`, and the caller adds the uncommitted ones. It is harmless
   * if `history` contains uncommitted changes too.
   */
  restore(last: LogPosition, history: ChangedKeyHistory | undefined): void {
    assert(this.#chunks.length === 0, 'only an empty backlog is restored');
    const isUseful = history !== undefined && comparePositions(history.since, last) < 0;
    let at = isUseful ? history.since : last;
    this.begin(at);
    this.pinned = at;
    for (const { upTo = last, keys, sizeBytes } of isUseful ? history.entries : []) {
      // The changes read from disk may come from both before and after a restart, so their log positions can be out of
      // order. To keep the list sorted, move the position `at` only forwards, and never beyond `last`.
      if (comparePositions(upTo, at) > 0) at = comparePositions(upTo, last) < 0 ? upTo : last;
      this.beginTerm(at.term);
      this.addRange(at.number, dataViewOf(keys), 0, keys.length, sizeBytes);
    }
  }

  /** Sets the term of the following entries. */
  beginTerm(term: Term): void {
    const last = this.#chunks.at(-1);
    const order = last === undefined ? -1 : compareTerms(last.term, term);
    assert(order <= 0, 'I6: the terms in a backlog never fall');
    this.#open = order === 0 ? last : undefined;
    this.#term = term;
  }

  /**
   * Adds an entry with the keys of the encoded writes in `changes[start, end)`. The entry's log position is the current
   * term and the append number `number`.
   */
  addRange(number: number, changes: DataView, start: number, end: number, sizeBytes: number = end - start): void {
    let chunk = this.#open ?? this.#nextChunk(0);
    assert(chunk.number <= number, 'I6: the append numbers of a term never fall');
    let keysEnd = this.#copier.copyKeys(changes, start, end, chunk, chunk.end + HEAD_BYTES);
    if (keysEnd > chunk.roomBytes) {
      if (chunk.end === 0) this.#chunks.pop();
      chunk = this.#nextChunk(keysEnd - chunk.end);
      keysEnd = this.#copier.copyKeys(changes, start, end, chunk, HEAD_BYTES);
    }
    chunk.words.setFloat64(chunk.end, number, true);
    chunk.words.setUint32(chunk.end + SIZE_AT, sizeBytes, true);
    chunk.words.setUint32(chunk.end + END_AT, keysEnd, true);
    chunk.end = keysEnd;
    chunk.number = number;
    chunk.sizeBytes += sizeBytes;
    this.#sizeBytes += sizeBytes;
    this.onChange?.();
  }

  #nextChunk(leastBytes: number): Chunk {
    const roomBytes = Math.min(Math.max(this.#sizeBytes >> 2, CHUNK_BYTES.min), CHUNK_BYTES.max);
    const spare = leastBytes <= CHUNK_BYTES.max ? this.#spare.pop() : undefined;
    this.#open = spare?.reuse(this.#term) ?? new Chunk(this.#term, new Uint8Array(Math.max(leastBytes, roomBytes)));
    this.#chunks.push(this.#open);
    return this.#open;
  }

  /** Whether this list of changed keys goes back far enough to include every change after the given log position. */
  reaches(position: LogPosition): boolean {
    return comparePositions(this.#since, position) <= 0;
  }

  /**
   * Returns the keys of each entry after a log position, oldest first. The arrays are views, valid until the backlog
   * changes.
   */
  after(position: LogPosition): EncodedKeys[] {
    return this.#chunks.flatMap((chunk) => chunk.startsAfter(position).map((at) => chunk.keysAt(at)));
  }

  /** Like `after`, for the last `count` entries, newest first. A write that exceeded the size limit is still listed. */
  newest(count: number): EncodedKeys[] {
    const lists: EncodedKeys[] = [];
    for (const chunk of this.#chunks.slice(-count).reverse()) {
      const starts = lists.length < count ? chunk.startsAfter(ZERO_POSITION).reverse() : [];
      for (const at of starts.slice(0, count - lists.length)) lists.push(chunk.keysAt(at));
    }
    if (lists.length < count && this.#lastDropped !== undefined) lists.push(this.#lastDropped);
    return lists;
  }

  /** Returns the total size in bytes of the writes after a log position. */
  sizeAfter(position: LogPosition): number {
    return this.#chunks.reduce((sum, chunk) => sum + chunk.sizeAfter(position), 0);
  }

  /** Sets the log position after which this list of changed keys is complete. */
  begin(since: LogPosition): void {
    this.#since = since;
    this.#missed = undefined;
  }

  /**
   * Discards the entries after the log position `commit`, and records the `changes` of a catch-up message in their
   * place. This corresponds to Raft's log truncation.
   */
  replaceAfter(commit: LogPosition, at: LogPosition, changes: EncodedRecordChanges): void {
    for (const chunk of this.#chunks) {
      for (const start of chunk.startsAfter(commit).reverse()) {
        this.#shrink(chunk, readU32(chunk.bytes, start + SIZE_AT));
        chunk.end = start;
        chunk.number = commit.number;
      }
    }
    this.#chunks = this.#chunks.filter(({ start, end }) => start < end);
    this.beginTerm(at.term);
    if (changes.length > 0) this.add(at, changes);
  }

  /**
   * Whether this list of changed keys has grown enough to be trimmed. It may exceed `keepBytes` by a quarter, so that
   * entries are trimmed in batches.
   */
  isOver(keepBytes: number): boolean {
    return this.#sizeBytes > Math.max(keepBytes, this.#trimmedBytes) + keepBytes / 4;
  }

  /**
   * Drops the oldest entries to reduce this list's size towards `keepBytes`. Entries after the log position `commit`
   * are never dropped.
   */
  trim(commit: LogPosition, keepBytes: number): void {
    const { missed, pinned } = this;
    const reachedCommit = this.reaches(commit);
    if (missed?.isComplete === true) {
      // The keys of dropped entries are being saved in `missed`, so even entries that an absent replica needs may be
      // dropped. Saving takes time, because each key must be hashed, so drop at most `keepBytes` per call.
      this.#drop(commit, Math.max(keepBytes, this.#sizeBytes - keepBytes));
    } else if (pinned !== undefined && comparePositions(pinned, commit) < 0) {
      this.#drop(commit, MAX_PINNED * keepBytes);
      this.#drop(pinned, keepBytes);
    } else this.#drop(commit, keepBytes);
    assert(!reachedCommit || this.reaches(commit), 'I6: a trim keeps every change that may be undone');
    assert(this.#chunks.length > 0 || this.#sizeBytes === 0, 'the size of a backlog is that of its entries');
    this.#trimmedBytes = this.#sizeBytes;
    this.#spare.length = Math.min(this.#spare.length, Math.max(this.#chunks.length, MIN_SPARE));
  }

  #drop(upTo: LogPosition, keepBytes: number): void {
    for (let first = this.#chunks[0]; first !== undefined && this.#sizeBytes > keepBytes; first = this.#chunks[0]) {
      const { bytes, sizeBytes, start, term } = first;
      // Drop the whole oldest chunk (buffer of keys) at once if its size is at most a quarter of `keepBytes` and none
      // of its entries is after the position `upTo`. Otherwise drop only its first entry.
      const isWhole = sizeBytes <= keepBytes / 4 && comparePositions(first, upTo) <= 0;
      const at = { term, number: isWhole ? first.number : readF64(bytes, start) };
      if (comparePositions(at, upTo) > 0) return;
      const missed = this.#missed;
      if (missed?.isComplete === true && comparePositions(at, missed.since) > 0) {
        for (const entry of isWhole ? first.startsAfter(missed.since) : [start]) missed.add(first.keysAt(entry));
      }
      this.#shrink(first, isWhole ? sizeBytes : readU32(bytes, start + SIZE_AT));
      first.start = isWhole ? first.end : readU32(bytes, start + END_AT);
      this.#since = at;
      if (first.start < first.end) continue;
      this.#chunks.shift();
      if (this.#chunks.length === 0 && start < first.end) this.#lastDropped = first.keysAt(start).slice();
      if (first === this.#open) this.#open = undefined;
      if (bytes.length === CHUNK_BYTES.max) this.#spare.push(first);
    }
  }

  #shrink(chunk: Chunk, bytes: number): void {
    chunk.sizeBytes -= bytes;
    this.#sizeBytes -= bytes;
  }
}
