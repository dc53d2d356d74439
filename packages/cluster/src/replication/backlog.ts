/**
 * The keys of a copy's recent changes, by position. It takes the place of Raft's log in catch-up: the leader sends the
 * current records of these keys instead of the entries.
 *
 * 1. It has the keys of every change after `since`. Its size is that of the changes, which a catch-up would have to
 *    send.
 * 2. It reaches back at least to the last known commit, because later changes may have to be undone.
 * 3. Changes received in a catch-up are filed at the catch-up's position. That is later than their true position, so a
 *    later catch-up may send too much, but never too little.
 * 4. Keys are copied into reusable chunks. An object per entry would burden the garbage collector.
 */
import { assert } from '@torc/base/assert';
import { readF64, readU32, wordsOf } from '@torc/base/bytes';
import type { Changes, Copies, Keys } from './changes.ts';
import { comparePositions, type Position } from './position.ts';
import { compareTerms, type Term } from './term.ts';

export interface BacklogEntry {
  readonly at: Position;
  readonly changes: Changes;
}

export type KeyCopier = Pick<Copies, 'copyKeys'>;

/** An entry's header: its append number (f64), the size of its changes (u32) and its end offset (u32). */
const SIZE_AT = 8;
const END_AT = 12;
const HEAD_BYTES = 16;
/** Chunks start small, since most partitions change little. */
const CHUNK_BYTES = { least: 256, most: 8 * 1024 };
const MAX_SPARE = 3;

/** Entries of one term, in `[start, end)`. */
class Chunk {
  term: Term;
  readonly bytes: Uint8Array;
  readonly words: DataView;
  readonly roomBytes: number;
  start = 0;
  end = 0;
  /** The append number of its last entry. */
  number = 0;
  sizeBytes = 0;

  constructor(term: Term, bytes: Uint8Array) {
    this.term = term;
    this.bytes = bytes;
    this.words = wordsOf(bytes);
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

  /** The offsets of the entries after a position. */
  startsAfter(position: Position): number[] {
    const starts: number[] = [];
    const last = compareTerms(this.term, position.term) > 0 ? -1 : position.number;
    if (comparePositions(this, position) <= 0) return starts;
    for (let at = this.start; at < this.end; at = readU32(this.bytes, at + END_AT)) {
      if (readF64(this.bytes, at) > last) starts.push(at);
    }
    return starts;
  }
}

export class Backlog {
  readonly #copier: KeyCopier;
  #chunks: Chunk[] = [];
  #open: Chunk | undefined;
  readonly #spare: Chunk[] = [];
  #since: Position;
  #term: Term;
  #sizeBytes = 0;

  constructor(copier: KeyCopier, since: Position, entries: readonly BacklogEntry[] = []) {
    this.#copier = copier;
    this.#since = since;
    this.#term = since.term;
    for (const { at, changes } of entries) this.add(at, changes);
  }

  get since(): Position {
    return this.#since;
  }

