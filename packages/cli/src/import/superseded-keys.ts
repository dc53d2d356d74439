/**
 * Records the keys that occur in a file as expired or empty. The last occurrence of a key wins, so earlier occurrences
 * of these keys must not be imported. The checking pass collects them, and the import pass skips them. Importing and
 * then deleting such a key would be unsafe, because another client may have written it.
 */
import { keyId, type KeyToImport } from './key-sink.ts';

const MAX_BYTES = 16 * 1024 * 1024;
const ENTRY_BYTES = 64;

export class SupersededKeys {
  /** The position of each key's last expired or empty occurrence. */
  readonly #positions = new Map<string, number>();
  #sizeBytes = 0;

  /** Does nothing once the memory limit is reached. Earlier occurrences of that key are then imported. */
  add(key: KeyToImport): void {
    if (this.#sizeBytes > MAX_BYTES) return;
    this.#positions.set(keyId(key), key.position);
    this.#sizeBytes += key.name.length + ENTRY_BYTES;
  }

  has(key: KeyToImport): boolean {
    return this.#positions.size > 0 && key.position < (this.#positions.get(keyId(key)) ?? 0);
  }
}
