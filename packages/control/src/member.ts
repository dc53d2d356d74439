/** A member of a ring with all its parts, as servers see it. `compose.ts` builds it. */
import type { TorcNode } from '@torc/node/node';
import type { RingOptions, RingParts } from '@torc/ring/ring-parts';
import type { HeatBalancer } from './balancing/heat-balancer.ts';
import type { DatabaseSurvey } from './databases/database-survey.ts';
import type { ShardingLayoutChangeDriver } from './layout/change-driver.ts';
import type { CollectionPageRelocator } from './layout/collection-page-relocator.ts';
import type { ReplicaMover } from './moves/replica-mover.ts';
import type { SentinelMaster } from './sentinel/sentinel-master.ts';

export interface JoinRingOptions extends RingOptions {
  /** How long a member must be down before its replicas move to spare nodes. Infinity disables spares. */
  readonly spareAfterMs?: number | undefined;
  /**
   * How long a member that is leaving the ring keeps running after its last replica has moved away. This gives its
   * clients time to reconnect to other nodes.
   */
  readonly drainMs?: number | undefined;
  /** `false` lets a simulation keep the voters that it has set up. Default: `true`. */
  readonly repairsVoters?: boolean | undefined;
}

export interface RingMember extends RingParts {
  readonly mover: ReplicaMover;
  readonly databases: DatabaseSurvey;
  readonly layouts: ShardingLayoutChangeDriver;
  readonly relocation: CollectionPageRelocator;
  readonly heat: HeatBalancer;
  readonly sentinelMaster: SentinelMaster;
  /** Hands over leadership and closes peer connections. This is the first step of `TorcNode.close`. */
  leave(): Promise<void>;
}

/**
 * Returns all parts of a member, or `undefined` for a standalone node. The node itself knows only their `Membership`.
 * The cast is safe because every `RingEntry` comes from `joinRing`.
 */
export function memberOf(node: TorcNode): RingMember | undefined {
  return node.member as RingMember | undefined;
}
