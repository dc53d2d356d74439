/**
 * Redis glob patterns over bytes: `*`, `?`, `[a-z]`, `[^a-z]`, and backslash escapes.
 *
 * If the pattern after a `*` fails at every remaining offset, backtracking into an earlier star cannot help, so the
 * whole match fails at once. This bounds the cost at pattern length times text length. Each star uses a stack frame,
 * so, as in Redis, a match fails beyond a depth of 1,000 stars.
 */
const STAR = 0x2a;
const ANY = 0x3f;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const NOT = 0x5e;
const ESCAPE = 0x5c;
const DASH = 0x2d;

const NO_MATCH = 0;
const MATCH = 1;
const MAX_DEPTH = 1000;

/** A match result that means failure of the whole pattern: backtracking to an earlier `*` cannot help. */
const FINAL_NO_MATCH = 2;

export class Glob {
  readonly #pattern: Uint8Array;
  /** Pattern offset just after the character class that `#inClass` last parsed. */
  #classEnd = 0;

  constructor(pattern: Uint8Array) {
    this.#pattern = pattern;
  }

  /** Whether the pattern matches every text. */
  get isAll(): boolean {
    return this.#pattern.length === 1 && this.#pattern[0] === STAR;
  }

  /** The bytes with which every matching text begins. */
  literalPrefix(): Uint8Array {
    const pattern = this.#pattern;
    const prefix = new Uint8Array(pattern.length);
    let length = 0;
    for (let p = 0; p < pattern.length; p += 1) {
      if (pattern[p] === STAR || pattern[p] === ANY || pattern[p] === OPEN) break;
      if (pattern[p] === ESCAPE && p + 1 < pattern.length) p += 1;
      prefix[length] = pattern[p] as number;
      length += 1;
    }
    return prefix.subarray(0, length);
  }

  matches(text: Uint8Array, start: number, end: number): boolean {
    return this.#match(0, text, start, end, 0) === MATCH;
  }

  /**
   * Whether every text that begins with this one matches. It answers false for a pattern that does not end with a star.
   */
  matchesAllFrom(text: Uint8Array, start: number, end: number): boolean {
    const pattern = this.#pattern;
    let endsWithStar = false;
    for (let p = 0; p < pattern.length; p += 1) {
      endsWithStar = pattern[p] === STAR;
      if (pattern[p] === ESCAPE) p += 1;
      else if (pattern[p] === OPEN) p = this.#endOfClass(p + 1) - 1;
    }
    return this.isAll || (endsWithStar && this.matches(text, start, end));
  }

  #endOfClass(from: number): number {
    this.#inClass(from, 0);
    return this.#classEnd;
  }

  #match(from: number, text: Uint8Array, start: number, end: number, depth: number): number {
    if (depth > MAX_DEPTH) return FINAL_NO_MATCH;
    const pattern = this.#pattern;
    let p = from;
    let at = start;
    while (p < pattern.length && at < end) {
      const byte = pattern[p] as number;
      if (byte === STAR) return this.#star(p, text, at, end, depth);
      const found = text[at] as number;
      if (byte === OPEN) {
        if (!this.#inClass(p + 1, found)) return NO_MATCH;
        p = this.#classEnd;
      } else if (byte === ANY) {
        p += 1;
      } else {
        if (byte === ESCAPE && p + 1 < pattern.length) p += 1;
        if (pattern[p] !== found) return NO_MATCH;
        p += 1;
      }
      at += 1;
    }
    while (at === end && p < pattern.length && pattern[p] === STAR) p += 1;
    return p === pattern.length && at === end ? MATCH : NO_MATCH;
  }

  #star(star: number, text: Uint8Array, start: number, end: number, depth: number): number {
    const pattern = this.#pattern;
    let p = star;
    while (p + 1 < pattern.length && pattern[p + 1] === STAR) p += 1;
    if (p + 1 === pattern.length) return MATCH;
    for (let at = start; at < end; at += 1) {
      const result = this.#match(p + 1, text, at, end, depth + 1);
      if (result !== NO_MATCH) return result;
    }
    return FINAL_NO_MATCH;
  }

  /**
   * Whether the character class at `from` contains the byte `found`. Sets `#classEnd`. An unterminated class extends to
   * the end of the pattern.
   */
  #inClass(from: number, found: number): boolean {
    const pattern = this.#pattern;
    let p = from;
    const isNot = pattern[p] === NOT;
    if (isNot) p += 1;
    let isIn = false;
    for (;;) {
      if (pattern[p] === ESCAPE && p + 1 < pattern.length) {
        p += 1;
        if (pattern[p] === found) isIn = true;
      } else if (pattern[p] === CLOSE) {
        break;
      } else if (p >= pattern.length) {
        p -= 1;
        break;
      } else if (p + 2 < pattern.length && pattern[p + 1] === DASH) {
        const low = Math.min(pattern[p] as number, pattern[p + 2] as number);
        const high = Math.max(pattern[p] as number, pattern[p + 2] as number);
        p += 2;
        if (found >= low && found <= high) isIn = true;
      } else if (pattern[p] === found) {
        isIn = true;
      }
      p += 1;
    }
    this.#classEnd = p + 1;
    return isIn !== isNot;
  }
}
