/** Describes a call that sharding would affect (`multi-slot-use.ts`) by its command and keys, but never its values. */
import { printableText } from '@torc/base/bytes';
import { hash32 } from '@torc/base/hash';
import type { MultiSlotUse } from '@torc/node/databases/usage-tally';

/** Keys and prefixes are truncated to this length. */
const SHOWN_KEY_BYTES = 40;

const COLON = 0x3a;
const DIGITS = { first: 0x30, last: 0x39 };

export interface KeyBytes {
  readonly bytes: Uint8Array;
  readonly start: number;
  readonly end: number;
}

/** Valid only during the call, because the keys point into its arguments. */
export class UseDescription implements MultiSlotUse {
  readonly command: string;
  readonly prefixHash: number = 0;
  readonly #keys: readonly KeyBytes[];

  /** `keys` has at most two keys, in any order. */
  constructor(command: string, keys: readonly KeyBytes[] = []) {
    this.command = command;
    this.#keys = keys;
    for (const key of keys) this.prefixHash = (this.prefixHash + hash32(key.bytes, key.start, prefixEnd(key), 0)) | 0;
  }

  keyPrefixes(): string[] {
    return [...new Set(this.#keys.map((key) => truncated(key, prefixEnd(key), '*')))].sort();
  }

  example(): string {
    const keys = this.#keys.map(quoted).join(' and ');
    return keys === '' ? this.command : `${this.command} with ${this.#keys.length > 1 ? 'keys' : 'key'} ${keys}`;
  }
}

export function quoted(key: KeyBytes): string {
  return `'${truncated(key, Math.min(key.end, key.start + SHOWN_KEY_BYTES), '...')}'`;
}

function truncated({ bytes, start, end }: KeyBytes, shownEnd: number, ellipsis: string): string {
  return printableText(bytes, start, shownEnd) + (shownEnd < end ? ellipsis : '');
}

/** A prefix ends after the first colon or, in a key without one, before the first digit. */
function prefixEnd({ bytes, start, end }: KeyBytes): number {
  const limit = Math.min(end, start + SHOWN_KEY_BYTES);
  let firstDigit = limit;
  for (let at = start; at < limit; at += 1) {
    const byte = bytes[at] as number;
    if (byte === COLON) return at + 1;
    if (at < firstDigit && byte >= DIGITS.first && byte <= DIGITS.last) firstDigit = at;
  }
  return firstDigit;
}
