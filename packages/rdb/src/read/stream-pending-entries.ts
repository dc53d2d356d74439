/**
 * The pending entries of one consumer group. A file lists their delivery times and counts first, and their consumers
 * afterwards, so the reader has to remember them. It keeps 33 bytes for each, up to a limit.
 */
import { enlarged } from '@torc/base/bytes';
import { CodecError } from '@torc/base/errors';
import { compareEntryIds } from '../entry-id.ts';
import type { EntryId, PendingEntry } from '../events.ts';

export const MAX_PENDING_ENTRIES: number = 1024 * 1024;

const MS = 0;
const SEQUENCE = 1;
const DELIVERED_AT = 2;
const DELIVERIES = 3;
const COLUMNS = 4;

export class StreamPendingEntries {
  #rows = new BigUint64Array(16 * COLUMNS);
  #count = 0;
  #isComplete = true;
  /** Has 1 for each row that a consumer has listed. */
  #assigned: Uint8Array | undefined;

  /** Whether every added entry was remembered. */
  get isComplete(): boolean {
    return this.#isComplete;
  }

  /** Entries must be added in ascending order. */
  add({ id, deliveredAtMs, deliveries }: PendingEntry): void {
    if (this.#count > 0 && this.#compare(this.#count - 1, id) >= 0) {
      throw new CodecError('the pending entries of a group are out of order');
    }
    this.#isComplete = this.#count < MAX_PENDING_ENTRIES;
    if (!this.#isComplete) return;
    const at = this.#count * COLUMNS;
    if (at === this.#rows.length) this.#rows = enlarged(this.#rows, 2 * at);
    this.#rows.set([id.ms, id.sequence, BigInt(Math.max(0, deliveredAtMs)), deliveries], at);
    this.#count += 1;
  }

  /**
   * Returns an entry for its one consumer, after all entries have been added. An entry that was not remembered counts
   * as delivered once, long ago.
   */
  assign(id: EntryId): PendingEntry {
    const assigned = (this.#assigned ??= new Uint8Array(this.#count));
    let low = 0;
    for (let high = this.#count; low < high;) {
      const row = (low + high) >>> 1;
      const order = this.#compare(row, id);
      if (order === 0) {
        if (assigned[row] === 1) throw new CodecError('a pending entry is assigned twice');
        assigned[row] = 1;
        return { id, deliveredAtMs: Number(this.#cell(row, DELIVERED_AT)), deliveries: this.#cell(row, DELIVERIES) };
      }
      if (order < 0) low = row + 1;
      else high = row;
    }
    if (this.#isComplete || low < this.#count) throw new CodecError('a consumer has an entry that is not pending');
    return { id, deliveredAtMs: 0, deliveries: 1n };
  }

  #compare(row: number, id: EntryId): number {
    return compareEntryIds({ ms: this.#cell(row, MS), sequence: this.#cell(row, SEQUENCE) }, id);
  }

  #cell(row: number, column: number): bigint {
    return this.#rows[row * COLUMNS + column] as bigint;
  }
}
