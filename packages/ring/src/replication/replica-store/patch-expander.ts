/**
 * Prepares log entries for followers that are receiving a full copy, and so may lack the base of a patch.
 *
 * A key's first patch is replaced with the whole record. The followers then have the base of its later patches, because
 * they apply all entries and pieces in order. Replacing every patch would multiply the traffic of a busy collection,
 * and a follower on a slow link might never finish its copy.
 */
import type { EncodedRecordChanges } from '@torc/cluster/replication/changes';
import { ChangeListReader, ChangeListWriter, keyBytesToString } from './change-list.ts';

/** Maximum total size of the remembered keys. A forgotten key only costs one more whole record. */
const MAX_KEY_BYTES = 256 * 1024;

type WriteRecord = (key: Uint8Array, writer: ChangeListWriter) => void;

export class PatchExpander {
  readonly #writeRecord: WriteRecord;
  /** The keys whose records have been sent whole since the newest full copy began. */
  readonly #sentKeys = new Set<string>();
  #keyBytes = 0;

  constructor(writeRecord: WriteRecord) {
    this.#writeRecord = writeRecord;
  }

  reset(): void {
    this.#sentKeys.clear();
    this.#keyBytes = 0;
  }

  /** Call it before the next command runs, because it reads the current records. */
  expand(changes: EncodedRecordChanges): EncodedRecordChanges {
    const writer = new ChangeListWriter(changes.length);
    const reader = new ChangeListReader(changes);
    // A current record includes the command's later patches, so those must be replaced too.
    const expanded = new Set<string>();
    for (let at = 0; reader.next(); at = reader.end) {
      const key = reader.isPatch ? keyBytesToString(changes, reader.keyStart, reader.keyEnd) : undefined;
      if (key === undefined || this.#sentKeys.has(key)) writer.list(changes.subarray(at, reader.end));
      else {
        this.#writeRecord(changes.subarray(reader.keyStart, reader.keyEnd), writer);
        expanded.add(key);
      }
    }
    for (const key of expanded) {
      if (this.#keyBytes + key.length > MAX_KEY_BYTES) this.reset();
      this.#sentKeys.add(key);
      this.#keyBytes += key.length;
    }
    return writer.written;
  }
}
