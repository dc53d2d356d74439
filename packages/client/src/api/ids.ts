/**
 * Operation ids as texts: as they are where that is a word, else as hexadecimal digits behind `0x`. So does every
 * server.
 */
import { printableText } from '@torc/base/bytes';

export function idText(id: Uint8Array): string {
  const text = printableText(id);
  return /^[\w.:-]+$/.test(text) ? text : `0x${Buffer.from(id).toString('hex')}`;
}

/** The bytes of such a text. */
export function idOfText(text: string): Uint8Array {
  const digits = /^0x((?:[\da-f]{2})+)$/.exec(text)?.[1];
  return Uint8Array.from(digits === undefined ? Buffer.from(text, 'latin1') : Buffer.from(digits, 'hex'));
}
