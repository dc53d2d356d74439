/** Describes a call that sharding would affect (`multi-slot-use.ts`) by its command and keys, but never its values. */
import { hash32 } from '@torc/base/hash';
import { type KeyBytes, prefixEnd, prefixText, quoted } from '@torc/node/usage/key-prefix';
import type { MultiSlotUse } from '@torc/node/usage/usage-tally';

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
    return [...new Set(this.#keys.map(prefixText))].sort();
  }

  example(): string {
    const keys = this.#keys.map(quoted).join(' and ');
    return keys === '' ? this.command : `${this.command} with ${this.#keys.length > 1 ? 'keys' : 'key'} ${keys}`;
  }
}
