/**
 * Merges several cursors, called sources, into one. If several sources contain a key, only the newest entry is
 * returned.
 *
 * `#order` lists the sources that still have entries. It is sorted by each source's current key, and sources with equal
 * keys are sorted newest first. The first source in `#order` supplies the current entry. `#group` is the number of
 * sources that are positioned at the current key.
 *
 * `next` advances each of those `#group` sources, starting with the last, and moves it to its new place in `#order`.
 * The move takes only one comparison if the source still has the lowest key. `#group` is decremented after each source.
 * So if a source needs a disk read and `next` returns `CURSOR_NEEDS_DISK_READ`, calling `next` again continues with
 * that source.
 *
 * Invariants:
 * 1. `#order` is sorted from index `#group` on. The whole array is sorted unless a call is waiting for a disk read.
 * 2. Each source is at its first entry at or above the current key.
 * 3. Where `#order` is sorted, `#ties[i]` says whether `#order[i]` and `#order[i + 1]` have the same key.
 */
import { compareBytes } from '@torc/base/bytes';
import {
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
  CURSOR_NEEDS_DISK_READ,
} from '../cursor.ts';
import { paddedKeyPrefixAsNumber } from '../key.ts';
import type { KeyBuffer } from './key-buffer.ts';
import { NO_PENDING_CURSOR_CALL, InterruptedCursorCall } from './interrupted-cursor-call.ts';

const NO_BYTES = new Uint8Array(0);

/**
 * One of the cursors being merged. Its current key is cached here, so that comparisons need not call the cursor's
 * getters.
 */
class Source {
  readonly cursor: Cursor;
  /** The position of this source among the merged cursors, where 0 has the newest data. */
  readonly age: number;
  isAtEntry = false;
  keyBytes: Uint8Array = NO_BYTES;
  keyStart = 0;
  keyEnd = 0;

  constructor(cursor: Cursor, age: number) {
    this.cursor = cursor;
    this.age = age;
  }

  /**
   * Caches the cursor's current key. Returns the key's prefix (database number and hash ring position) as one number,
   * for fast comparison.
   */
  readKey(): number {
    const { cursor } = this;
    const { keyBytes, keyStart, keyEnd } = cursor;
    if (this.keyBytes !== keyBytes) this.keyBytes = keyBytes;
    this.keyStart = keyStart;
    this.keyEnd = keyEnd;
    return paddedKeyPrefixAsNumber(keyBytes, keyStart, keyEnd);
  }
}

export class MergeCursor implements Cursor {
  keyBytes: Uint8Array = NO_BYTES;
  keyStart = 0;
  keyEnd = 0;
  recordBytes: Uint8Array = NO_BYTES;
  recordStart = 0;
  recordEnd = 0;
  readonly #sources: Source[] = [];
  /**
   * The indexes of the source cursors (0 is the newest), sorted by each cursor's current key. Only the first `#active`
   * elements are in use.
   */
  readonly #order: number[] = [];
  /**
   * The prefix of each source cursor's current key, as a number, indexed by source (0 is the newest). Comparing these
   * numbers decides nearly every key comparison.
   */
  readonly #prefixes: number[] = [];
  readonly #ties: number[] = [0];
  #active = 0;
  /** Number of sources that are still at the current key. */
  #group = 0;
  /**
   * Number of source cursors that the seek in progress has already positioned. An interrupted seek resumes from here.
   */
  #sought: number;
  #waiting: Cursor | undefined;
  readonly #interrupted = new InterruptedCursorCall();

  /** `sources` must be ordered newest first. */
  constructor(sources: readonly Cursor[]) {
    // Plain arrays, because a listing of a few keys would spend much of its time on creating typed ones.
    for (const cursor of sources) {
      this.#sources.push(new Source(cursor, this.#sources.length));
      this.#order.push(0);
      this.#prefixes.push(Number.NaN);
      this.#ties.push(0);
    }
    this.#sought = sources.length;
  }

  get wants(): BlockRequest | undefined {
    return this.#waiting?.wants;
  }

  provide(block: Uint8Array): void {
    this.#waiting?.provide(block);
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    if (this.#interrupted.beginsSeek(key, start, end)) this.#beginSeek();
    return this.#seekAll(this.#interrupted.target);
  }

  next(): CursorResultCode {
    this.#interrupted.beginsStep();
    return this.#advance();
  }

  #beginSeek(): void {
    this.#active = 0;
    this.#group = 0;
    this.#sought = 0;
  }

