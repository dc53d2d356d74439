/**
 * Previews a membership change: the data to move, the resulting balance and the disk space needed. Sizes are estimates.
 * They assume that the replicas of sharded databases are equally large, since keys are distributed by hash. The field
 * names of the resulting plan are part of Torc's public interface.
 */
import { countedRows, type ReplicationSummary, replicationSummaryOf } from '../placement/fault-tolerance.ts';
import { excessiveFollowersOf, followersPerLeader } from '../placement/groups/follower-counts.ts';
import { MIN_SAVED_FOLLOWERS } from '../placement/groups/grouped-placement.ts';
import { violationTexts } from '../placement/violation-texts.ts';
import { outOfServiceDcs } from '../topology/out-of-service.ts';
import {
  prefixMessageWithPlacementClass,
  type Member,
  memberOf,
  type Topology,
  UNSHARDED_PLACEMENT_CLASS,
} from '../topology/topology.ts';
import { planTargetReplicas } from '../placement/target-placement.ts';
import {
  MemberChangeRefusal,
  type MemberChangeRequest,
  partsOf,
  placementGoalOf,
  startMemberChange,
} from './requests.ts';
import { plannedVoters } from './voters.ts';

/**
 * The free disk space that a member needs in order to receive replicas: at least `bytes`, and at least the fraction
 * `share` of the data that it already stores.
 */
const FREE = { bytes: 256 * 1024 * 1024, share: 0.25 };

export interface DiskUsage {
  readonly storedBytes: number;
  readonly freeBytes: number;
  /** The part of `storedBytes` that belongs to each unsharded database, by database number. */
  readonly unshardedBytes?: ReadonlyMap<number, number>;
}

export interface PlannedTransfer {
  /**
   * The name of the member that the data is copied from. Normally this is the member that gives up the replicas. If no
   * member gives them up, or that member is dead, it is another member that has the data.
   */
  readonly from: string;
  readonly to: string;
  readonly replicas: number;
  readonly bytes: number;
}

export interface MemberDiskUsageForecast {
  readonly node: string;
  readonly replicasBefore: number;
  readonly replicasAfter: number;
  readonly bytesBefore: number;
  readonly bytesAfter: number;
  /** The current free disk space, or null if unknown. */
  readonly freeBytes: number | null;
}

export interface ReplicationChangePlan {
  readonly before: ReplicationSummary;
  readonly after: ReplicationSummary;
  /** The number of replicas that are dropped without a replacement. */
  readonly drops: number;
}

export interface MemberChangePlan {
  readonly epoch: number;
  /** The number of replicas to copy, including the unfinished work of earlier changes. */
  readonly replicas: number;
  readonly bytes: number;
  readonly transfers: readonly PlannedTransfer[];
  readonly members: readonly MemberDiskUsageForecast[];
  /** How far the most loaded member exceeds its weighted share: 0.02 means 2 %. */
  readonly imbalanceBefore: number;
  readonly imbalanceAfter: number;
  /** The placement constraints that cannot be met after the change. */
  readonly violations: readonly string[];
  readonly warnings: readonly string[];
  /** The databases that the change shards. */
  readonly shards?: readonly number[];
  /** Present if some databases in use will be on fewer members than the ring has. `command` would spread them. */
  readonly staysUnsharded?: { readonly databases: readonly number[]; readonly command: string };
  /** Whether a leaving member is unreachable, in which case the change does not wait for it. */
  readonly isDead: boolean;
  /** Whether all members are reachable now, and every partition has its target number of complete replicas. */
  readonly isFullyReplicated: boolean;
  /** Present if the replication factor changes. */
  readonly replication?: ReplicationChangePlan;
}

/** Returns the free space that a member needs in order to receive more replicas. */
export function freeBytesNeededToReceiveReplicas(storedBytes: number): number {
  return Math.max(FREE.bytes, FREE.share * storedBytes);
}

