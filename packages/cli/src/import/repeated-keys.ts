/**
 * Finds the keys that occur more than once in an import's files. The last occurrence wins, even if it is expired or
 * empty (*absent*). The checking pass records them, and later passes skip the earlier occurrences. Importing and then
 * deleting such a key would be unsafe, because another client may have written it.
 *
 * A Bloom filter selects the keys that may have occurred before, so files without common keys need little memory.
 */
import { hash32 } from '@torc/base/hash';
import { keyId, type KeyToImport } from './key-sink.ts';

const MIB = 1024 * 1024;
const FILTER_BITS = 8 * 16 * MIB;
const FILTER_PROBES = 3;
const ENTRY_BYTES = 128;
/** Absent keys have precedence, because a present one overwrites its earlier occurrences even if it is not recorded. */
const MAX_BYTES = { present: 32 * MIB, absent: 128 * MIB };

interface Occurrence extends Pick<KeyToImport, 'db' | 'sourceDb' | 'position'> {
  readonly isAbsent: boolean;
}

export class RepeatedKeys {
  /** Whether an absent key was not recorded for lack of memory. */
  hasOverflowed = false;
  readonly #mayRepeat: () => boolean;
  /** The last occurrence of each key, by `keyId`. */
  readonly #last = new Map<string, Occurrence>();
  #filter: Uint8Array | undefined;
  #sizeBytes = 0;
  #isSealed = false;

  /** `mayRepeat` is a function, because the format of a file is known only once it is being read. */
  constructor(mayRepeat: () => boolean) {
    this.#mayRepeat = mayRepeat;
  }

  /** Call once at the end of each occurrence. */
  record(key: KeyToImport, state: 'present' | 'absent'): void {
    if (this.#isSealed || !this.#mayRepeat() || !this.#addToFilter(key)) return;
    const [id, isAbsent] = [keyId(key), state === 'absent'];
    if (!this.#last.has(id)) {
      if (this.#sizeBytes > MAX_BYTES[state]) {
        this.hasOverflowed ||= isAbsent;
        return;
      }
      this.#sizeBytes += key.name.length + ENTRY_BYTES;
    }
    this.#last.set(id, { db: key.db, sourceDb: key.sourceDb, position: key.position, isAbsent });
  }

  /** Ends the recording, after a pass over the whole source. */
  seal(): void {
    this.#isSealed = true;
    this.#filter = undefined;
  }

  isSuperseded(key: KeyToImport): boolean {
    return this.#isSealed && this.#last.size > 0 && key.position < (this.#last.get(keyId(key))?.position ?? 0);
  }

  /** Yields the keys whose last occurrence is absent, and which may have an earlier one. */
  *absentKeys(): Generator<Pick<KeyToImport, 'db' | 'sourceDb' | 'name'>> {
    for (const [id, { db, sourceDb, isAbsent }] of this.#last) {
      if (isAbsent) yield { db, sourceDb, name: Buffer.from(id.slice(id.indexOf(' ') + 1), 'latin1') };
    }
  }

  /** Returns whether the key may have been added before. */
  #addToFilter({ db, name }: KeyToImport): boolean {
    const filter = (this.#filter ??= new Uint8Array(FILTER_BITS / 8));
    let wasAdded = true;
    for (let probe = 0; probe < FILTER_PROBES; probe += 1) {
      const bit = (hash32(name, 0, name.length, db * FILTER_PROBES + probe) >>> 0) % FILTER_BITS;
      const [byte, mask] = [filter[bit >>> 3] as number, 1 << (bit & 7)];
      wasAdded &&= (byte & mask) !== 0;
      filter[bit >>> 3] = byte | mask;
    }
    return wasAdded;
  }
}
