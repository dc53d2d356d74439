/**
 * Splits text into words and tags, and normalizes them. Rows store the results, so any change here, or in the stemmer's
 * version, needs a new row version.
 */
import { fallbackOn } from '@torc/base/errors';
// @ts-expect-error The package has no type declarations.
import porter2 from 'wink-porter2-stemmer';
import { refuse } from '../errors.ts';
import { MAX_FOLDED_BYTES } from '../limits.ts';

export const DEFAULT_STOP_WORDS: readonly string[] = (
  'a an and are as at be but by for if in into is it no not of on or such that the their then there these they ' +
  'this to was will with'
).split(' ');

/** The stemmer's time grows faster than a word's length. */
const MAX_STEMMED_BYTES = 64;
const MAX_CACHED_STEMS = 20_000;
const BACKSLASH = 0x5c;

const NOT_ASCII = /[\x80-\xff]/;
const ESCAPE = /\\([\t-\r -/:-@[-`{-~])/g;
const IS_WORD_BYTE = Array.from({ length: 256 }, (_, byte) => /[\w\x80-\xff]/.test(String.fromCharCode(byte)));

/** Stemming a word costs far more than the rest of its indexing. */
const stems = new Map<string, string>();

/** Returns the end of the word at `start`, or `start` if none begins there. A backslash protects the next byte. */
export function endOfWord(text: string, start: number): number {
  let at = start;
  while (at < text.length) {
    const byte = text.charCodeAt(at);
    if (IS_WORD_BYTE[byte] === true) at += 1;
    else if (byte === BACKSLASH && at + 1 < text.length) at += 2;
    else break;
  }
  return at;
}

/** Yields the normalized words of a text, including its stop words. */
export function* wordsOf(text: string): Generator<string, void, void> {
  for (let at = 0; at < text.length; at += 1) {
    const end = endOfWord(text, at);
    if (end > at) yield foldCase(unescaped(text.slice(at, end)));
    at = end;
  }
}

/** Yields the tags in a value, without the white space around each. Without a separator, the value is one tag. */
export function* tagsOf(text: string, separator: string | undefined): Generator<string, void, void> {
  if (separator === undefined) return yield text;
  for (let start = 0; start <= text.length;) {
    const found = text.indexOf(separator, start);
    const end = found < 0 ? text.length : found;
    yield trimmed(text.slice(start, end));
    start = end + 1;
  }
}

/** Removes each backslash that precedes punctuation or white space. */
export function unescaped(text: string): string {
  return text.includes('\\') ? text.replaceAll(ESCAPE, '$1') : text;
}

export function isSpace(byte: number): boolean {
  return byte === 0x20 || (byte >= 0x09 && byte <= 0x0d);
}

/** Converts UTF-8 to lower case. In other bytes, only the ASCII letters change. */
export function foldCase(text: string): string {
  if (!NOT_ASCII.test(text)) return text.toLowerCase();
  if (text.length > MAX_FOLDED_BYTES) {
    refuse(`a word, tag or sort value that is not ASCII exceeds ${MAX_FOLDED_BYTES} bytes: use UNF or CASESENSITIVE`);
  }
  const decoded = decodeUtf8(text);
  if (decoded === undefined) return text.replaceAll(/[A-Z]+/g, (letters) => letters.toLowerCase());
  // A sigma has its own form at the end of a word, with which a prefix would not match the longer word.
  const folded = decoded.toLowerCase().replaceAll('ς', 'σ');
  return folded === decoded ? text : encodeUtf8(folded);
}

/** Returns the English stem of a normalized word. */
export function stemOf(word: string): string {
  // The stemmer uses the digit 3 as a marker, and would turn it into a letter.
  if (word.length > MAX_STEMMED_BYTES || word.includes('3')) return word;
  let stem = stems.get(word);
  if (stem === undefined) {
    const decoded = decodeUtf8(word);
    stem = decoded === undefined ? word : encodeUtf8((porter2 as (word: string) => string)(decoded));
    if (stems.size === MAX_CACHED_STEMS) stems.clear();
    stems.set(detached(word), detached(stem));
  }
  return stem;
}

/** Returns the characters of UTF-8 text, or the bytes of any other. */
export function charactersOf(text: string): ArrayLike<string> {
  return NOT_ASCII.test(text) ? Array.from(decodeUtf8(text) ?? text) : text;
}

/** `String.prototype.trim` would also remove the byte 0xa0, which is part of many UTF-8 characters. */
function trimmed(text: string): string {
  let [start, end] = [0, text.length];
  while (start < end && isSpace(text.charCodeAt(start))) start += 1;
  while (start < end && isSpace(text.charCodeAt(end - 1))) end -= 1;
  return text.slice(start, end);
}

/** Copies a string, because a slice keeps the whole text from which it was cut in memory. */
function detached(text: string): string {
  return text.split('').join('');
}

/** Pure packages have no `TextDecoder`, but the URI functions implement UTF-8 too. */
function decodeUtf8(bytes: string): string | undefined {
  const escapes = bytes.replaceAll(/[%\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
  return fallbackOn([URIError], undefined, () => decodeURIComponent(escapes));
}

function encodeUtf8(text: string): string {
  return encodeURI(text).replaceAll(/%(..)/g, (_, hex: string) => String.fromCharCode(Number.parseInt(hex, 16)));
}
