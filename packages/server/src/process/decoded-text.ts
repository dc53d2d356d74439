/**
 * The text of a file that people write, whatever saved it: with or without a byte-order mark, in UTF-8 or in the UTF-16 that
 * older PowerShell writes, with the line ends of any system.
 */

/** Bytes that are none of that encoding become U+FFFD. */
export function decodedText(bytes: Buffer): string {
  const text = decoded(bytes)
    .replace(/^\uFEFF/, '')
    .replaceAll(/\r\n?/g, '\n');
  return text.endsWith(CTRL_Z) ? text.slice(0, -1) : text;
}

/** How some editors end a file. */
const CTRL_Z = '\u001A';

/** Such files begin with ASCII: a zero beside it is half of a UTF-16 one. */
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

/** Without half a character at the end. */
function whole(bytes: Buffer): Buffer {
  return bytes.subarray(0, bytes.length - (bytes.length % 2));
}
