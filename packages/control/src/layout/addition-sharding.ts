/**
 * The part of a membership change that concerns layouts: the databases that an addition of nodes was asked to shard,
 * and those that stay unsharded although the ring has more members than replicas.
 */
import { isShardingRequested, shardingLayoutChangeRequestsOf } from '@torc/cluster/layout/change-state';
import { withShardingLayoutChangeRequests } from '@torc/cluster/layout/steps';
import { type DiskUsage, type MemberChangePlan, planMemberChange } from '@torc/cluster/moves/change-plan';
import { joinersOf, MemberChangeRefusal, nextMemberChangeId } from '@torc/cluster/moves/requests';
import { unshardedDatabases, withShardingLayout } from '@torc/cluster/topology/database-layout';
import { hasMoreMembersThanReplicas, replicationFactorOf } from '@torc/cluster/topology/replication-factor';
import type { Topology } from '@torc/cluster/topology/topology';
import type { MemberChangeRequest, MembershipChangeOptions } from '@torc/ring/membership/change-results';
import type { RingMember } from '../member.ts';
import { assessShardingSafety } from './sharding-safety.ts';

/** Members of an earlier release would shard the databases even if the addition were cancelled. */
const MIN_PROTOCOL_TO_SHARD_WITH_ADDITION = 7;

export interface AdditionSharding {
  /** The unsharded databases to shard in any case. */
  readonly ordered: readonly number[];
  /** The databases to shard only if the ring gets more members than replicas. */
  readonly permitted: readonly number[];
  /** The findings of the databases' recorded uses. */
  readonly warnings: readonly string[];
}

export const NO_SHARDING: AdditionSharding = { ordered: [], permitted: [], warnings: [] };

/**
 * Checks the databases that `options` names against their recorded uses. A mere permission is dropped if it is not safe
 * to use, and the nodes join without it. An order that cannot be carried out throws a `MemberChangeRefusal`.
 */
export async function checkAdditionSharding(
  { node, peers, ring }: RingMember,
  { shards = [], mayShard = [], forcesSharding = false }: MembershipChangeOptions,
): Promise<AdditionSharding> {
  const missing = shards.find((db) => !ring.topology.buckets.some((bucket) => bucket.db === db));
  if (missing !== undefined) throw new MemberChangeRefusal('unknown', `there is no database ${missing}`);
  const named = unshardedDatabases(ring.topology).filter((db) => shards.includes(db) || mayShard.includes(db));
  if (named.length === 0) return NO_SHARDING;
  const ordered = named.filter((db) => shards.includes(db));
  if (peers.protocols.anyKnownToLack(MIN_PROTOCOL_TO_SHARD_WITH_ADDITION)) {
    if (ordered.length === 0) return NO_SHARDING;
    throw new MemberChangeRefusal(
      'unavailable',
      `some members run an earlier release: upgrade them, or run torc db shard ${ordered.join()} before the addition`,
    );
  }
  const { safe, isCurrent, warnings } = await assessShardingSafety(node, named);
  // Nodes that have just been admitted may not be up yet. A joining node tries again, and so keeps its permission.
  if (!isCurrent && named.length > ordered.length)
    throw new MemberChangeRefusal('unavailable', 'too few members are up to tell whether sharding is safe: try again');
  const failing = forcesSharding ? [] : ordered.filter((db) => node.uses.of(db).verdict === 'fails');
  if (failing.length > 0) {
    throw new MemberChangeRefusal(
      'invalid',
      `database ${failing.join(', ')} has run commands that would fail if it were sharded, which torc db lists: change those programs and run torc db clear-uses ${failing.join()}, or run torc db shard ${failing.join()} --force first`,
    );
  }
  return { ordered, permitted: safe.filter((db) => !ordered.includes(db)), warnings };
}

/**
 * Adds the requests to shard, without raising the epoch. The caller starts the addition in the same edit, so that the
 * voters accept both or neither.
 */
