/** Converts between the UTF-8 bytes of a string and its JSON form. */
import { latin1Bytes } from '@torc/base/bytes';
import { BACKSLASH, QUOTE } from './characters.ts';
import { STEP_BYTES, type Steps } from './steps.ts';

const LETTER_U = 0x75;

/** The characters that a backslash and one more byte stand for. */
const SHORT_ESCAPES = new Map(
  Object.entries({ '"': '"', '\\': '\\', '/': '/', b: '\b', f: '\f', n: '\n', r: '\r', t: '\t' }).map(
    ([letter, character]) => [letter.charCodeAt(0), character.charCodeAt(0)],
  ),
);

/** The canonical escapes of the control characters, the quote and the backslash. No other character is escaped. */
const ESCAPES: readonly (Uint8Array | undefined)[] = Array.from({ length: BACKSLASH + 1 }, (_, code) =>
  code < 0x20 || code === QUOTE || code === BACKSLASH
    ? latin1Bytes(JSON.stringify(String.fromCharCode(code)).slice(1, -1))
    : undefined,
);

/** Returns the code point of the escape whose backslash is at `at`, or -1 if it is invalid or half a surrogate pair. */
export function escapedCodePoint(bytes: Uint8Array, at: number): number {
  if (bytes[at + 1] !== LETTER_U) return SHORT_ESCAPES.get(bytes[at + 1] as number) ?? -1;
  const high = codeUnitAt(bytes, at + 2);
  if (high < 0xd800 || high > 0xdfff) return high;
  const low = bytes[at + 6] === BACKSLASH && bytes[at + 7] === LETTER_U ? codeUnitAt(bytes, at + 8) : -1;
  if (high > 0xdbff || low < 0xdc00 || low > 0xdfff) return -1;
  return 0x10000 + ((high & 0x3ff) << 10) + (low & 0x3ff);
}

/** The length of the valid escape at `at`, which stands for `codePoint`. */
export function escapeBytes(bytes: Uint8Array, at: number, codePoint: number): number {
  if (bytes[at + 1] !== LETTER_U) return 2;
  return codePoint > 0xffff ? 12 : 6;
}

/** Writes a character as canonical text has it, and returns the offset after it. No escape of it is shorter. */
export function writeCharacter(into: Uint8Array, at: number, codePoint: number): number {
  const escape = codePoint <= BACKSLASH ? ESCAPES[codePoint] : undefined;
  if (escape !== undefined) {
    into.set(escape, at);
    return at + escape.length;
  }
  if (codePoint < 0x80) {
    into[at] = codePoint;
    return at + 1;
  }
  const following = codePoint < 0x800 ? 1 : codePoint < 0x10000 ? 2 : 3;
  into[at] = (0xff80 >> following) | (codePoint >> (6 * following));
  for (let i = 1; i <= following; i += 1) into[at + i] = 0x80 | ((codePoint >> (6 * (following - i))) & 0x3f);
  return at + 1 + following;
}

/** The length of the UTF-8 sequence that begins with the non-ASCII byte at `at`, or 0 if it is invalid. */
export function utf8SequenceBytes(bytes: Uint8Array, at: number): number {
  const first = bytes[at] as number;
  if (first < 0xc2 || first > 0xf4) return 0;
  const length = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
  for (let i = 1; i < length; i += 1) if (((bytes[at + i] ?? 0) & 0xc0) !== 0x80) return 0;
  const second = bytes[at + 1] as number;
  const isOverlong = (first === 0xe0 && second < 0xa0) || (first === 0xf0 && second < 0x90);
  const isNoCharacter = (first === 0xed && second > 0x9f) || (first === 0xf4 && second > 0x8f);
  return isOverlong || isNoCharacter ? 0 : length;
}

/** Returns the canonical JSON string for UTF-8 bytes. */
export function* quote(content: Uint8Array): Steps<Uint8Array> {
  let length = 2;
  for (let at = 0; at < content.length; at += 1) {
    length += ESCAPES[content[at] as number]?.length ?? 1;
    if (at % STEP_BYTES === STEP_BYTES - 1) yield;
  }
  const quoted = new Uint8Array(length).fill(QUOTE);
  for (let at = 0, end = 1; at < content.length; at += 1) {
    const byte = content[at] as number;
    if (byte <= BACKSLASH) end = writeCharacter(quoted, end, byte);
    else quoted[end++] = byte;
    if (at % STEP_BYTES === STEP_BYTES - 1) yield;
  }
  return quoted;
}

/** Returns the UTF-8 bytes of a canonical JSON string. The result may be a view of `quoted`. */
export function* unquote(quoted: Uint8Array): Steps<Uint8Array> {
  const escaped = quoted.subarray(1, -1);
  if (escaped.length <= STEP_BYTES && !escaped.includes(BACKSLASH)) return escaped;
  const content = new Uint8Array(escaped.length);
  let end = 0;
  for (let at = 0; at < escaped.length; end += 1) {
    const isEscape = escaped[at] === BACKSLASH;
    // Canonical text escapes only ASCII characters, so each escape stands for one byte.
    const byte = isEscape ? escapedCodePoint(escaped, at) : (escaped[at] as number);
    at += isEscape ? escapeBytes(escaped, at, byte) : 1;
    content[end] = byte;
    if (end % STEP_BYTES === STEP_BYTES - 1) yield;
  }
  return content.subarray(0, end);
}

/** Reads four hex digits. Returns -1 if there are fewer. */
function codeUnitAt(bytes: Uint8Array, start: number): number {
  let unit = 0;
  for (let at = start; at < start + 4; at += 1) {
    const byte = bytes[at] ?? 0;
    const letter = byte | 0x20;
    if (byte >= 0x30 && byte <= 0x39) unit = unit * 16 + byte - 0x30;
    else if (letter >= 0x61 && letter <= 0x66) unit = unit * 16 + letter - 0x57;
    else return -1;
  }
  return unit;
}
