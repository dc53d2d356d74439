/** Decides whether the addition of a node shards database 0 first, and shows that in the addition's plan. */
import { type MemberChangePlan, planMemberChange, type DiskUsage } from '@torc/cluster/moves/change-plan';
import { joinersOf } from '@torc/cluster/moves/requests';
import { shardingLayoutOf, unshardedDatabases, withShardingLayout } from '@torc/cluster/topology/database-layout';
import { shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import {
  AUTO_SHARDED_DATABASE as DB,
  hasMoreMembersThanReplicas,
  isShardOnGrowthEnabled,
} from '@torc/cluster/layout/shard-on-growth';
import { replicationFactorOf } from '@torc/cluster/topology/replication-factor';
import type { Topology } from '@torc/cluster/topology/topology';
import { allowsTransactions } from '@torc/cluster/transactions/topology-format';
import { obstacleToSharding } from '@torc/node/usage/multi-slot-usage-record';
import type { JoiningNode, MemberChangeRequest } from '@torc/ring/membership/change-results';
import type { TorcNode } from '@torc/node/node';
import { assessShardingSafety } from './sharding-safety.ts';
import type { RingMember } from '../member.ts';

export interface ShardOnGrowthDecision {
  readonly shards: boolean;
  /** These may quote clients' keys, so they must not be logged. */
  readonly notes: readonly string[];
}

export const DECISION_NOT_TO_SHARD: ShardOnGrowthDecision = { shards: false, notes: [] };

const SHARDS = `database ${DB} is sharded first, so that it spreads over all nodes. Transactions and scripts whose keys are in several hash slots then become slower. To keep it on one set of nodes, run torc db unshard ${DB} before this change`;

const ONE_WAY =
  'from then on the ring runs commands across slots, so it cannot return to release 0.3, and torc backup create needs release 0.4';

const NOT_SPREAD = `database ${DB} stays unsharded, so some nodes hold none of its keys: torc db shows whether torc db shard ${DB} is safe`;

/** The members that the ring is about to gain. */
type Joiners = readonly Pick<JoiningNode, 'dc'>[];

export async function decideShardOnGrowth(member: RingMember, added: Joiners): Promise<ShardOnGrowthDecision> {
  if (!exceedsReplicaCount(member.ring.topology, added)) return DECISION_NOT_TO_SHARD;
  const { warnings } = await assessShardingSafety(member.node, DB);
  const obstacle = obstacleOf(member);
  const isOneWay = growthNeedsTransactions(member.node) && !allowsTransactions(member.ring.topology);
  if (obstacle === undefined) return { shards: true, notes: [SHARDS, ...(isOneWay ? [ONE_WAY] : []), ...warnings] };
  const stays = `database ${DB} stays unsharded, and gains nothing from the new node: ${obstacle}. You can shard it later with torc db shard ${DB}`;
  return { shards: false, notes: [stays, ...warnings] };
}

/** Whether sharding database 0 on growth would enable commands across slots. */
function growthNeedsTransactions({ uses }: Pick<TorcNode, 'uses'>): boolean {
  const use = uses.of(DB);
  return use.verdict === 'slower' && obstacleToSharding(use) === undefined;
}

/** A member that is down is no obstacle. The change waits for it, and the leader then checks the uses again. */
function obstacleOf({ node, ring }: RingMember): string | undefined {
  if (!isShardOnGrowthEnabled(ring.topology)) return 'its layout is pinned';
  const obstacle = obstacleToSharding(node.uses.of(DB));
  return obstacle && `sharding it may ${obstacle === 'slower' ? 'slow down' : 'break'} its programs`;
}

/** Like `planMemberChange`, for the topology that the decision leads to. */
export function planMemberChangeWithSharding(
  { shards, notes }: ShardOnGrowthDecision,
  topology: Topology,
  request: MemberChangeRequest,
  diskUsages: ReadonlyMap<string, DiskUsage>,
): MemberChangePlan {
  const plan = shards
    ? planMemberChange(withShardingLayout(topology, [DB], 'sharded'), request, countedAsSharded(diskUsages))
    : planMemberChange(topology, request, diskUsages);
  const others = request.kind === 'add' ? otherUnshardedDatabaseNotes(topology, joinersOf(request), diskUsages) : [];
  if (request.kind === 'replicas' && exceedsReplicaCount(topology, [], request.factor)) others.push(NOT_SPREAD);
  return {
    ...plan,
    epoch: topology.epoch,
    shards: shards ? [DB] : [],
    warnings: [...notes, ...others, ...plan.warnings],
  };
}

/** Whether database 0 is unsharded and not changing, and the ring would have more members than replicas. */
function exceedsReplicaCount(topology: Topology, added: Joiners, factor = replicationFactorOf(topology)): boolean {
  const isChanging = shardingLayoutChangeRequestsOf(topology).some(({ db }) => db === DB);
  return (
    shardingLayoutOf(topology, DB) === 'unsharded' &&
    !isChanging &&
    hasMoreMembersThanReplicas(membersAfter(topology, added), factor)
  );
}

function membersAfter({ members }: Topology, added: Joiners): { readonly dc: string }[] {
  return [...members.filter(({ state }) => state !== 'leaving'), ...added];
}

/** Warns that the unsharded databases with data, other than database 0, do not spread over a new node. */
function otherUnshardedDatabaseNotes(
  topology: Topology,
  added: Joiners,
  diskUsages: ReadonlyMap<string, DiskUsage>,
): string[] {
  if (!hasMoreMembersThanReplicas(membersAfter(topology, added), replicationFactorOf(topology))) return [];
  const usages = [...diskUsages.values()];
  const databases = unshardedDatabases(topology).filter(
    (db) => db !== DB && usages.some(({ unshardedBytes }) => (unshardedBytes?.get(db) ?? 0) > 0),
  );
  if (databases.length === 0) return [];
  return [
    `database ${databases.join(', ')} stays unsharded, so the new node gets a whole copy or nothing: torc db shows whether torc db shard is safe`,
  ];
}

function countedAsSharded(diskUsages: ReadonlyMap<string, DiskUsage>): Map<string, DiskUsage> {
  return new Map(
    Array.from(diskUsages, ([id, usage]) => {
      const unshardedBytes = new Map(usage.unshardedBytes);
      unshardedBytes.delete(DB);
      return [id, { ...usage, unshardedBytes }];
    }),
  );
}
