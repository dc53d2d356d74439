/** Shows clients' keys to operators: as printable ASCII of bounded length, and usually only by their prefixes. */
import { printableText } from '@torc/base/bytes';

/** Keys and prefixes are truncated to this length. */
const SHOWN_KEY_BYTES = 40;

const COLON = 0x3a;
const DIGITS = { first: 0x30, last: 0x39 };

export interface KeyBytes {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** `*` stands for the rest of the key. */
export function prefixText(key: KeyBytes): string {
  return truncated(key, prefixEnd(key), '*');
}

export function quoted(key: KeyBytes): string {
  return `'${truncated(key, Math.min(key.end, key.start + SHOWN_KEY_BYTES), '...')}'`;
}

function truncated({ bytes, start, end }: KeyBytes, shownEnd: number, ellipsis: string): string {
  return printableText(bytes, start, shownEnd) + (shownEnd < end ? ellipsis : '');
}

/** A prefix ends after the first colon or, in a key without one, before the first digit. */
export function prefixEnd({ bytes, start, end }: KeyBytes): number {
  const limit = Math.min(end, start + SHOWN_KEY_BYTES);
  let firstDigit = limit;
  for (let at = start; at < limit; at += 1) {
    const byte = bytes[at] as number;
    if (byte === COLON) return at + 1;
    if (at < firstDigit && byte >= DIGITS.first && byte <= DIGITS.last) firstDigit = at;
  }
  return firstDigit;
}
