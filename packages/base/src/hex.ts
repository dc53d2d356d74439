/**
 * Hexadecimal encoding and decoding, for causal contexts and operation ids. On short inputs these loops are faster than
 * `Buffer`.
 */
import { printableText } from './bytes.ts';

const PAIRS = Array.from({ length: 256 }, (_, byte) => byte.toString(16).padStart(2, '0'));

export function encodeHex(bytes: Uint8Array): string {
  let text = '';
  for (let at = 0; at < bytes.length; at += 1) text += PAIRS[bytes[at] as number] as string;
  return text;
}

/** Returns `undefined` unless the text is an even number of hexadecimal digits. */
export function decodeHex(digits: string): Uint8Array | undefined {
  if (digits.length % 2 !== 0) return undefined;
  const bytes = new Uint8Array(digits.length / 2);
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = (digitOf(digits.charCodeAt(2 * at)) << 4) | digitOf(digits.charCodeAt(2 * at + 1));
    if (byte < 0) return undefined;
    bytes[at] = byte;
  }
  return bytes;
}

/** Returns -1 if the character is not a hexadecimal digit. */
function digitOf(code: number): number {
  if (code >= 0x30 && code <= 0x39) return code - 0x30;
  const lower = code | 0x20;
  return lower >= 0x61 && lower <= 0x66 ? lower - 0x57 : -1;
}

/**
 * Formats an operation id for display. It is shown as text if it has only letters, digits and `_.:-`, and does not
 * start with `0x`. Otherwise it is shown in hexadecimal, prefixed with `0x`.
 */
export function operationIdText(id: Uint8Array): string {
  const text = printableText(id);
  return /^[\w.:-]+$/.test(text) && !/^0x/i.test(text) ? text : `0x${encodeHex(id)}`;
}
