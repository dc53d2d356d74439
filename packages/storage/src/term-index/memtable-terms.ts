/**
 * The lists of the rows that one memtable holds for one database. They exist only once a query has needed them. Writes
 * then queue their entries, and the next query *digests* the queue into small immutable segments.
 *
 * Invariant: the newest version of each row is in a segment, or one of the row's entries is in the queue.
 */
import type { EagerSteps } from '@torc/base/eager';
import type { Memtable } from '../memtable/memtable.ts';
import { INDEX_KEY_RANGES_PER_BUCKET } from '../memtable/ordered-key-index.ts';
import { MAX_COUNTED_TERMS, Postings, TERM_COST, type TermRange, type TermSegment } from './postings.ts';

/** A segment is built in one step, which ends at this many entries, or at this size of its postings. */
const STEP = { entries: 1024, bytes: 1024 * 1024 };

/** A larger row is listed without its terms, because sorting them would block a turn. */
const MAX_ROW_BYTES: number = 64 * 1024;

/** An estimate of the memory that a term takes apart from its characters. */
const TERM_BYTES = 48;

interface Digest {
  readonly refs: readonly number[];
  readonly isFull: boolean;
  readonly sizeBytes: number;
  /** By the prefix of the index. */
  readonly segments: ReadonlyMap<string, TermSegment>;
}

export class MemtableTerms {
  sizeBytes = 0;
  readonly #memtable: Memtable;
  readonly #hasRoom: () => boolean;
  readonly #digests: Digest[] = [];
  #queue: number[] = [];
  /** The entries that have ever been queued, and those of them that have been digested. */
  #queuedCount = 0;
  #digestedCount = 0;
  #queueStart = 0;

  /** While `hasRoom` returns false, rows are listed without their terms. */
  constructor(memtable: Memtable, bucket: number, hasRoom: () => boolean) {
    this.#memtable = memtable;
    this.#hasRoom = hasRoom;
    for (let part = 0; part < INDEX_KEY_RANGES_PER_BUCKET; part += 1) {
      const keys = memtable.orderedKeys.get(bucket, part);
      for (let at = 0; keys !== undefined && at < keys.count; at += 1) this.note(keys.addedAt(at));
    }
  }

  /** Overwrites in place do not fill the memtable, so the lists must be dropped once most of them are obsolete. */
  get isBloated(): boolean {
    return this.#queuedCount > 2 * this.#memtable.count + STEP.entries;
  }

  note(ref: number): void {
    this.#queue.push(ref);
    this.#queuedCount += 1;
  }

