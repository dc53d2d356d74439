/**
 * Restricts another cursor to a key range minus a list of excluded ranges (`holes`). The remaining visible ranges are
 * called windows. The cursor seeks from one window to the next instead of stepping through the entries in between.
 */
import { compareBytes } from '@torc/base/bytes';
import {
  CURSOR_AT_END,
  CURSOR_AT_ENTRY,
  CURSOR_NEEDS_DISK_READ,
  type BlockRequest,
  type Cursor,
  type CursorResultCode,
} from '../cursor.ts';
import type { KeyRange } from '../key.ts';
import { subtractRanges } from '../version/key-ranges.ts';
import type { KeyBuffer } from './key-buffer.ts';
import { NO_PENDING_CURSOR_CALL, InterruptedCursorCall } from './interrupted-cursor-call.ts';

export class BoundedCursor implements Cursor {
  readonly #inner: Cursor;
  readonly #windows: readonly KeyRange[];
  /** Index of the current window (visible key range). It is out of bounds when the cursor is at its end. */
  #at = 0;
  #isAtEnd = true;
  /**
   * True while the wrapped cursor is seeking past a gap between two visible key ranges. The target of that seek is the
   * start of the visible range with index `#at`.
   */
  #jumps = false;
  readonly #interrupted = new InterruptedCursorCall();

  /**
   * The cursor shows the keys of `inner` that are in `range` but in none of the ranges in `holes`. `holes` must be
   * sorted and disjoint. They may be adjacent, and may extend beyond `range`.
   */
  constructor(inner: Cursor, range: KeyRange, holes: readonly KeyRange[]) {
    this.#inner = inner;
    this.#windows = subtractRanges(holes, range);
  }

  get keyBytes(): Uint8Array {
    return this.#inner.keyBytes;
  }

  get keyStart(): number {
    return this.#inner.keyStart;
  }

  get keyEnd(): number {
    return this.#inner.keyEnd;
  }

  /** Must stay a getter: in a compaction, accessing a record can load a large block from disk. */
  get recordBytes(): Uint8Array {
    return this.#inner.recordBytes;
  }

  get recordStart(): number {
    return this.#inner.recordStart;
  }

  get recordEnd(): number {
    return this.#inner.recordEnd;
  }

  get wants(): BlockRequest | undefined {
    return this.#inner.wants;
  }

  provide(block: Uint8Array): void {
    this.#inner.provide(block);
  }

  seek(key: Uint8Array, start: number, end: number): CursorResultCode {
    const { target } = this.#interrupted;
    if (this.#interrupted.beginsSeek(key, start, end)) this.#beginSeek(target);
    if (this.#window() === undefined) return this.#finish(CURSOR_AT_END);
    return this.#forward(this.#jumps ? this.#toFirst() : this.#inner.seek(target.bytes, 0, target.end));
  }

  next(): CursorResultCode {
    if (this.#interrupted.beginsStep()) this.#jumps = false;
    if (this.#isAtEnd) return this.#finish(CURSOR_AT_END);
    return this.#forward(this.#jumps ? this.#toFirst() : this.#inner.next());
  }

  #beginSeek(key: KeyBuffer): void {
    this.#at = 0;
    while (isOver(this.#window(), key.bytes, 0, key.end)) this.#at += 1;
    const window = this.#window();
    this.#jumps = window !== undefined && compareKey(key.bytes, 0, key.end, window.from) < 0;
  }

  /**
   * Skips forward until the wrapped cursor is at an entry inside a visible key range. `answer` is the result of the
   * wrapped cursor's last move.
   */
  #forward(answer: CursorResultCode): CursorResultCode {
    let code = answer;
    while (code === CURSOR_AT_ENTRY) {
      const { keyBytes, keyStart, keyEnd } = this.#inner;
      if (!isOver(this.#window(), keyBytes, keyStart, keyEnd)) break;
      do this.#at += 1;
      while (isOver(this.#window(), keyBytes, keyStart, keyEnd));
      const window = this.#window();
      if (window === undefined) return this.#finish(CURSOR_AT_END);
      if (compareKey(keyBytes, keyStart, keyEnd, window.from) >= 0) break;
      this.#jumps = true;
      code = this.#toFirst();
    }
    return this.#finish(code);
  }

  #finish(code: CursorResultCode): CursorResultCode {
    if (code === CURSOR_NEEDS_DISK_READ) return code;
    this.#interrupted.call = NO_PENDING_CURSOR_CALL;
    this.#isAtEnd = code === CURSOR_AT_END;
    return code;
  }

  #window(): KeyRange | undefined {
    return this.#windows[this.#at];
  }

  #toFirst(): CursorResultCode {
    const { from } = this.#window() as KeyRange;
    return this.#inner.seek(from, 0, from.length);
  }
}

function isOver(window: KeyRange | undefined, bytes: Uint8Array, start: number, end: number): boolean {
  return window?.to !== undefined && compareKey(bytes, start, end, window.to) >= 0;
}

function compareKey(bytes: Uint8Array, start: number, end: number, other: Uint8Array): number {
  return compareBytes(bytes, start, end, other, 0, other.length);
}
