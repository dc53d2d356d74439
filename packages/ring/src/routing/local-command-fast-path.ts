/**
 * The fast path for commands on a ring member. It runs a command directly on its client's connection, as on a
 * standalone node, and bypasses request routing. It applies if this member leads the partition of the command's keys,
 * or if a read's consistency level allows stale values from the local replica.
 *
 * Routing gives a command the request id that is needed to retry it or to store it as a hinted write. A command on the
 * fast path has no such id, so neither is possible. The fast path is therefore used only while the partition's
 * followers are responding, and no earlier command or hint is waiting for that partition.
 */
import { type Level, levelAtLeader } from '@torc/base/consistency-level';
import { slotOf } from '@torc/base/position';
import type { Leadership } from '@torc/cluster/leadership';
import type { Engine } from '@torc/storage/engine';
import type { RunningCommand } from '@torc/node/store/running-command';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { LocalCommandFastPathApi } from '../request.ts';
import type { ExpiredKeyDeleter } from './expired-key-deleter.ts';
import type { PartitionRoutingTable } from './partition-routing-table.ts';
import type { RequestCounts } from './request-counts.ts';

export interface LocalCommandFastPathDeps {
  readonly engine: Engine;
  readonly running: RunningCommand;
  readonly leaders: Pick<ReplicationHost, 'hasCompleteReplica' | 'partitions' | 'store'>;
  readonly routes: Pick<PartitionRoutingTable, 'demandOf'>;
  /** The commands that are waiting for a leader, by partition. */
  readonly held: ReadonlyMap<number, unknown>;
  readonly counts: RequestCounts;
  readonly expiredDeletes: Pick<ExpiredKeyDeleter, 'deleteSome'>;
  /**
   * Reports that the writes in commit log batch `batch` will be sent to the followers in the replication message whose
   * sequence number is `number`.
   */
  onAppend(batch: number, number: number): void;
}

export class LocalCommandFastPath implements LocalCommandFastPathApi {
  readsLocalReplica = false;
  readonly #deps: LocalCommandFastPathDeps;
  #leadership: Leadership | undefined;
  #partition = 0;
  /**
   * Whether the current command's consistency level requires a majority to confirm that this node is still the leader
   * before a read is answered.
   */
  #isStrict = false;
  /**
   * `#batch` and `#number` are the arguments of the last call of `onAppend`: a commit log batch number and the sequence
   * number of a replication message. They are kept so that an identical call can be skipped.
   */
  #batch = 0;
  #number = 0;

  constructor(deps: LocalCommandFastPathDeps) {
    this.#deps = deps;
  }

  /**
   * Sets the replication protocol instance. Pass `undefined` while replication is stopped, after a full disk has caused
   * a commit log batch to be rolled back. No command runs through this class during that time.
   */
  use(leadership: Leadership | undefined): void {
    this.#leadership = leadership;
    this.#number = 0;
  }

  begin(db: number, position: number, writes: boolean, level: Level): boolean {
    const { held, leaders, running } = this.#deps;
    const leadership = this.#leadership;
    const partition = leaders.partitions.openAt(db, position);
    if (leadership === undefined || partition === undefined) return false;
    this.#partition = partition;
    this.#isStrict = level === 'strict';
    this.readsLocalReplica = false;
    if (levelAtLeader(level) !== 'quorum' && !this.#isMetByMajority(level)) {
      if (writes ? !this.#isStrict : level !== 'one' && level !== 'local_one' && level !== 1) return false;
      this.readsLocalReplica =
        !writes && leaders.hasCompleteReplica(partition) && !this.#mayMissHint(leadership, position);
      if (this.readsLocalReplica) return true;
    }
    if (!leadership.hasRecentQuorum(partition) || (held.size > 0 && held.has(partition))) return false;
    if (leadership.hints.blocksCommand(partition, Number.POSITIVE_INFINITY)) return false;
    running.begin(0);
    return true;
  }

  /** With all replicas in one data centre, `local_quorum` asks for no more than `quorum` does at the leader. */
  #isMetByMajority(level: Level): boolean {
    const demand = level === 'local_quorum' ? this.#deps.routes.demandOf(this.#partition, level) : undefined;
    return demand !== undefined && 'leaderless' in demand && demand.leaderless === undefined;
  }

  #mayMissHint(leadership: Leadership, position: number): boolean {
    if (!this.#deps.leaders.store.hinted.hasSlot(slotOf(position))) return false;
    return !leadership.canRun(this.#partition) || !leadership.hints.areInLog(this.#partition);
  }

  end(askedMs: number): boolean {
    const { counts, engine, running } = this.#deps;
    // For a read that was served from the local replica, check again that the replica is complete. If the read hit a
    // damaged block, the replica has been marked incomplete in the meantime.
    if (this.readsLocalReplica) return this.#deps.leaders.hasCompleteReplica(this.#partition);
    const changes = running.end();
    if (changes === undefined) {
      if (this.#isStrict || running.expired !== undefined) return false;
      if (this.#leadership?.canReadUnderLease(this.#partition, askedMs) !== true) return false;
      counts.localReads += 1;
      return true;
    }
    // Pass the write to replication, which returns the sequence number of the message that will carry it. Replication
    // is stopped (`#leadership` is undefined) after a full disk has caused a log batch to be rolled back. Use Infinity
    // in that case: that number never commits, so the reply is withheld. The client gets an UNKNOWN error when
    // replication restarts.
    const number = this.#leadership?.wrote(this.#partition, changes) ?? Number.POSITIVE_INFINITY;
    if (number !== this.#number || engine.openBatch !== this.#batch) {
      this.#number = number;
      this.#batch = engine.openBatch;
      this.#deps.onAppend(this.#batch, number);
    }
    // The deletions join the command's log batch, for which its reply waits.
    if (running.expired !== undefined) this.#deps.expiredDeletes.deleteSome(this.#partition, running.expired);
    counts.localWrites += 1;
    return true;
  }

  cancel(): void {
    if (!this.readsLocalReplica) this.#deps.running.end();
  }
}
