/**
 * The result of a lookup. Each caller reuses one object, which points at bytes that are valid until the next engine
 * call.
 */
const NO_BYTES = new Uint8Array(0);

/** The `RECORD_FROM_` constants say where a lookup found the record. `RECORD_NOT_FOUND` means that it found none. */
export const RECORD_NOT_FOUND = 0;
export const RECORD_FROM_ACTIVE_MEMTABLE = 1;
export const RECORD_FROM_FROZEN_MEMTABLE = 2;
/**
 * The record was found in the most recently flushed memtable, which is kept as a read cache. The order of the
 * `RECORD_FROM_` constants matters: a value >= `RECORD_FROM_FLUSHED_MEMTABLE` means that the record is also stored in
 * an SSTable.
 */
export const RECORD_FROM_FLUSHED_MEMTABLE = 3;
export const RECORD_FROM_RECORD_CACHE = 4;
export const RECORD_FROM_TABLES = 5;

export class RecordView {
  bytes: Uint8Array = NO_BYTES;
  start = 0;
  /** End offset of the record. `start` and `end` are 0 if there is no record. */
  end = 0;
  from: number = RECORD_NOT_FOUND;
  /**
   * The address of the key's entry in the active memtable, or 0 if it has none there. A write to the key replaces that
   * entry.
   */
  ref = 0;
  /**
   * The number of the log batch that this result depends on. The result must not be sent to a client until that batch
   * is committed. The value is 0 if there is nothing to wait for. It can be nonzero even if the key was not found.
   */
  pendingBatch = 0;
  /** If the key was not found because a flush has hidden its record, the size of that record. */
  hiddenBytes = 0;
  #isHiddenValue = false;

  /** Whether the key was not found because a flush has hidden its value, which `Engine.valueCount` still counts. */
  get hidesValue(): boolean {
    return this.from === RECORD_NOT_FOUND && this.#isHiddenValue;
  }

  /** Makes the key appear absent. A write still needs `ref`, to replace the hidden record. */
  hide(sizeBytes: number, isValue: boolean): void {
    this.bytes = NO_BYTES;
    this.start = 0;
    this.end = 0;
    this.from = RECORD_NOT_FOUND;
    this.hiddenBytes = sizeBytes;
    this.#isHiddenValue = isValue;
  }

  /**
   * Fills in this lookup result without performing a lookup, for a write that does not need to read the old record.
   *
   * `ref` is the address of the key's entry in the active memtable, or 0 if there is none. If it is 0, the result
   * claims that an SSTable holds an old record of `recordBytes` bytes. That makes the write evict the key from the
   * record cache, and count those bytes as garbage.
   */
  assume(ref: number, recordBytes: number): void {
    this.clear();
    this.ref = ref;
    this.from = ref === 0 ? RECORD_FROM_TABLES : RECORD_FROM_ACTIVE_MEMTABLE;
    this.end = recordBytes;
  }

  clear(): void {
    this.bytes = NO_BYTES;
    this.start = 0;
    this.end = 0;
    this.from = RECORD_NOT_FOUND;
    this.ref = 0;
    this.pendingBatch = 0;
    this.hiddenBytes = 0;
    this.#isHiddenValue = false;
  }
}