/**
 * Returns the average size of a replica in bytes. `diskUsages` maps the name of each reachable member to its disk
 * usage.
 */
export function replicaBytesOf(topology: Topology, diskUsages: ReadonlyMap<string, DiskUsage>): number {
  const held = countsOf(countedRows(topology));
  let [bytes, replicas] = [0, 0];
  for (const { actor, id } of topology.members) {
    if (!diskUsages.has(id) || !held.has(actor)) continue;
    bytes += diskUsages.get(id)?.storedBytes ?? 0;
    replicas += held.get(actor) ?? 0;
  }
  return replicas === 0 ? 0 : bytes / replicas;
}

/**
 * Previews a membership change without applying it. `diskUsages` holds the disk usage of the reachable members and of
 * any joining node. Throws a `TopologyError` (usually a `MemberChangeRefusal`) if the change is not possible.
 */
export function planMemberChange(
  topology: Topology,
  request: MemberChangeRequest,
  diskUsages: ReadonlyMap<string, DiskUsage>,
): MemberChangePlan {
  const silent = topology.members.map(({ id }) => id).filter((id) => !diskUsages.has(id));
  const next = startMemberChange(topology, request, { by: 'plan', wallMs: 0, silent });
  const sizes = partitionSizes(topology, diskUsages);
  const bytesOn = (actor: number, holders: Rows): number =>
    Math.round(sizes.reduce((sum, bytes, at) => sum + (holders[at]?.includes(actor) ? bytes : 0), 0));
  const [rows, homes] = [countedRows(topology), next.classes.flatMap((placed) => placed.homes ?? [])];
  const [before, after] = [countsOf(rows), countsOf(homes)];
  const transfers = transfersOf(next, { rows, homes, sizes }, silent);
  const members = next.members.map(({ actor, id }): MemberDiskUsageForecast => {
    const [replicasBefore, replicasAfter] = [before.get(actor) ?? 0, after.get(actor) ?? 0];
    const [bytesBefore, bytesAfter] = [bytesOn(actor, rows), bytesOn(actor, homes)];
    const freeBytes = diskUsages.get(id)?.freeBytes ?? null;
    return { node: id, replicasBefore, replicasAfter, bytesBefore, bytesAfter, freeBytes };
  });
  for (const member of members) requireFreeSpace(member, transfers);
  const replicas = transfers.reduce((sum, one) => sum + one.replicas, 0);
  const started = next.changes?.slice(-partsOf(request).length) ?? [];
  const dead = started.filter(({ isDead }) => isDead).map(({ node }) => node);
  const replication = request.kind === 'replicas' ? replicationPlanOf(topology, next, { rows, homes }) : undefined;
  return {
    epoch: topology.epoch,
    replicas,
    bytes: transfers.reduce((sum, one) => sum + one.bytes, 0),
    transfers,
    members,
    imbalanceBefore: imbalanceOf(topology.members, before),
    imbalanceAfter: imbalanceOf(next.members, after),
    violations: violationTexts(next),
    warnings: [
      ...(replication === undefined ? [] : replicationWarnings(replication)),
      ...warningsOf(next, silent, dead),
      ...regroupingNotes(topology, next, request),
    ],
    isDead: dead.length > 0,
    isFullyReplicated: silent.length === 0 && hasAllReplicas(topology),
    ...(replication && { replication }),
  };
}

/**
 * Previews a request with `preview`, and returns the request to apply. Keeping the replica groups copies replicas to
 * members that would otherwise only lose some. If one lacks the space, only the necessary replicas move, so that a ring
 * with full disks can still grow.
 */
export function planWithinFreeSpace(
  request: MemberChangeRequest,
  preview: (request: MemberChangeRequest) => MemberChangePlan,
): { readonly request: MemberChangeRequest; readonly plan: MemberChangePlan } {
  try {
    return { request, plan: preview(request) };
  } catch (error) {
    const lacksSpace = error instanceof MemberChangeRefusal && error.code === 'room';
    if (!lacksSpace || placementGoalOf(request) !== 'few-partners') throw error;
    return planWithinFreeSpace({ ...request, goal: 'few-moves' }, preview);
  }
}

