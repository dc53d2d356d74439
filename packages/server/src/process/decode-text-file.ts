/**
 * Decodes hand-edited text files: UTF-8 or the UTF-16 that older PowerShell writes, with or without a byte-order mark,
 * and with any line endings.
 */
import { TextDecoder } from 'node:util';

/** Decodes the bytes of a text file, and normalizes its line endings. Invalid bytes become U+FFFD. */
export function decodeTextFile(bytes: Buffer): string {
  const encoding = encodingOf(bytes);
  // With `stream`, an odd last byte of UTF-16 is dropped. The decoder also removes a byte-order mark.
  const text = new TextDecoder(encoding).decode(bytes, { stream: encoding !== 'utf-8' }).replaceAll(/\r\n?/g, '\n');
  return text.endsWith(CTRL_Z) ? text.slice(0, -1) : text;
}

/** The end-of-file marker that some editors append. */
const CTRL_Z = '\u001A';

/**
 * Chooses the encoding by a file's first two bytes. Without a byte-order mark, a zero among them indicates UTF-16,
 * because the files that Torc reads begin with an ASCII character.
 */
export function encodingOf([first, second]: Uint8Array): 'utf-8' | 'utf-16le' | 'utf-16be' {
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return 'utf-16le';
  return (first === 0xfe && second === 0xff) || (first === 0 && second !== 0) ? 'utf-16be' : 'utf-8';
}
