/** Counts keys, and remembers the names of the first ones. */
import { type JsonTextOrHexBytes, toJsonBytes } from '@torc/server/bytes-text';
import type { KeyName } from '../live-keys.ts';

/** These limits are published in `docs/reference/limits.md`. */
const MAX_NAMES = { count: 100_000, bytes: 16 * 1024 * 1024 };

/** The field names are public. */
export interface ListedKeys {
  readonly count: number;
  /** At most the first 100,000. */
  readonly keys: readonly { readonly db: number; readonly key: JsonTextOrHexBytes }[];
}

export class KeyList {
  count = 0;
  readonly names: KeyName[] = [];
  #sizeBytes = 0;

  add({ db, key }: KeyName): void {
    this.count += 1;
    this.#sizeBytes += key.length;
    if (this.count <= MAX_NAMES.count && this.#sizeBytes <= MAX_NAMES.bytes)
      this.names.push({ db, key: new Uint8Array(key) });
  }

  get listed(): ListedKeys {
    return { count: this.count, keys: this.names.map(({ db, key }) => ({ db, key: toJsonBytes(key) })) };
  }
}
