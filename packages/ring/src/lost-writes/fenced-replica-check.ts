/**
 * Keeps the replicas that a fence with `--accept-loss` has dropped from this member, until they have been compared with
 * their leaders. They may have acknowledged writes that the ring lacks, which are saved first.
 */
import { hasUncheckedReplicas } from '@torc/cluster/topology/out-of-service';
import type { DeletionCheck } from '../replication/replica-store/dropped-partitions.ts';
import type { ReplicationHost } from '../replication/replication-host.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { LeaderHistoryCheck } from './leader-history-check.ts';

/** A failback removes the topology's note, possibly before this member has dropped its replicas. */
const AFTER_FAILBACK_MS = 10_000;

export interface FencedReplicaCheckDeps extends PickNodeDependencies<'clock' | 'probe' | 'ring'> {
  readonly leaders: ReplicationHost;
  readonly history: LeaderHistoryCheck;
}

export class FencedReplicaCheck implements DeletionCheck {
  readonly #deps: FencedReplicaCheckDeps;
  /** The dropped partitions that have been compared, so that a retry saves no key twice. */
  readonly #checked = new Set<string>();
  /** Infinity while the topology names this member. */
  #requiredUntilMs: number | undefined;

  constructor(deps: FencedReplicaCheckDeps) {
    const { clock, probe, ring } = deps;
    this.#deps = deps;
    const look = (): void => {
      if (hasUncheckedReplicas(ring.topology, ring.actor)) this.#requiredUntilMs = Infinity;
      else if (this.#requiredUntilMs === Infinity) this.#requiredUntilMs = clock.monotonicMs() + AFTER_FAILBACK_MS;
    };
    if (probe.planted('fenced-replicas-deleted-unchecked')) return;
    look();
    ring.onChange(look);
  }

  /** Has all dropped replicas compared, until none is left. */
  require(): void {
    this.#requiredUntilMs ??= this.#deps.clock.monotonicMs();
  }

  isPending(): boolean {
    const { clock, leaders } = this.#deps;
    if (this.#requiredUntilMs === undefined) return false;
    if (!leaders.store.dropped.isEmpty) return true;
    this.#checked.clear();
    if (clock.monotonicMs() > this.#requiredUntilMs) this.#requiredUntilMs = undefined;
    return false;
  }

  async run(partitions: readonly number[]): Promise<boolean> {
    for (const partition of partitions) {
      const name = `${this.#deps.leaders.partitions.bits} ${partition}`;
      if (!this.#checked.has(name) && !(await this.#check(partition))) return false;
      this.#checked.add(name);
    }
    return true;
  }

  /** Only the leader answers, and this member does not know which replica that is. */
  async #check(partition: number): Promise<boolean> {
    const { history, leaders, ring } = this.#deps;
    const others = leaders.partitions.countedOf(partition).filter((actor) => actor !== ring.actor);
    for (const actor of others) if (await history.checkDropped(partition, actor)) return true;
    return others.length === 0;
  }
}
