/**
 * Keys and values, which are bytes, where people or programs want text.
 *
 * On a terminal: as they are when they are text, else in quotes with what is no text as `\xNN`. In JSON: a string when they are UTF-8,
 * else `{"hex": "00ff"}`; so no two values look alike, and what is text can be read.
 */

const CONTROL = /[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u;
const ESCAPES: Readonly<Record<number, string>> = { 9: '\\t', 10: '\\n', 13: '\\r', 34: '\\"', 92: '\\\\' };

/** The text that has exactly these bytes; `undefined`: they are no UTF-8. */
export function textOf(bytes: Uint8Array): string | undefined {
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(bytes);
  } catch (error) {
    if (error instanceof TypeError) return undefined;
    throw error;
  }
}

/** For a terminal: nothing in it can move the cursor or change colours. Lines of a text stay lines. */
export function printable(bytes: Uint8Array): string {
  const text = textOf(bytes);
  return text === undefined || CONTROL.test(text.replaceAll(/[\n\t]/g, '')) ? quoted(bytes) : text;
}

export function quoted(bytes: Uint8Array): string {
  const text = textOf(bytes);
  const parts = text === undefined ? [...bytes].map(byteText) : Array.from(text, characterText);
  return `"${parts.join('')}"`;
}

export type JsonBytes = string | { readonly hex: string };

export function jsonBytes(bytes: Uint8Array): JsonBytes {
  return textOf(bytes) ?? { hex: Buffer.from(bytes).toString('hex') };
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
