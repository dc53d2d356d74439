/** The interface through which the autoscaler observes and changes a ring. */
import type { ClusterLoadMetrics } from '@torc/cluster/autoscale/decide';

export interface RingLoadSnapshot {
  readonly observation: ClusterLoadMetrics;
  /** Whether every member replied and has the same topology as this one, so that all agree on the membership. */
  readonly isUnanimous: boolean;
}

export interface ScalableRing {
  readonly self: string;
  readonly members: readonly string[];
  /** The name of the member that runs the active autoscaler, according to the topology. */
  readonly activeAutoscaler: string | undefined;
  /** Whether `member` is reachable and has a scaling policy, and so can run the autoscaler. */
  canRun(member: string): Promise<boolean>;
  /**
   * Makes this member the active autoscaler, provided that the topology still lists member `before` in that role.
   * Resolves to an error message on failure.
   */
  claim(before: string | undefined): Promise<string | undefined>;
  observe(): Promise<RingLoadSnapshot>;
  /**
   * Checks that the remaining members have enough space, and that every partition is fully replicated before and after
   * the removal. Resolves to an error message if not.
   */
  planRemoval(member: string): Promise<string | undefined>;
  /** Starts the removal. Resolves to an error message on failure. */
  remove(member: string): Promise<string | undefined>;
  /** Starts to shard a database, unless the members' latest records forbid it. Resolves to an error message if not. */
  shard(db: number): Promise<string | undefined>;
}
