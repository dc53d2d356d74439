/**
 * An undo log for the memtable writes of the current log batch. It is used if the batch is rejected because the disk is
 * full. It lists the entries that the batch inserted or overwrote.
 *
 * Copying every overwritten record would slow a pipelined SET by about 10 %, so copies are made only while disk space
 * is short. At other times, an undo restores the old records from the commit log.
 */
import { ByteWriter } from '@torc/base/byte-writer';
import { enlarged } from '@torc/base/bytes';

const FIRST_STEPS = 1024;

/** A buffer that a large batch has grown beyond this size is released afterwards. */
const KEEP_BYTES = 4 * 1024 * 1024;

/**
 * Each entry of the undo log has four 32-bit words: the kind of change, the address of the memtable entry, and the
 * batch number and length of the overwritten record.
 */
const STEP_WORDS = 4;
const LINKED = 0;
const SAVED = 1;
const IN_LOG = 2;

/** The memtable operations that are needed to roll back the writes of a rejected log batch. */
export interface UndoableMemtable {
  unlink(ref: number): void;
  /**
   * Partly undoes an overwrite of the memtable entry at address `ref`. It resets the log batch number and the record
   * length in the entry's header to the given old values. The caller must restore the record's bytes.
   */
  resize(ref: number, batch: number, recordBytes: number): void;
  restore(ref: number, batch: number, saved: Uint8Array, start: number, end: number): void;
}

export class BatchUndoLog {
  #steps = new Uint32Array(FIRST_STEPS * STEP_WORDS);
  #end = 0;
  /** Copies of the records that the batch has overwritten, concatenated. An undo restores them from here. */
  #saved = new ByteWriter();

  recordInsert(ref: number): void {
    this.#step(LINKED, ref, 0, 0);
  }

  /** Saves a copy of a memtable entry's record before it is overwritten, so that the write can be undone. */
  recordOverwrite(ref: number, batch: number, record: Uint8Array): void {
    this.#saved.raw(record);
    this.#step(SAVED, ref, batch, record.length);
  }

  /**
   * Records that a memtable entry is about to be overwritten. The old record is not copied, because an undo can restore
   * it from the commit log.
   */
  recordLoggedOverwrite(ref: number, batch: number, recordBytes: number): void {
    this.#step(IN_LOG, ref, batch, recordBytes);
  }

  /**
   * Undoes the batch's memtable writes, newest first. Returns the addresses of overwritten entries whose old records
   * were not saved. The caller must restore those from the commit log.
   */
  undo(table: UndoableMemtable): number[] {
    const inLog: number[] = [];
    const saved = this.#saved;
    for (let at = this.#end - STEP_WORDS; at >= 0; at -= STEP_WORDS) {
      const [kind, ref = 0, batch = 0, length = 0] = this.#steps.subarray(at, at + STEP_WORDS);
      if (kind === LINKED) {
        table.unlink(ref);
      } else if (kind === SAVED) {
        table.restore(ref, batch, saved.bytes, saved.end - length, saved.end);
        saved.end -= length;
      } else {
        table.resize(ref, batch, length);
        inLog.push(ref);
      }
    }
    this.clear();
    return inLog;
  }

  clear(): void {
    this.#end = 0;
    this.#saved.end = 0;
    if (this.#saved.bytes.length > KEEP_BYTES) this.#saved = new ByteWriter();
  }

  #step(kind: number, ref: number, batch: number, recordBytes: number): void {
    const at = this.#end;
    if (at === this.#steps.length) this.#steps = enlarged(this.#steps, 2 * at);
    const steps = this.#steps;
    steps[at] = kind;
    steps[at + 1] = ref;
    steps[at + 2] = batch;
    steps[at + 3] = recordBytes;
    this.#end = at + STEP_WORDS;
  }
}