function replicationPlanOf(
  last: Topology,
  next: Topology,
  { rows, homes }: Omit<Partitions, 'sizes'>,
): ReplicationChangePlan {
  return {
    before: replicationSummaryOf(last, rows),
    after: replicationSummaryOf({ ...next, voters: plannedVoters(next) }, homes),
    drops: rows.reduce((sum, row, at) => sum + Math.max(row.length - (homes[at]?.length ?? 0), 0), 0),
  };
}

function replicationWarnings({ before, after }: ReplicationChangePlan): readonly string[] {
  const count = after.minReplicas;
  if (count >= before.minReplicas) return after.warnings;
  return [
    ...after.warnings,
    `consistency levels above ${count} will be rejected, and WAIT will return at most ${count - 1}`,
  ];
}

type Rows = readonly (readonly number[])[];

function countsOf(rows: Rows): Map<number, number> {
  const counts = new Map<number, number>();
  for (const actor of rows.flat()) counts.set(actor, (counts.get(actor) ?? 0) + 1);
  return counts;
}

/** Estimates the size of one replica of each partition, in the order of `countedRows`. */
function partitionSizes(topology: Topology, diskUsages: ReadonlyMap<string, DiskUsage>): number[] {
  const unsharded = [...diskUsages.values()].flatMap(({ unshardedBytes = [] }) => [...unshardedBytes]);
  const databaseBytes = (db: number): number => Math.max(0, ...unsharded.map(([of, bytes]) => (of === db ? bytes : 0)));
  const shardedUsages = [...diskUsages].map(([id, usage]) => {
    const others = [...(usage.unshardedBytes?.values() ?? [])].reduce((sum, bytes) => sum + bytes, 0);
    return [id, { ...usage, storedBytes: Math.max(0, usage.storedBytes - others) }] as const;
  });
  const sharded = topology.classes.filter(({ name }) => name !== UNSHARDED_PLACEMENT_CLASS);
  const shardBytes = replicaBytesOf({ ...topology, classes: sharded }, new Map(shardedUsages));
  return topology.classes.flatMap(({ name, placements }) =>
    placements.map((_, index) => (name === UNSHARDED_PLACEMENT_CLASS ? databaseBytes(index) : shardBytes)),
  );
}

/** For each partition: its current replicas, its target replicas, and the size of one replica. */
interface Partitions {
  readonly rows: Rows;
  readonly homes: Rows;
  readonly sizes: readonly number[];
}

function transfersOf(next: Topology, { rows, homes, sizes }: Partitions, silent: readonly string[]): PlannedTransfer[] {
  const nameOf = (actor: number): string => memberOf(next, actor)?.id ?? '';
  const pairs = new Map<string, PlannedTransfer>();
  for (const [at, home] of homes.entries()) {
    const row = rows[at] ?? [];
    const answering = row.filter((actor) => !silent.includes(nameOf(actor)));
    const givers = answering.filter((actor) => !home.includes(actor));
    for (const to of home.filter((actor) => !row.includes(actor)).map(nameOf)) {
      const from = nameOf(givers.shift() ?? answering[0] ?? row[0] ?? 0);
      const pair = `${from} ${to}`;
      const { replicas = 0, bytes = 0 } = pairs.get(pair) ?? {};
      pairs.set(pair, { from, to, replicas: replicas + 1, bytes: bytes + (sizes[at] ?? 0) });
    }
  }
  return [...pairs].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, one]) => ({ ...one, bytes: Math.round(one.bytes) }));
}

/**
 * Throws unless the member has enough free disk space for the replicas that it will receive. Replicas that leave the
 * member are not subtracted, because they may be dropped last, and their space is freed only by a later compaction.
 */