  /** Nothing has changed after this position. */
  get lastChange(): Position {
    const last = this.#chunks.at(-1);
    const isLater = last !== undefined && comparePositions(last, this.#since) > 0;
    return isLater ? { term: last.term, number: last.number } : this.#since;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** A copy for a child of a split. It includes the other child's keys, which `Copies.valuesOf` skips. */
  copy(): Backlog {
    const copy = new Backlog(this.#copier, this.#since);
    copy.#chunks = this.#chunks.map(({ term, bytes, start, end, number, sizeBytes }) =>
      Object.assign(new Chunk(term, bytes.slice()), { start, end, number, sizeBytes }),
    );
    copy.#sizeBytes = this.#sizeBytes;
    copy.#term = this.#term;
    return copy;
  }

  add({ term, number }: Position, changes: Changes): void {
    this.beginTerm(term);
    this.addRange(number, wordsOf(changes), 0, changes.length);
  }

  /** Sets the term of the following entries. */
  beginTerm(term: Term): void {
    const last = this.#chunks.at(-1);
    const order = last === undefined ? -1 : compareTerms(last.term, term);
    assert(order <= 0, 'I6: the terms in a backlog never fall');
    this.#open = order === 0 ? last : undefined;
    this.#term = term;
  }

  /** Like `add`, for a range of an append's changes in the current term. */
  addRange(number: number, changes: DataView, start: number, end: number): void {
    let chunk = this.#open ?? this.#nextChunk(0);
    assert(chunk.number <= number, 'I6: the append numbers of a term never fall');
    let keysEnd = this.#copier.copyKeys(changes, start, end, chunk, chunk.end + HEAD_BYTES);
    if (keysEnd > chunk.roomBytes) {
      if (chunk.end === 0) this.#chunks.pop();
      chunk = this.#nextChunk(keysEnd - chunk.end);
      keysEnd = this.#copier.copyKeys(changes, start, end, chunk, HEAD_BYTES);
    }
    chunk.words.setFloat64(chunk.end, number, true);
    chunk.words.setUint32(chunk.end + SIZE_AT, end - start, true);
    chunk.words.setUint32(chunk.end + END_AT, keysEnd, true);
    chunk.end = keysEnd;
    chunk.number = number;
    chunk.sizeBytes += end - start;
    this.#sizeBytes += end - start;
  }

  #nextChunk(leastBytes: number): Chunk {
    const roomBytes = Math.min(Math.max(this.#sizeBytes >> 2, CHUNK_BYTES.least), CHUNK_BYTES.most);
    const spare = leastBytes <= CHUNK_BYTES.most ? this.#spare.pop() : undefined;
    this.#open = spare?.reuse(this.#term) ?? new Chunk(this.#term, new Uint8Array(Math.max(leastBytes, roomBytes)));
    this.#chunks.push(this.#open);
    return this.#open;
  }

  /** Whether it has all changes after this position. */
  reaches(position: Position): boolean {
    return comparePositions(this.#since, position) <= 0;
  }

  /** The keys of each later entry, oldest first. The arrays are views, valid until the backlog changes. */
  after(position: Position): Keys[] {
    return this.#chunks.flatMap((chunk) =>
      chunk.startsAfter(position).map((at) => chunk.bytes.subarray(at + HEAD_BYTES, readU32(chunk.bytes, at + END_AT))),
    );
  }

  /** Declares the backlog complete from this position on. */
  begin(since: Position): void {
    this.#since = since;
  }

  /** Replaces the entries after a commit by those of a catch-up, like Raft's log truncation. */
  replaceAfter(commit: Position, at: Position, changes: Changes): void {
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

  /** Allows a quarter of slack, so that trimming happens in batches. */
  isOver(keepBytes: number): boolean {
    return this.#sizeBytes > keepBytes + keepBytes / 4;
  }

  /** Drops the oldest entries down to `keepBytes`, but none after `commit`. */
  trim(commit: Position, keepBytes: number): void {
    for (let first = this.#chunks[0]; first !== undefined && this.#sizeBytes > keepBytes; first = this.#chunks[0]) {
      const { bytes, sizeBytes, start, term } = first;
      // A chunk that is small relative to the backlog is dropped whole, without being read.
      const isWhole = sizeBytes <= keepBytes / 4 && comparePositions(first, commit) <= 0;
      const at = { term, number: isWhole ? first.number : readF64(bytes, start) };
      if (comparePositions(at, commit) > 0) return;
      this.#shrink(first, isWhole ? sizeBytes : readU32(bytes, start + SIZE_AT));
      first.start = isWhole ? first.end : readU32(bytes, start + END_AT);
      this.#since = at;
      if (first.start < first.end) continue;
      this.#chunks.shift();
      if (first === this.#open) this.#open = undefined;
      if (bytes.length === CHUNK_BYTES.most && this.#spare.length < MAX_SPARE) this.#spare.push(first);
    }
  }

  #shrink(chunk: Chunk, bytes: number): void {
    chunk.sizeBytes -= bytes;
    this.#sizeBytes -= bytes;
  }
}
