/**
 * What a copy of a partition changed lately: enough to say what a follower lacks without comparing everything.
 *
 * 1. It has every change after `since`.
 * 2. It goes back at least to the last commit that the copy knows: what is newer may have to be undone.
 * 3. Changes that came with a join stand at the join's position. That is later than they were made, so more is sent, never less.
 * 4. Changes are copied into chunks. An object for each would keep the collector busy, and a range of a frame would keep
 *    the whole frame. A chunk is used again only if no range of it was handed out.
 */
import { assert } from '@torc/base/assert';
import type { Changes } from './changes.ts';
import { comparePositions, type Position } from './position.ts';
import { compareTerms, type Term } from './term.ts';

export interface BacklogEntry {
  readonly at: Position;
  readonly changes: Changes;
}

/** Before the changes of an entry: the number of its frame as f64, and their length as u32. */
const HEAD_BYTES = 12;

/** Chunks grow with the backlog, since most partitions of most rings change little. */
const CHUNK_BYTES = { least: 256, most: 32 * 1024 };
const MOST_SPARE = 3;

/** Entries of one term, in `[start, end)`. */
class Chunk {
  readonly term: Term;
  readonly bytes: Uint8Array;
  readonly words: DataView;
  start = 0;
  end = 0;
  /** Of its last entry. */
  number = 0;
  /** Of its changes alone. */
  sizeBytes = 0;
  isLent = false;

  constructor(term: Term, bytes: Uint8Array) {
    this.term = term;
    this.bytes = bytes;
    this.words = new DataView(this.bytes.buffer);
  }

  add(number: number, changes: Changes): void {
    this.words.setFloat64(this.end, number, true);
    this.words.setUint32(this.end + 8, changes.length, true);
    this.bytes.set(changes, this.end + HEAD_BYTES);
    this.end += HEAD_BYTES + changes.length;
    this.number = number;
    this.sizeBytes += changes.length;
  }

  *entries(): Generator<BacklogEntry> {
    this.isLent = true;
    for (let from = this.start; from < this.end; ) {
      const at = { term: this.term, number: this.words.getFloat64(from, true) };
      const end = from + HEAD_BYTES + this.words.getUint32(from + 8, true);
      yield { at, changes: this.bytes.subarray(from + HEAD_BYTES, end) };
      from = end;
    }
  }
}

export class Backlog {
  readonly #chunks: Chunk[] = [];
  /** The arrays of chunks that the last `trim` let go of. */
  readonly #spare: Uint8Array[] = [];
  #since: Position;
  #sizeBytes = 0;

  constructor(since: Position, entries: readonly BacklogEntry[]) {
    this.#since = since;
    for (const { at, changes } of entries) this.add(at, changes);
  }

  get since(): Position {
    return this.#since;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  add(at: Position, changes: Changes): void {
    const bytes = HEAD_BYTES + changes.length;
    let last = this.#chunks.at(-1);
    assert(last === undefined || comparePositions(last, at) <= 0, 'a backlog grows at its end');
    if (last === undefined || last.end + bytes > last.bytes.length || compareTerms(last.term, at.term) !== 0) {
      const roomBytes = Math.min(Math.max(this.#sizeBytes, CHUNK_BYTES.least), CHUNK_BYTES.most);
      const spare = bytes <= CHUNK_BYTES.most ? this.#spare.pop() : undefined;
      last = new Chunk(at.term, spare ?? new Uint8Array(Math.max(bytes, roomBytes)));
      this.#chunks.push(last);
    }
    last.add(at.number, changes);
    this.#sizeBytes += changes.length;
  }

  /** Whether it has all changes after this position. */
  reaches(position: Position): boolean {
    return comparePositions(this.#since, position) <= 0;
  }

  /** The newest first. */
  after(position: Position): Changes[] {
    return this.#chunks
      .flatMap((chunk) => (comparePositions(chunk, position) > 0 ? [...chunk.entries()] : []))
      .filter(({ at }) => comparePositions(at, position) > 0)
      .map(({ changes }) => changes)
      .reverse();
  }

  /** It is known now from where on it has every change. */
  begin(since: Position): void {
    this.#since = since;
  }

  /** What came after a commit was replaced by what the leader has. */
  rejoin(commit: Position, at: Position, changes: Changes): void {
    const kept = this.#chunks.findLastIndex((chunk) => comparePositions(chunk, commit) <= 0) + 1;
    const cut = this.#chunks.splice(kept);
    for (const { sizeBytes } of cut) this.#sizeBytes -= sizeBytes;
    for (const entry of cut[0]?.entries() ?? []) {
      if (comparePositions(entry.at, commit) <= 0) this.add(entry.at, entry.changes);
    }
    this.add(at, changes);
  }

  /** Whether there is so much more than `keepBytes` that `trim` pays. */
  isOver(keepBytes: number): boolean {
    return this.#sizeBytes > keepBytes + keepBytes / 4;
  }

  /** Lets go of the oldest changes, down to so many bytes, but keeps all after the last known commit. */
  trim(commit: Position, keepBytes: number): void {
    for (let [first] = this.#chunks; first !== undefined && this.#sizeBytes > keepBytes; [first] = this.#chunks) {
      // A large backlog goes by whole chunks, which need not be read.
      const isWhole = keepBytes > CHUNK_BYTES.most && comparePositions(first, commit) <= 0;
      const at = { term: first.term, number: isWhole ? first.number : first.words.getFloat64(first.start, true) };
      if (comparePositions(at, commit) > 0) return;
      const bytes = isWhole ? first.sizeBytes : first.words.getUint32(first.start + 8, true);
      first.start = isWhole ? first.end : first.start + HEAD_BYTES + bytes;
      first.sizeBytes -= bytes;
      this.#sizeBytes -= bytes;
      this.#since = at;
      if (first.start < first.end) continue;
      this.#chunks.shift();
      const isUsual = !first.isLent && first.bytes.length === CHUNK_BYTES.most;
      if (isUsual && this.#spare.length < MOST_SPARE) this.#spare.push(first.bytes);
    }
  }
}