function requireFreeSpace(
  { node, bytesBefore, freeBytes }: MemberDiskUsageForecast,
  transfers: readonly PlannedTransfer[],
): void {
  const arriving = transfers.filter(({ to }) => to === node);
  const bytes = arriving.reduce((sum, one) => sum + one.bytes, 0);
  const neededBytes = bytes + freeBytesNeededToReceiveReplicas(bytesBefore + bytes);
  if (arriving.length === 0 || freeBytes === null || freeBytes >= neededBytes) return;
  const mib = (count: number): string => `${Math.ceil(count / 2 ** 20)} MiB`;
  throw new MemberChangeRefusal(
    'room',
    `${node} would receive ${mib(bytes)} and needs ${mib(neededBytes)} free for that: free ${mib(neededBytes - freeBytes)} more on its disk, lower its weight, or add a node first`,
  );
}

function imbalanceOf(members: readonly Member[], counts: ReadonlyMap<number, number>): number {
  const holders = members.filter(({ state, weight }) => state === 'active' && weight > 0);
  const weights = holders.reduce((sum, { weight }) => sum + weight, 0);
  const replicas = [...counts.values()].reduce((sum, count) => sum + count, 0);
  const loads = holders.map(({ actor, weight }) => ((counts.get(actor) ?? 0) * weights) / (weight * replicas || 1));
  return Math.round(1000 * (Math.max(1, ...loads) - 1)) / 1000;
}

function warningsOf(topology: Topology, silent: readonly string[], dead: readonly string[]): string[] {
  const { classes, members } = topology;
  const out = outOfServiceDcs(topology);
  // Members of a fenced (forcibly excluded) data centre never receive replicas, so do not warn that they are
  // unreachable.
  const fenced = members.filter(({ dc }) => out.get(dc) === 'fenced').map(({ id }) => id);
  const pairs = classes.filter(({ homes, replicaCount }) => homes?.[0]?.length === 2 && replicaCount > 2);
  return [
    ...silent
      .filter((id) => dead.includes(id) || !fenced.includes(id))
      .map((id) =>
        dead.includes(id)
          ? `${id} is unreachable: writes stored only as hints on it will be lost, unless it returns before it is removed`
          : `${id} is unreachable: replica moves to it will wait until it returns`,
      ),
    ...pairs.map(({ name }) =>
      prefixMessageWithPlacementClass(
        name,
        'partitions will have only two replicas, and will have no leader while either replica is down',
      ),
    ),
  ];
}

/** Says what a rebalance gains. After another change, recommends one if leaders have too many followers. */
function regroupingNotes(topology: Topology, next: Topology, request: MemberChangeRequest): string[] {
  const regroups = placementGoalOf(request) === 'regroup';
  return next.classes.flatMap((placed, at) => {
    const { name, homes = [] } = placed;
    const before = followersPerLeader(regroups ? countedRows({ classes: topology.classes.slice(at, at + 1) }) : homes);
    if (!regroups && excessiveFollowersOf(homes) === undefined) return [];
    const [regrouped] = regroups ? [placed] : planTargetReplicas({ ...next, classes: [placed] }, 'regroup');
    const after = followersPerLeader(regrouped?.homes ?? []);
    if (before - after < MIN_SAVED_FOLLOWERS) return [];
    const [from, to] = [before.toFixed(1), after.toFixed(1)];
    return prefixMessageWithPlacementClass(
      name,
      regroups
        ? `replicas will be regrouped: a leader will replicate to ${to} members on average instead of ${from}`
        : `a leader will replicate to ${from} members on average: after your last membership change, torc rebalance reduces that to ${to}, which makes writes cheaper`,
    );
  });
}

function hasAllReplicas({ classes }: Topology): boolean {
  return classes.every(({ homes, placements }) =>
    placements.every(
      ({ replicas }, partition) =>
        replicas.filter(({ rebuilding }) => !rebuilding).length >= (homes?.[partition] ?? replicas).length,
    ),
  );
}
