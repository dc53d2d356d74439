/**
 * Checks a replica that was replaced in its absence, before its records are deleted. The majority that replaced it may
 * lack its writes. A replica that has taken part in its own move needs no check. If a check is interrupted, the
 * records are kept and compared like those of a fenced member.
 */
import { logPositionOf } from '@torc/cluster/replication/persisted-state';
import type { Replica, ReplicaConfiguration } from '@torc/cluster/replication/replica';
import { lastJoinOf } from '@torc/cluster/topology/forks';
import { runInBackground } from '@torc/storage/background-errors';
import type { DeletionCheck } from '../replication/replica-store/dropped-partitions.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { FencedReplicaCheck } from './fenced-replica-check.ts';
import type { LeaderHistoryCheck } from './leader-history-check.ts';

export interface DroppedReplicaCheckDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring'> {
  readonly history: LeaderHistoryCheck;
  /** Whether the previous process has left dropped replicas to delete. */
  readonly hasDropped: boolean;
  /** Takes the place of this check while it is pending. */
  readonly fenced: FencedReplicaCheck;
}

export class DroppedReplicaCheck implements DeletionCheck {
  readonly #deps: DroppedReplicaCheckDeps;
  readonly #running = new Map<number, Promise<unknown>>();
  readonly #isDisabled: boolean;

  constructor(deps: DroppedReplicaCheckDeps) {
    this.#deps = deps;
    this.#isDisabled = deps.probe.planted('fenced-replicas-deleted-unchecked');
    // The disk does not say whether the previous process had checked the replicas that it dropped.
    if (!this.#isDisabled && deps.hasDropped && lastJoinOf(deps.ring.topology) !== undefined) deps.fenced.require();
  }

  /** Call when the replica has been queued for deletion, because `next` lacks it. */
  onDropped(replica: Replica, next: ReplicaConfiguration): void {
    const { clock, fenced, history } = this.#deps;
    const { copy, partition } = replica;
    if (this.#isDisabled || fenced.isPending()) return;
    if (copy.state !== 'whole' || logPositionOf(copy).term.placement === next.number - 1) return;
    const check = async (): Promise<void> => {
      if (!(await history.checkReplaced(replica, next))) fenced.require();
    };
    const running = check().finally(() => {
      if (this.#running.get(partition) === running) this.#running.delete(partition);
    });
    this.#running.set(partition, running);
    void runInBackground(clock, running);
  }

  isPending(): boolean {
    return this.#deps.fenced.isPending() || this.#running.size > 0;
  }

  async run(partitions: readonly number[]): Promise<boolean> {
    const { fenced } = this.#deps;
    await Promise.allSettled(partitions.flatMap((partition) => this.#running.get(partition) ?? []));
    return !fenced.isPending() || fenced.run(partitions);
  }
}
