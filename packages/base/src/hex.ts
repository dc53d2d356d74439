/**
 * Hexadecimal forms of causal contexts and operation ids. On short inputs the decoding loop is several times faster
 * than `Uint8Array.fromHex`.
 */
import { printableText } from './bytes.ts';

/** Returns `undefined` unless the text is an even number of hexadecimal digits. */
export function decodeHex(digits: string): Uint8Array | undefined {
  if (digits.length % 2 !== 0) return undefined;
  const bytes = new Uint8Array(digits.length / 2);
  for (let at = 0; at < bytes.length; at += 1) {
    const byte = (hexDigit(digits.charCodeAt(2 * at)) << 4) | hexDigit(digits.charCodeAt(2 * at + 1));
    if (byte < 0) return undefined;
    bytes[at] = byte;
  }
  return bytes;
}

/** Returns -1 if the character is not a hexadecimal digit. */
export function hexDigit(code: number): number {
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
  return /^[\w.:-]+$/.test(text) && !/^0x/i.test(text) ? text : `0x${id.toHex()}`;
}
