/**
 * Matches a compiled pattern against a string by backtracking. A pattern can take exponential time, so every attempt
 * spends steps, and the recursion counts against the limit on call depth.
 */
import type { Runtime } from '../../runtime/runtime.ts';
import type { Value } from '../../runtime/values.ts';
import type { ByteSet, PatternItem } from './pattern.ts';

export const NO_MATCH = -1;
const MAX_CAPTURES = 32;
/** The `end` of a capture that is still open, and of a position capture. */
const OPEN = -1;
const POSITION = -2;

export class Matcher {
  readonly #runtime: Runtime;
  readonly #subject: string;
  readonly #items: readonly PatternItem[];
  readonly #captures: { readonly start: number; end: number }[] = [];

  constructor(runtime: Runtime, subject: string, items: readonly PatternItem[]) {
    this.#runtime = runtime;
    this.#subject = subject;
    this.#items = items;
  }

  /** Returns the end of the match that begins exactly at `start`, or `NO_MATCH`. */
  matchAt(start: number): number {
    if (this.#captures.length > 0) this.#captures.length = 0;
    return this.#match(start, 0, 0);
  }

  get captureCount(): number {
    return this.#captures.length;
  }

  /** Returns the captures of the last match, which spans `start` to `end`, or the whole match if it has none. */
  captures(start: number, end: number): Value[] {
    const values = [this.capture(0, start, end)];
    for (let index = 1; index < this.#captures.length; index += 1) values.push(this.capture(index, start, end));
    return values;
  }

  capture(index: number, start: number, end: number): string | number {
    const capture = this.#captures[index] ?? (index === 0 ? { start, end } : undefined);
    if (capture === undefined) throw this.#runtime.error('invalid capture index');
    if (capture.end === OPEN) throw this.#runtime.error('unfinished capture');
    if (capture.end === POSITION) return capture.start + 1;
    return this.#runtime.counted(this.#subject.slice(capture.start, capture.end));
  }

  #match(start: number, firstItem: number, depth: number): number {
    this.#runtime.checkStack(2 * depth);
    let at = start;
    for (let index = firstItem; at !== NO_MATCH; index += 1) {
      this.#runtime.spend(1);
      const item = this.#items[index];
      if (item === undefined) return at;
      switch (item.kind) {
        case 'one':
          at = this.#isIn(item.set, at) ? at + 1 : NO_MATCH;
          break;
        case '?':
        case '*':
        case '+':
          return this.#matchLongest(item.kind, item.set, at, index + 1, depth + 1);
        case '-':
          return this.#matchShortest(item.set, at, index + 1, depth + 1);
        case 'open':
        case 'position':
          return this.#openCapture(at, item.kind === 'open' ? OPEN : POSITION, index + 1, depth + 1);
        case 'close':
          return this.#closeCapture(at, index + 1, depth + 1);
        case 'end':
          return at === this.#subject.length ? at : NO_MATCH;
        case 'frontier':
          if (item.set[this.#byteOrZero(at - 1)] === 1 || item.set[this.#byteOrZero(at)] === 0) return NO_MATCH;
          break;
        case 'balanced':
          at = this.#skipBalanced(at, item.open, item.close);
          break;
        case 'back-reference':
          at = this.#skipCopy(at, item.capture);
          break;
        case 'error':
          throw this.#runtime.error(item.message);
      }
    }
    return NO_MATCH;
  }

  #matchLongest(kind: '?' | '*' | '+', set: ByteSet, start: number, nextItem: number, depth: number): number {
    let at = start;
    if (kind === '?') at += this.#isIn(set, at) ? 1 : 0;
    else while (this.#isIn(set, at)) at += 1;
    this.#runtime.spend((at - start) >>> 2);
    for (; at >= (kind === '+' ? start + 1 : start); at -= 1) {
      const end = this.#match(at, nextItem, depth);
      if (end !== NO_MATCH) return end;
    }
    return NO_MATCH;
  }

  #matchShortest(set: ByteSet, start: number, nextItem: number, depth: number): number {
    for (let at = start; ; at += 1) {
      const end = this.#match(at, nextItem, depth);
      if (end !== NO_MATCH || !this.#isIn(set, at)) return end;
    }
  }

  #openCapture(at: number, state: number, nextItem: number, depth: number): number {
    if (this.#captures.length >= MAX_CAPTURES) throw this.#runtime.error('too many captures');
    this.#captures.push({ start: at, end: state });
    const end = this.#match(at, nextItem, depth);
    if (end === NO_MATCH) this.#captures.pop();
    return end;
  }

  #closeCapture(at: number, nextItem: number, depth: number): number {
    const capture = this.#captures.findLast(({ end }) => end === OPEN);
    if (capture === undefined) throw this.#runtime.error('invalid pattern capture');
    capture.end = at;
    const end = this.#match(at, nextItem, depth);
    if (end === NO_MATCH) capture.end = OPEN;
    return end;
  }

  #skipBalanced(start: number, open: number, close: number): number {
    if (this.#subject.charCodeAt(start) !== open) return NO_MATCH;
    let level = 1;
    for (let at = start + 1; at < this.#subject.length; at += 1) {
      this.#runtime.spend(1);
      const byte = this.#subject.charCodeAt(at);
      if (byte === close) level -= 1;
      else if (byte === open) level += 1;
      if (level === 0) return at + 1;
    }
    return NO_MATCH;
  }

  #skipCopy(at: number, index: number): number {
    const capture = this.#captures[index];
    if (capture === undefined || capture.end === OPEN) throw this.#runtime.error('invalid capture index');
    if (capture.end === POSITION) return NO_MATCH;
    const text = this.#subject.slice(capture.start, capture.end);
    this.#runtime.spendOnScan(text);
    return this.#subject.startsWith(text, at) ? at + text.length : NO_MATCH;
  }

  #isIn(set: ByteSet, at: number): boolean {
    return at < this.#subject.length && set[this.#subject.charCodeAt(at)] === 1;
  }

  #byteOrZero(at: number): number {
    return at >= 0 && at < this.#subject.length ? this.#subject.charCodeAt(at) : 0;
  }
}
