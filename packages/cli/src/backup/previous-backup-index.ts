/**
 * Finds the entries of a new snapshot in the index of the previous backup. Both are in the same order, so the index is
 * read once, and memory does not grow with its size.
 *
 * The entries of one collection or hash tag have the same place. Among these the search looks only a limited distance
 * ahead. An entry that it misses is transferred again, which costs space but is never wrong.
 */
import { type EntryDigest, decodeEntryDigests } from '@torc/server/backup/digest-list';
import type { BackupPartReader } from './archive.ts';
import type { BackupPart } from './manifest.ts';

export const ENTRY_NOT_FOUND_INDEX = -1;

const WINDOW = 65_536;

export class PreviousBackupIndex {
  readonly #archive: BackupPartReader;
  readonly #parts: BackupPart[];
  /** The loaded digests. The first belongs to the entry with the number `#first`. */
  #loaded: EntryDigest[] = [];
  #first = 0;
  /** The number of the first entry that has not been found or passed yet. */
  #next = 0;
  /** The numbers of entries from `#next` up to `#mappedEnd`, by content hash. It may also have earlier ones. */
  readonly #numbers = new Map<number, number>();
  #mappedEnd = 0;

  constructor(archive: BackupPartReader, index: readonly BackupPart[]) {
    this.#archive = archive;
    this.#parts = [...index];
  }

  /**
   * Returns each entry's number in the previous backup, or `ENTRY_NOT_FOUND_INDEX`. The numbers ascend, also across
   * calls.
   */
  async find(digests: readonly EntryDigest[]): Promise<number[]> {
    const numbers: number[] = [];
    for (const digest of digests) {
      for (; ; this.#next += 1) {
        if (this.#parts.length > 0 && this.#at(this.#next + WINDOW) === undefined) await this.#load();
        if ((this.#at(this.#next)?.place ?? Infinity) >= digest.place) break;
      }
      const number = isSame(this.#at(this.#next), digest) ? this.#next : this.#search(digest);
      if (number !== ENTRY_NOT_FOUND_INDEX) this.#next = number + 1;
      numbers.push(number);
    }
    return numbers;
  }

  #search(digest: EntryDigest): number {
    if (this.#mappedEnd <= this.#next || this.#numbers.size > 2 * WINDOW) {
      this.#numbers.clear();
      this.#mappedEnd = this.#next;
    }
    for (; this.#mappedEnd < this.#next + WINDOW; this.#mappedEnd += 1) {
      const old = this.#at(this.#mappedEnd);
      if (old?.place !== digest.place) break;
      this.#numbers.set(old.content, this.#mappedEnd);
    }
    const number = this.#numbers.get(digest.content) ?? ENTRY_NOT_FOUND_INDEX;
    return number >= this.#next && isSame(this.#at(number), digest) ? number : ENTRY_NOT_FOUND_INDEX;
  }

  #at(number: number): EntryDigest | undefined {
    return this.#loaded[number - this.#first];
  }

  async #load(): Promise<void> {
    const more = decodeEntryDigests(await this.#archive.read(this.#parts.shift() as BackupPart));
    this.#loaded = this.#loaded.slice(this.#next - this.#first).concat(more);
    this.#first = this.#next;
  }
}

function isSame(old: EntryDigest | undefined, { place, content, version }: EntryDigest): boolean {
  return old?.place === place && old.content === content && old.version === version;
}
