/**
 * Validates adding nodes to a standalone node before the ring is created, so that a rejection leaves the standalone
 * node unchanged.
 */
import type { DiskUsage } from '@torc/cluster/moves/change-plan';
import { additionOf } from '@torc/cluster/moves/requests';
import type { NewMember } from '@torc/cluster/topology/edits';
import type { TorcNode } from '@torc/node/node';
import { firstTopology } from '@torc/ring/membership/first-topology';
import type { ReplicationFactor } from '@torc/ring/membership/initial-replicas';
import {
  type MemberChangePlan,
  type JoiningNode,
  type RefusedTopologyChange,
  catchTopologyError,
} from '@torc/ring/membership/change-results';
import { bytesByDatabase, storedDatabaseSizes } from '../databases/stored-databases.ts';
import { NO_SHARDING, planMemberChangeWithSharding } from '../layout/addition-sharding.ts';

export interface FirstAddition {
  readonly founder: NewMember & DiskUsage;
  readonly joiners: readonly (JoiningNode & Pick<DiskUsage, 'freeBytes'>)[];
  readonly replicas: ReplicationFactor;
  /** The databases that the addition shards. */
  readonly shards: readonly number[];
}

/** Plans an addition to a hypothetical ring that consists of the standalone `node` only. */
export function planAddingNodesToStandalone(
  node: Pick<TorcNode, 'buckets' | 'engine'>,
  { founder, joiners, replicas, shards }: FirstAddition,
): Promise<MemberChangePlan | RefusedTopologyChange> {
  return catchTopologyError(() => {
    const { id, host, rack, dc, weight, storedBytes, freeBytes } = founder;
    const unsharded = node.buckets.map(({ db }) => db);
    const unshardedBytes = bytesByDatabase(storedDatabaseSizes(node.engine, unsharded), storedBytes);
    const diskUsages = new Map<string, DiskUsage>([
      [id, { storedBytes, freeBytes, unshardedBytes }],
      ...joiners.map((one) => [one.id, { storedBytes: 0, freeBytes: one.freeBytes }] as const),
    ]);
    const topology = firstTopology('planned', [{ id, host, rack, dc, weight }], { replicas, unsharded });
    const sharding = { ...NO_SHARDING, ordered: shards };
    return Promise.resolve(planMemberChangeWithSharding(sharding, topology, additionOf(joiners), diskUsages));
  });
}
