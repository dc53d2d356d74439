/**
 * Iterates over a data block and verifies every invariant that the writer guarantees. Ordinary readers assume these,
 * because the block has passed its checksum. Keys are reassembled in `keyBytes`.
 */
import { compareBytes, copyBytes, readU32 } from '@torc/base/bytes';
import { KEY_PREFIX_BYTES } from '../key.ts';
import { restartCount, restartArrayOffset } from '../sstable/data-block.ts';
import { DataEntry } from '../sstable/data-entry.ts';
import { MAX_KEY_BYTES } from '../sstable/limits.ts';

export class BlockValidator {
  readonly keyBytes: Uint8Array = new Uint8Array(2 * MAX_KEY_BYTES);
  keyEnd = 0;
  /** The current entry. */
  readonly entry: DataEntry = new DataEntry();
  restarts = 0;

  /**
   * Calls `visit` for each entry in order, stopping if it returns a problem. Returns the first problem found in an
   * entry or in the block, or `undefined`.
   */
  walk(block: Uint8Array, visit: () => string | undefined): string | undefined {
    const entriesEnd = restartArrayOffset(block);
    if (entriesEnd < 0) return 'a data block has no restart points (entries that store their whole key)';
    const restarts = restartCount(block);
    let restart = 0;
    let at = 0;
    this.keyEnd = 0;
    while (at < entriesEnd) {
      const isRestart = restart < restarts && readU32(block, entriesEnd + 4 * restart) === at;
      const problem = this.#read(block, at, entriesEnd, isRestart) ?? visit();
      if (problem !== undefined) return problem;
      if (isRestart) restart += 1;
      else if (at === 0)
        return 'the first entry of a data block is not a restart point (an entry that stores its whole key)';
      at = this.entry.recordEnd;
    }
    if (restart !== restarts) return 'a restart point is not at the start of an entry';
    this.restarts = restarts;
    return undefined;
  }

  #read(block: Uint8Array, at: number, end: number, isRestart: boolean): string | undefined {
    const { entry, keyBytes } = this;
    if (!entry.read(block, at, end)) return 'malformed entry';
    const { shared, suffixStart, suffixEnd } = entry;
    const keyEnd = shared + suffixEnd - suffixStart;
    if (keyEnd > MAX_KEY_BYTES || keyEnd < KEY_PREFIX_BYTES) return `invalid key length ${keyEnd}`;
    if (shared > this.keyEnd || (isRestart && shared !== 0)) return 'an entry has an invalid shared prefix length';
    if (at > 0) {
      // `shared` is the number of leading bytes that this key reuses from the previous key. It must be the full length
      // of their common prefix, because searches compare only the bytes that follow it.
      const common = isRestart ? 0 : shared;
      const order = compareBytes(keyBytes, common, this.keyEnd, block, suffixStart, suffixEnd);
      if (order >= 0) return 'the keys of a data block are not in ascending order';
      if (!isRestart && shared < this.keyEnd && keyBytes[shared] === block[suffixStart]) {
        return 'the shared prefix of an entry is shorter than it should be: its key has more bytes in common with the previous key than the entry records';
      }
    }
    copyBytes(block, suffixStart, suffixEnd, keyBytes, shared);
    this.keyEnd = keyEnd;
    return undefined;
  }
}
