/**
 * The quiet spans of partitions, from a clean stop to the next start. Without them the replicas of a ring that was
 * stopped as a whole would be compared by Merkle trees before they serve. To lose one costs only that time.
 */
import { DamageError } from '@torc/base/errors';
import type { QuietSpan } from '@torc/cluster/replication/marks';
import type { Partitions } from '../partitions.ts';
import { readQuiet, writeQuiet } from './mark-codec.ts';
import type { MarkRecords } from './mark-records.ts';

export class QuietRecords {
  readonly #records: MarkRecords;
  readonly #partitions: () => Partitions;

  constructor(records: MarkRecords, partitions: () => Partitions) {
    this.#records = records;
    this.#partitions = partitions;
  }

  of(partition: number): QuietSpan | undefined {
    try {
      const value = this.#records.get(this.#records.quietKey(this.#partitions().nameOf(partition)));
      return value && readQuiet(value);
    } catch (error) {
      if (error instanceof DamageError) return undefined;
      throw error;
    }
  }

  /** Into the open batch. */
  note(spans: ReadonlyMap<number, QuietSpan>): void {
    for (const [partition, span] of spans) {
      const key = this.#records.quietKey(this.#partitions().nameOf(partition));
      this.#records.put(key, (writer) => writeQuiet(writer, span));
    }
  }
}
