/**
 * Decodes hand-edited text files: UTF-8 or the UTF-16 that older PowerShell writes, with or without a byte-order mark,
 * and with any line endings.
 */

/** Decodes the bytes of a text file, and normalizes its line endings. Invalid bytes become U+FFFD. */
export function decodeTextFile(bytes: Buffer): string {
  const text = decoded(bytes)
    .replace(/^\uFEFF/, '')
    .replaceAll(/\r\n?/g, '\n');
  return text.endsWith(CTRL_Z) ? text.slice(0, -1) : text;
}

/** The end-of-file marker that some editors append. */
const CTRL_Z = '\u001A';

/**
 * Decodes UTF-8 or UTF-16. Without a byte-order mark, a zero among the first two bytes indicates UTF-16, because the
 * files that Torc reads begin with an ASCII character.
 */
function decoded(bytes: Buffer): string {
  const [first, second] = bytes;
  if ((first === 0xff && second === 0xfe) || (first !== 0 && second === 0)) return utf16(bytes);
  if ((first === 0xfe && second === 0xff) || (first === 0 && second !== 0))
    return utf16(Buffer.from(whole(bytes)).swap16());
  return bytes.toString('utf8');
}

function utf16(bytes: Buffer): string {
  return whole(bytes).toString('utf16le');
}

/** Drops an odd trailing byte. */
function whole(bytes: Buffer): Buffer {
  return bytes.subarray(0, bytes.length - (bytes.length % 2));
}