export function withAdditionSharding(
  sharding: AdditionSharding,
  topology: Topology,
  request: MemberChangeRequest,
): Topology {
  const additions = joinersOf(request).map((_, at) => nextMemberChangeId(topology) + at);
  const pending = shardingLayoutChangeRequestsOf(topology);
  const requests = databasesToShard(sharding, topology, request).flatMap((db) => {
    const earlier = pending.find((one) => one.db === db && one.layout === 'sharded');
    // An earlier request that stands by itself must not come to depend on this addition.
    if (earlier !== undefined && earlier.additions === undefined) return [earlier];
    return [{ db, layout: 'sharded', additions: [...(earlier?.additions ?? []), ...additions] } as const];
  });
  if (requests.length === 0) return topology;
  return { ...(withShardingLayoutChangeRequests(topology, requests) ?? topology), epoch: topology.epoch };
}

/** Like `planMemberChange`, for the layouts that the databases have afterwards. */
export function planMemberChangeWithSharding(
  sharding: AdditionSharding,
  topology: Topology,
  request: MemberChangeRequest,
  diskUsages: ReadonlyMap<string, DiskUsage>,
): MemberChangePlan {
  const shards = databasesToShard(sharding, topology, request);
  const after = shards.length === 0 ? topology : withShardingLayout(topology, shards, 'sharded');
  const plan = planMemberChange(after, request, countedAsSharded(diskUsages, shards));
  const databases = isBeyondReplicas(topology, request) ? unshardedInUse(after, diskUsages) : [];
  const command = `torc db shard ${databases.join()}`;
  const layouts = { shards, ...(databases.length > 0 && { staysUnsharded: { databases, command } }) };
  return {
    ...plan,
    epoch: topology.epoch,
    ...layouts,
    warnings: [...layoutNotesOf(layouts), ...sharding.warnings, ...plan.warnings],
  };
}

/** Describes the layouts in a plan. Each note has no keys, and fits a line in the log of a membership change. */
export function layoutNotesOf({
  shards = [],
  staysUnsharded,
}: Pick<MemberChangePlan, 'shards' | 'staysUnsharded'>): string[] {
  const notes: string[] = [];
  if (shards.length > 0) {
    notes.push(
      `this change shards database ${shards.join(', ')}: pipelines then keep their order only on each key, and commands on keys of several hash slots become slower`,
    );
  }
  if (staysUnsharded !== undefined) {
    notes.push(
      `database ${staysUnsharded.databases.join(', ')} stays unsharded: a node takes all of its keys or none, so further nodes add no space or throughput. To spread it, run ${staysUnsharded.command}`,
    );
  }
  return notes;
}

function databasesToShard(
  { ordered, permitted }: AdditionSharding,
  topology: Topology,
  request: MemberChangeRequest,
): number[] {
  const wanted = isBeyondReplicas(topology, request) ? [...ordered, ...permitted] : ordered;
  return unshardedDatabases(topology).filter((db) => wanted.includes(db));
}

/** Whether the request adds nodes or changes the replication factor, and leaves more members than replicas. */
function isBeyondReplicas(topology: Topology, request: MemberChangeRequest): boolean {
  if (request.kind !== 'add' && request.kind !== 'replicas') return false;
  const members = [...topology.members.filter(({ state }) => state !== 'leaving'), ...joinersOf(request)];
  const factor = request.kind === 'replicas' ? request.factor : replicationFactorOf(topology);
  return hasMoreMembersThanReplicas(members, factor);
}

/** Database 0 counts even while it is empty, because clients use it by default. */
function unshardedInUse(topology: Topology, diskUsages: ReadonlyMap<string, DiskUsage>): number[] {
  const hasData = (db: number): boolean =>
    [...diskUsages.values()].some(({ unshardedBytes }) => (unshardedBytes?.get(db) ?? 0) > 0);
  return unshardedDatabases(topology).filter((db) => (db === 0 || hasData(db)) && !isShardingRequested(topology, db));
}

function countedAsSharded(
  diskUsages: ReadonlyMap<string, DiskUsage>,
  databases: readonly number[],
): Map<string, DiskUsage> {
  return new Map(
    Array.from(diskUsages, ([id, usage]) => {
      const unshardedBytes = new Map([...(usage.unshardedBytes ?? [])].filter(([db]) => !databases.includes(db)));
      return [id, { ...usage, unshardedBytes }];
    }),
  );
}