  /**
   * Seeks every source cursor to the key, and then sorts the cursors by their current keys. After an interruption for a
   * disk read, it resumes with the cursor that was interrupted.
   */
  #seekAll(key: KeyBuffer): CursorResultCode {
    for (; this.#sought < this.#sources.length; this.#sought += 1) {
      const source = this.#sources[this.#sought] as Source;
      const { cursor } = source;
      const code = cursor.seek(key.bytes, 0, key.end);
      if (code === CURSOR_NEEDS_DISK_READ) return this.#waitFor(cursor);
      source.isAtEntry = code === CURSOR_AT_ENTRY;
    }
    for (const source of this.#sources) {
      if (!source.isAtEntry) continue;
      this.#prefixes[source.age] = source.readKey();
      this.#order[this.#active] = source.age;
      this.#active += 1;
    }
    for (let at = this.#active - 1; at >= 0; at -= 1) this.#sift(at);
    return this.#settle();
  }

  /** Advances the sources that are still at the current key. */
  #advance(): CursorResultCode {
    while (this.#group > 0) {
      const at = this.#group - 1;
      const source = this.#sourceAt(at);
      const code = source.cursor.next();
      if (code === CURSOR_NEEDS_DISK_READ) return this.#waitFor(source.cursor);
      this.#group = at;
      if (code === CURSOR_AT_ENTRY) {
        this.#prefixes[source.age] = source.readKey();
        this.#sift(at);
      } else {
        this.#remove(at);
      }
    }
    return this.#settle();
  }

  #sourceAt(place: number): Source {
    return this.#sources[this.#order[place] as number] as Source;
  }

  #waitFor(cursor: Cursor): CursorResultCode {
    this.#waiting = cursor;
    return CURSOR_NEEDS_DISK_READ;
  }

  /**
   * Performs one step of an insertion sort: moves the source cursor at `#order[at]` to its place among the elements
   * after it, which are already sorted by current key.
   */
  #sift(at: number): void {
    const order = this.#order;
    const ties = this.#ties;
    const prefixes = this.#prefixes;
    const age = order[at] as number;
    const prefix = prefixes[age] as number;
    const last = this.#active - 1;
    let place = at;
    let tieBefore = 0;
    let tieAfter = 0;
    while (place < last) {
      const other = order[place + 1] as number;
      const otherPrefix = prefixes[other] as number;
      if (prefix < otherPrefix) break;
      const difference =
        prefix > otherPrefix ? 1 : compareKeys(this.#sources[age] as Source, this.#sourceAt(place + 1));
      const isTie = difference === 0 ? 1 : 0;
      if (difference < 0 || (isTie === 1 && age < other)) {
        tieAfter = isTie;
        break;
      }
      order[place] = other;
      ties[place] = ties[place + 1] as number;
      tieBefore = isTie;
      place += 1;
    }
    order[place] = age;
    ties[place] = tieAfter;
    if (place > at) ties[place - 1] = tieBefore;
  }

  #remove(at: number): void {
    this.#active -= 1;
    for (let i = at; i < this.#active; i += 1) {
      this.#order[i] = this.#order[i + 1] as number;
      this.#ties[i] = this.#ties[i + 1] as number;
    }
  }

  /**
   * Finishes a `seek` or `next`. Makes the entry with the lowest key the current entry, and counts how many source
   * cursors are at that same key.
   */
  #settle(): CursorResultCode {
    this.#interrupted.call = NO_PENDING_CURSOR_CALL;
    this.#waiting = undefined;
    if (this.#active === 0) return CURSOR_AT_END;
    const front = this.#sourceAt(0);
    this.keyBytes = front.keyBytes;
    this.keyStart = front.keyStart;
    this.keyEnd = front.keyEnd;
    let group = 1;
    while (this.#ties[group - 1] === 1) group += 1;
    this.#group = group;
    const { cursor } = front;
    this.recordBytes = cursor.recordBytes;
    this.recordStart = cursor.recordStart;
    this.recordEnd = cursor.recordEnd;
    return CURSOR_AT_ENTRY;
  }
}

function compareKeys(a: Source, b: Source): number {
  return compareBytes(a.keyBytes, a.keyStart, a.keyEnd, b.keyBytes, b.keyStart, b.keyEnd);
}
