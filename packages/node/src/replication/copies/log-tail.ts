/**
 * The changes after each copy's last known commit, as a start finds them: their keys come from the log and the archive
 * (`tail-archive.ts`), their current values from the engine.
 *
 * They stand behind the copy's position, later than they were made: so more of them is sent to those that join, never less.
 */
import { groupBy } from '@torc/base/group-by';
import type { BacklogEntry } from '@torc/cluster/replication/backlog';
import type { Changes, Keys } from '@torc/cluster/replication/changes';
import type { Position } from '@torc/cluster/replication/position';
import { keyList } from './change-list.ts';
import type { TailArchive } from './tail-archive.ts';
import type { TailKey, Tails } from './tail-keys.ts';

export class LogTail {
  readonly #tails: Tails;
  /** By partition. Undefined: some keys are lost. */
  readonly #keys: ReadonlyMap<number, readonly TailKey[]> | undefined;
  readonly #valuesOf: (keys: Keys) => Changes;

  constructor(archive: TailArchive, tails: Tails, valuesOf: (keys: Keys) => Changes) {
    this.#valuesOf = valuesOf;
    this.#tails = tails;
    const keys = Number.isFinite(tails.firstBatch) ? archive.read(tails)?.all() : [];
    this.#keys = keys && groupBy(keys, ({ partition }) => partition);
  }

  /** Undefined: the log does not go back so far, and nobody can say what of this copy is committed. */
  of(partition: number, { term, number }: Position): BacklogEntry[] | undefined {
    if (!this.#tails.has(partition)) return [];
    if (this.#keys === undefined) return undefined;
    const keys = this.#keys.get(partition)?.map(({ key }) => key);
    return keys === undefined ? [] : [{ at: { term, number: number + 1 }, changes: this.#valuesOf(keyList(keys)) }];
  }
}
