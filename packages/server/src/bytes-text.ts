/**
 * Converts keys and values, which are arbitrary bytes, to text.
 *
 * For people, printable text is shown as is; anything else is quoted, with `\xNN` escapes. In JSON, valid UTF-8 is a
 * string and anything else is `{"hex": "00ff"}`. Text stays readable, and different values stay distinguishable.
 */
import { isUtf8 } from 'node:buffer';

const CONTROL = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;

/** Invisible characters that are part of ordinary text: joiners in emoji and in non-Latin words, and a flag's tags. */
const JOINERS =
  /(?<=[\p{L}\p{M}\p{So}\p{Sk}])(?<!\p{Script=Latin})[\u200c\u200d](?!\p{Script=Latin})(?=[\p{L}\p{So}\p{Sm}])|(?<=\u{1f3f4})[\u{e0061}-\u{e007a}]{4,6}\u{e007f}/gu;
const ESCAPES: Readonly<Record<number, string>> = { 9: '\\t', 10: '\\n', 13: '\\r', 34: '\\"', 92: '\\\\' };

/** Decodes UTF-8 without loss. Returns `undefined` if the bytes are not valid UTF-8. */
export function decodeUtf8(bytes: Uint8Array): string | undefined {
  return isUtf8(bytes) ? Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString() : undefined;
}

/**
 * Escapes control characters, so that a value cannot move the cursor or change colours. Line ends and tabs in otherwise
 * printable text are kept.
 */
export function printableValue(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes);
  return text === undefined || hasControls(text.replaceAll(/\r?\n|\t/g, ' ')) ? quoteBytes(bytes) : text;
}

/** Formats one of several values on a line. It is quoted if it could be mistaken for a separator or a quoted value. */
export function formatBytesQuotedIfNeeded(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes);
  return text === undefined || text === '' || text.startsWith('"') || hasControls(text) ? quoteBytes(bytes) : text;
}

export function quoteBytes(bytes: Uint8Array): string {
  const text = decodeUtf8(bytes);
  const parts = text === undefined ? [...bytes].map(byteText) : Array.from(text, characterText);
  return `"${parts.join('')}"`;
}

/**
 * The inverse of `formatBytesQuotedIfNeeded`, whose quoted results are empty or contain an escape. All other text
 * stands for itself, including its quotes.
 */
export function parseOptionallyQuotedBytes(text: string): Uint8Array {
  if (!/^".*"$/s.test(text) || !(text === '""' || text.includes('\\'))) return Buffer.from(text);
  const parts = text.slice(1, -1).split(/(\\x[\da-fA-F]{2}|\\[tnr"\\])/);
  return Buffer.concat(parts.map((part, at) => (at % 2 === 0 ? Buffer.from(part) : Buffer.of(escapedByte(part)))));
}

function escapedByte(escape: string): number {
  const named = Object.entries(ESCAPES).find(([, text]) => text === escape);
  return named === undefined ? Number.parseInt(escape.slice(2), 16) : Number(named[0]);
}

export type JsonTextOrHexBytes = string | { readonly hex: string };

export function toJsonBytes(bytes: Uint8Array): JsonTextOrHexBytes {
  return decodeUtf8(bytes) ?? { hex: Buffer.from(bytes).toString('hex') };
}

function hasControls(text: string): boolean {
  return CONTROL.test(text) && CONTROL.test(text.replaceAll(JOINERS, ''));
}

function characterText(character: string): string {
  const code = character.codePointAt(0) ?? 0;
  const escaped = ESCAPES[code];
  if (escaped !== undefined) return escaped;
  return CONTROL.test(character) ? [...Buffer.from(character, 'utf8')].map(byteText).join('') : character;
}

function byteText(byte: number): string {
  const isPlain = byte >= 0x20 && byte < 0x7f;
  return ESCAPES[byte] ?? (isPlain ? String.fromCharCode(byte) : `\\x${byte.toString(16).padStart(2, '0')}`);
}
