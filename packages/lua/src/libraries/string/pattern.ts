/**
 * Compiles a Lua pattern (Lua 5.1 manual, section 5.4.1) to a list of items. A malformed part becomes an `error` item,
 * because Lua reports it only if a match gets that far.
 */
import type { ResourceMeter } from '../../runtime/meter.ts';

/** Has one element for each byte value: 1 if the byte belongs to the set, and otherwise 0. */
export type ByteSet = Uint8Array;

export type PatternItem =
  | { readonly kind: 'one' | '?' | '*' | '+' | '-' | 'frontier'; readonly set: ByteSet }
  | { readonly kind: 'open' | 'close' | 'position' | 'end' }
  | { readonly kind: 'balanced'; readonly open: number; readonly close: number }
  | { readonly kind: 'back-reference'; readonly capture: number }
  | { readonly kind: 'error'; readonly message: string };

const MAX_CACHED_PATTERNS = 64;
const MAX_CACHED_LENGTH = 128;
const REFILL_STEPS = 200 * MAX_CACHED_PATTERNS;
const ITEM_BYTES = 64;
const SET_BYTES = 512;

const ANY_BYTE = setOf(() => true);
const SINGLE_BYTES = Array.from({ length: 256 }, (_, byte) => new Uint8Array(256).fill(1, byte, byte + 1));
/** The classes such as `%a` and their complements such as `%A`, in the C locale. */
const CLASSES: ReadonlyMap<string, ByteSet> = new Map(
  Object.entries({
    a: /[A-Za-z]/,
    c: /[^ -~\x80-\xff]/,
    d: /\d/,
    l: /[a-z]/,
    p: /[!-/:-@[-`{-~]/,
    s: /[ \t-\r]/,
    u: /[A-Z]/,
    w: /[A-Za-z\d]/,
    x: /[A-Fa-f\d]/,
    z: /\0/,
  }).flatMap(([letter, members]) => [
    [letter, setOf((char) => members.test(char))],
    [letter.toUpperCase(), setOf((char) => !members.test(char))],
  ]),
);

/**
 * Keeps recently compiled short patterns. The steps spent do not depend on whether a pattern was cached, except that a
 * run that overflows the cache pays for filling it.
 */
export class PatternCache {
  readonly #patterns = new Map<string, readonly PatternItem[]>();

  get(pattern: string, meter: ResourceMeter): readonly PatternItem[] {
    if (pattern.length > MAX_CACHED_LENGTH) return compilePattern(pattern, meter);
    meter.spend(pattern.length);
    let items = this.#patterns.get(pattern);
    if (items === undefined) {
      items = compilePattern(pattern, undefined);
      if (this.#patterns.size >= MAX_CACHED_PATTERNS) {
        this.#patterns.clear();
        meter.spend(REFILL_STEPS);
      }
      // The key is a copy, because a substring would keep its whole parent string in memory.
      this.#patterns.set(pattern.split('').join(''), items);
    }
    return items;
  }
}

function compilePattern(text: string, meter: ResourceMeter | undefined): PatternItem[] {
  meter?.allocate(text.length * ITEM_BYTES);
  // A pattern ends at its first zero byte, as a C string does.
  const [pattern = ''] = text.split('\0', 1);
  const items: PatternItem[] = [];
  for (let at = 0; at < pattern.length;) {
    meter?.spend(1);
    const [item, end] = readSpecialItem(pattern, at, meter) ?? readRepeatedSet(pattern, at, meter);
    items.push(item);
    at = item.kind === 'error' ? pattern.length : end;
  }
  return items;
}

function readSpecialItem(
  pattern: string,
  at: number,
  meter: ResourceMeter | undefined,
): [PatternItem, end: number] | undefined {
  const [char, next] = [pattern.charAt(at), pattern.charAt(at + 1)];
  if (char === '(') return next === ')' ? [{ kind: 'position' }, at + 2] : [{ kind: 'open' }, at + 1];
  if (char === ')') return [{ kind: 'close' }, at + 1];
  if (char === '$' && next === '') return [{ kind: 'end' }, at + 1];
  if (char !== '%') return undefined;
  if (next === '') return malformed("malformed pattern (ends with '%')");
  if (next >= '0' && next <= '9') return [{ kind: 'back-reference', capture: Number(next) - 1 }, at + 2];
  if (next === 'b') {
    if (at + 4 > pattern.length) return malformed('unbalanced pattern');
    return [{ kind: 'balanced', open: pattern.charCodeAt(at + 2), close: pattern.charCodeAt(at + 3) }, at + 4];
  }
  if (next !== 'f') return undefined;
  if (pattern.charAt(at + 2) !== '[') return malformed("missing '[' after '%f' in pattern");
  const [set, end] = readBracketedSet(pattern, at + 2, meter);
  return set === undefined ? malformed("malformed pattern (missing ']')") : [{ kind: 'frontier', set }, end];
}

function readRepeatedSet(pattern: string, at: number, meter: ResourceMeter | undefined): [PatternItem, end: number] {
  const char = pattern.charAt(at);
  let [set, end] = [char === '.' ? ANY_BYTE : SINGLE_BYTES[pattern.charCodeAt(at)], at + 1];
  if (char === '%') [set, end] = [escapedSet(pattern.charAt(at + 1)), at + 2];
  if (char === '[') [set, end] = readBracketedSet(pattern, at, meter);
  if (set === undefined) return malformed("malformed pattern (missing ']')");
  const kind = pattern.charAt(end);
  return kind === '?' || kind === '*' || kind === '+' || kind === '-'
    ? [{ kind, set }, end + 1]
    : [{ kind: 'one', set }, end];
}

function readBracketedSet(
  pattern: string,
  start: number,
  meter: ResourceMeter | undefined,
): [ByteSet | undefined, end: number] {
  const isComplement = pattern.charAt(start + 1) === '^';
  const first = start + (isComplement ? 2 : 1);
  // The first member may be a `]`.
  let close = first;
  do {
    if (close >= pattern.length) return [undefined, close];
    close += pattern.charAt(close) === '%' ? 2 : 1;
  } while (pattern.charAt(close) !== ']');
  meter?.allocate(SET_BYTES);
  const set = new Uint8Array(256);
  for (let at = first; at < close; at += 1) {
    meter?.spend(10);
    if (pattern.charAt(at) === '%') {
      at += 1;
      const members = escapedSet(pattern.charAt(at));
      for (let byte = 0; byte < 256; byte += 1) if (members[byte] === 1) set[byte] = 1;
    } else if (pattern.charAt(at + 1) === '-' && at + 2 < close) {
      set.fill(1, pattern.charCodeAt(at), pattern.charCodeAt(at + 2) + 1);
      at += 2;
    } else set[pattern.charCodeAt(at)] = 1;
  }
  return [isComplement ? set.map((member) => 1 - member) : set, close + 1];
}

function escapedSet(char: string): ByteSet {
  return CLASSES.get(char) ?? (SINGLE_BYTES[char.charCodeAt(0)] as ByteSet);
}

function malformed(message: string): [PatternItem, end: number] {
  return [{ kind: 'error', message }, 0];
}

function setOf(isMember: (char: string) => boolean): ByteSet {
  return Uint8Array.from({ length: 256 }, (_, byte) => (isMember(String.fromCharCode(byte)) ? 1 : 0));
}
