/**
 * Commands that a member runs at once on its client's connection, as a lone node does: those of keys that it leads, and
 * reads of its own copy where the level allows old values. This is all that a ring adds to the path of such a command.
 *
 * Such a command has no request id, so it cannot be sent again or become a hint. It therefore begins only while followers
 * answer, and while no earlier command or hint of its partition waits.
 */
import type { Level } from '@torc/base/level';
import type { Leadership } from '@torc/cluster/leadership';
import type { Engine } from '@torc/storage/engine';
import type { LeaderRing } from '../replication/leader-ring.ts';
import type { LocalApi } from '../request.ts';
import type { RunningCommand } from '../store/running-command.ts';
import type { RequestCounts } from './request-counts.ts';

export interface LocalParts {
  readonly engine: Engine;
  readonly running: RunningCommand;
  readonly leaders: Pick<LeaderRing, 'hasCopy' | 'partitions'>;
  /** By partition: commands that wait for a leader. */
  readonly held: ReadonlyMap<number, unknown>;
  readonly counts: RequestCounts;
  /** Changes in this batch leave with this append. */
  onAppend(batch: number, number: number): void;
}

export class LocalCommands implements LocalApi {
  readsCopy = false;
  readonly #parts: LocalParts;
  #leadership: Leadership | undefined;
  #partition = 0;
  /** A majority has to confirm the leader, should the command change nothing. */
  #isStrict = false;
  /** The arguments of the last `onAppend`. */
  #batch = 0;
  #number = 0;

  constructor(parts: LocalParts) {
    this.#parts = parts;
  }

  /** Undefined after a rollback: no command runs until the protocol restarts. */
  use(leadership: Leadership | undefined): void {
    this.#leadership = leadership;
    this.#number = 0;
  }

  begin(db: number, position: number, writes: boolean, level: Level): boolean {
    const { held, leaders, running } = this.#parts;
    const leadership = this.#leadership;
    const partition = leaders.partitions.at(db, position);
    if (leadership === undefined || partition === undefined) return false;
    this.#partition = partition;
    this.#isStrict = level === 'strict';
    this.readsCopy = false;
    if (level !== 'quorum') {
      if (writes ? !this.#isStrict : level !== 'one' && level !== 'local_one' && level !== 1) return false;
      this.readsCopy = !writes && leaders.hasCopy(partition) && !leadership.hints.has(partition);
      if (this.readsCopy) return true;
    }
    if (!leadership.isFollowed(partition) || (held.size > 0 && held.has(partition))) return false;
    if (!leadership.hints.areDelivered(partition, Number.POSITIVE_INFINITY)) return false;
    running.begin(0);
    return true;
  }

  end(askedMs: number): boolean {
    const { counts, engine, running } = this.#parts;
    // A copy in which the read met damage is none any more.
    if (this.readsCopy) return this.#parts.leaders.hasCopy(this.#partition);
    const changes = running.end();
    if (changes === undefined) {
      if (this.#isStrict || running.expired !== undefined) return false;
      if (this.#leadership?.isSure(this.#partition, askedMs) !== true) return false;
      counts.localReads += 1;
      return true;
    }
    // Without an append the reply waits until the protocol begins anew, and is unknown then.
    const number = this.#leadership?.wrote(this.#partition, changes) ?? Number.POSITIVE_INFINITY;
    if (number !== this.#number || engine.openBatch !== this.#batch) {
      this.#number = number;
      this.#batch = engine.openBatch;
      this.#parts.onAppend(this.#batch, number);
    }
    counts.localWrites += 1;
    return true;
  }

  cancel(): void {
    if (!this.readsCopy) this.#parts.running.end();
  }
}