  /** Returns segments that list all rows written before the call. `pause` is awaited between the steps. */
  *segmentsOf(indexPrefix: string, pause: () => Promise<void>): EagerSteps<TermSegment[]> {
    for (const target = this.#queuedCount; this.#digestedCount < target;) {
      this.#digestSome();
      if (this.#digestedCount < target) yield pause();
    }
    return this.#digests.flatMap(({ segments }) => segments.get(indexPrefix) ?? []);
  }

  /** Small digests are repeated together with the new entries, so that their number grows only logarithmically. */
  #digestSome(): void {
    const postings = new Postings();
    const refs: number[] = [];
    const maxRowBytes = this.#hasRoom() ? MAX_ROW_BYTES : 0;
    const isFull = (): boolean => refs.length >= STEP.entries || postings.sizeBytes >= STEP.bytes;
    const add = (ref: number): void => {
      refs.push(ref);
      this.#post(postings, this.#memtable.newestOf(ref), maxRowBytes);
    };
    for (; this.#queueStart < this.#queue.length && !isFull(); this.#queueStart += 1, this.#digestedCount += 1)
      add(this.#queue[this.#queueStart] as number);
    if (2 * this.#queueStart >= this.#queue.length)
      [this.#queue, this.#queueStart] = [this.#queue.slice(this.#queueStart), 0];
    for (let last; !isFull() && (last = this.#digests.at(-1)) !== undefined;) {
      if (last.isFull || last.refs.length > refs.length) break;
      this.#digests.pop();
      this.sizeBytes -= last.sizeBytes;
      for (const ref of last.refs) add(ref);
    }
    const segments = new Map<string, MemorySegment>();
    let sizeBytes = 8 * refs.length;
    for (const { indexPrefix, terms, listOf } of postings.sorted()) {
      const segment = new MemorySegment(terms, terms.map(listOf));
      segments.set(indexPrefix, segment);
      sizeBytes += segment.sizeBytes;
    }
    this.#digests.push({ refs, isFull: isFull(), sizeBytes, segments });
    this.sizeBytes += sizeBytes;
  }

  #post(postings: Postings, ref: number, maxRowBytes: number): void {
    if (ref === 0) return;
    const memtable = this.#memtable;
    const [bytes, recordStart] = [memtable.bytesOf(ref), memtable.recordAt(ref)];
    const recordEnd = recordStart + memtable.recordBytes(ref);
    const keyStart = memtable.keyAt(ref);
    const entry = { keyBytes: bytes, keyStart, keyEnd: recordStart, recordBytes: bytes, recordStart, recordEnd };
    postings.add(entry, recordEnd - recordStart <= maxRowBytes);
  }
}

class MemorySegment implements TermSegment {
  readonly sizeBytes: number;
  readonly #terms: readonly string[];
  /** The beginning of each term as a number. A query searches many segments, and their strings are rarely cached. */
  readonly #heads: Float64Array;
  /** The list of term i ends where that of term i + 1 starts. */
  readonly #starts: Uint32Array;
  readonly #addresses: Float64Array;

  constructor(terms: readonly string[], lists: readonly (readonly number[])[]) {
    this.#terms = terms;
    this.#heads = Float64Array.from(terms, headOf);
    this.#starts = new Uint32Array(terms.length + 1);
    this.#addresses = new Float64Array(lists.reduce((sum, { length }) => sum + length, 0));
    let end = 0;
    for (const [at, list] of lists.entries()) {
      for (const address of list) this.#addresses[end++] = address;
      this.#starts[at + 1] = end;
    }
    this.sizeBytes = terms.reduce((sum, { length }) => sum + TERM_BYTES + length, this.#addresses.byteLength);
  }

  // oxlint-disable-next-line require-yield -- a segment in memory is small, and never waits
  *addresses({ from, to, accepts }: TermRange, maxCost: number): EagerSteps<number[] | undefined> {
    const addresses: number[] = [];
    for (let at = this.#firstAtOrAbove(from), cost = 0; (this.#terms[at] ?? to) < to; at += 1) {
      const start = this.#starts[at] as number;
      const end = accepts?.(this.#terms[at] as string) === false ? start : (this.#starts[at + 1] as number);
      cost += TERM_COST + end - start;
      if (cost > maxCost) return undefined;
      for (let next = start; next < end; next += 1) addresses.push(this.#addresses[next] as number);
    }
    return addresses;
  }

  // oxlint-disable-next-line require-yield -- as above
  *count({ from, to, accepts }: TermRange): EagerSteps<number> {
    const first = this.#firstAtOrAbove(from);
    let sum = 0;
    for (let at = first; at < first + MAX_COUNTED_TERMS && (this.#terms[at] ?? to) < to; at += 1) {
      if (accepts?.(this.#terms[at] as string) === false) continue;
      sum += (this.#starts[at + 1] as number) - (this.#starts[at] as number);
    }
    return sum;
  }

  #firstAtOrAbove(term: string): number {
    const head = headOf(term);
    let [low, high] = [0, this.#terms.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      const other = this.#heads[middle] as number;
      if (other < head || (other === head && (this.#terms[middle] as string) < term)) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** A lower term never has a higher head. */
function headOf(term: string): number {
  let head = 0;
  for (let at = 0; at < 6; at += 1) head = 256 * head + (at < term.length ? term.charCodeAt(at) : 0);
  return head;
}
