/**
 * Keeps the `rebuilding` flags of this node's replicas up to date in the topology, so that operators can see them.
 * Correctness does not depend on these flags, only on the replication state on disk. A flag may therefore be out of
 * date for a while, and changing it does not start a new Raft term.
 */
import type { ReplicaMaintenance } from '@torc/cluster/replication/replica-maintenance';
import { runInBackground } from '@torc/storage/background-errors';
import { PEER_LIMITS } from '@torc/wire/peer/limits';
import type { ChangeReplicaStateRequest, PartitionReplicaReference } from '@torc/wire/peer/messages';
import type { ReplicaStateChangeRequester } from '../../membership/replica-state-change-requester.ts';
import type { PickNodeDependencies } from '../../shared-parts.ts';
import type { Partitions } from '../partitions.ts';

/**
 * Interval between updates of the replicas' `rebuilding` flags in the topology. Flag changes are batched, because each
 * update writes a new topology to every member's disk.
 */
const LOOK_MS = 500;

export interface ReplicaRebuildingFlagUpdaterDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring'> {
  readonly requests: ReplicaStateChangeRequester;
}

export class ReplicaRebuildingFlagUpdater {
  readonly #deps: ReplicaRebuildingFlagUpdaterDeps;
  #dueMs = 0;

  constructor(deps: ReplicaRebuildingFlagUpdaterDeps) {
    this.#deps = deps;
  }

  tick(maintenance: ReplicaMaintenance, partitions: Partitions, nowMs: number): void {
    if (nowMs < this.#dueMs) return;
    this.#dueMs = nowMs + LOOK_MS;
    const { clock, ring } = this.#deps;
    const wrong: Record<'rebuilding' | 'filled', PartitionReplicaReference[]> = { rebuilding: [], filled: [] };
    for (const { partition, placement } of partitions.all()) {
      const own = placement.replicas.find(({ actor }) => actor === ring.actor);
      const state = maintenance.stateOf(partition);
      // Skip newly added replicas that do not vote yet: their leader, not this node, reports when they are complete.
      if (own?.counted !== true || state === undefined || state === 'old' || own.rebuilding === (state !== 'whole'))
        continue;
      const { placementClass, index } = partitions.nameOf(partition);
      wrong[own.rebuilding ? 'filled' : 'rebuilding'].push({
        placementClass,
        partition: index,
        placement: placement.number,
      });
    }
    const change = wrong.filled.length > 0 ? 'filled' : 'rebuilding';
    if (wrong[change].length > 0)
      void runInBackground(clock, this.#ask(change, wrong[change].slice(0, PEER_LIMITS.replicas)));
  }

  async #ask(
    change: ChangeReplicaStateRequest['change'],
    replicas: readonly PartitionReplicaReference[],
  ): Promise<void> {
    const { clock, probe, requests } = this.#deps;
    this.#dueMs = Number.POSITIVE_INFINITY;
    try {
      if ((await requests.make(change, replicas)) && change === 'filled') probe.reached('seats-filled');
    } finally {
      this.#dueMs = clock.monotonicMs() + LOOK_MS;
    }
  }
}
