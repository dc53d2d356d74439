/**
 * Computes the steps by which a database changes its layout (`docs/internals/databases.md`). Like the steps
 * of moves they are a function of the topology, so any voter can continue another's work.
 *
 * ```
 *   same replicas:   old class ───────────────────switch──────────────────▶ new class
 *   otherwise:       old class ──switch──▶ staging class, which moves ──switch──▶ new class
 * ```
 *
 * 1. A switch requires that, at every position, the old and the new partition have the same complete replicas. An
 *    empty database needs only complete ones, so it can skip the staging class.
 * 2. A switch is the edit that directly follows the start of its attempt, so the members' reports describe the
 *    placements that it replaces.
 * 3. A switch gives the database's old and new partitions a placement number above all earlier ones, so no append that
 *    was built under the old assignment of keys is accepted under the new one. The removal of an unused staging class
 *    does that for all partitions.
 * 4. A request that is part of an addition of nodes is withdrawn if the addition is cancelled before the first switch.
 */
import { MIN_PROTOCOL } from '@torc/base/protocol';
import { withFormats } from '../format-upgrades.ts';
import { assert } from '@torc/base/assert';
import { databasesClosedForShardingChange, shardingLayoutOf } from '../topology/database-layout.ts';
import { withNextEpoch } from '../topology/edits.ts';
import { attemptTimeoutMs, timeoutAfterFailureMs } from './attempt-timing.ts';
import {
  pendingShardingLayoutSwitchOf,
  placementClassOfDatabase,
  hasShardingLayoutStagingClass,
  isShardingRequested,
  partitionIndexesOfDatabase,
  labelsWithShardingLayoutChangeState,
  type ShardingLayoutChangeRequest,
  shardingLayoutChangeRequestsOf,
  SHARDING_LAYOUT_STAGING_CLASS,
  type ShardingLayoutSwitch,
  type ShardingLayoutSwitchAttempt,
  shardingLayoutSwitchFailureOf,
} from './change-state.ts';
import {
  placementClassNamed,
  type PlacementClassWithReplicas,
  type PartitionPlacement,
  type Topology,
  TopologyError,
  UNSHARDED_PLACEMENT_CLASS,
} from '../topology/topology.ts';
import { isShardingRequestedByGrowth, withoutGrowthLabel } from './growth-label.ts';
import { withUnshardedPlacementClass } from './unsharded-class.ts';

const MAX_EMPTY_ATTEMPTS = 3;

/**
 * - `switch`: attempt this switch.
 * - `stage`: add the staging class for this database. Every member must have the current topology first, so that none
 *   mistakes the class for an earlier one of the same name.
 * - `edit`: propose this topology.
 */
export type ShardingLayoutChangeStep =
  ({ readonly kind: 'switch' | 'stage' } & ShardingLayoutSwitch) | { readonly kind: 'edit'; readonly next: Topology };

export interface SwitchConditions {
  /** No member had a record of the database after the step `confirm`. */
  readonly isEmpty: boolean;
}

export interface ShardingLayoutChangeProgress {
  /** The number of hash ranges whose replicas are already those of the requested layout. */
  readonly placed: number;
  readonly partitions: number;
}

/**
 * Returns the next topology, in which these requests replace any earlier ones for their databases, or `undefined` if
 * nothing would change. A request for the layout that a database already has cancels its change.
 */
export function withShardingLayoutChangeRequests(
  topology: Topology,
  wanted: readonly ShardingLayoutChangeRequest[],
): Topology | undefined {
  const earlier = shardingLayoutChangeRequestsOf(topology);
  const all = [...new Map([...earlier, ...wanted].map((request) => [request.db, request])).values()];
  const requests = all.filter(
    (request) => finalClassOf(topology, request) !== placementClassOfDatabase(topology, request.db),
  );
  const unlabelled = withoutGrowthLabel(
    topology,
    wanted.map(({ db }) => db),
  );
  if (JSON.stringify(requests) === JSON.stringify(earlier)) return unlabelled;
  const base = withUnshardedPlacementClass(withFormats(topology, MIN_PROTOCOL));
  const missing = requests.find(
    ({ db }) => placementClassNamed(base, UNSHARDED_PLACEMENT_CLASS).placements[db] === undefined,
  );
  if (missing !== undefined) throw new TopologyError(`database ${missing.db} cannot be unsharded`);
  return withNextEpoch(base, {
    labels: labelsWithShardingLayoutChangeState(unlabelled ?? topology, { requests, failure: undefined }),
  });
}

/** Returns the request that is being carried out. The others wait for it. */
export function activeShardingLayoutChangeRequest(topology: Topology): ShardingLayoutChangeRequest | undefined {
  const requests = shardingLayoutChangeRequestsOf(topology);
  return (
    requests.find(({ db }) => placementClassOfDatabase(topology, db) === SHARDING_LAYOUT_STAGING_CLASS) ??
    requests.find(({ db }) => !isShardingRequestedByGrowth(topology, db)) ??
    requests[0]
  );
}

/** Returns `undefined` if there is nothing to do, or if the change waits for replicas to move or to be rebuilt. */
export function nextShardingLayoutChangeStep(topology: Topology): ShardingLayoutChangeStep | undefined {
  if (databasesClosedForShardingChange(topology) !== undefined || pendingShardingLayoutSwitchOf(topology) !== undefined)
    return undefined;
  const withdrawn = withdrawalsOf(topology);
  if (withdrawn.length > 0)
    return { kind: 'edit', next: withShardingLayoutChangeRequests(topology, withdrawn) as Topology };
  const request = activeShardingLayoutChangeRequest(topology);
  if (request === undefined) {
    if (!hasShardingLayoutStagingClass(topology)) return undefined;
    return { kind: 'edit', next: withNextEpoch(topology, { classes: renumbered(topology).slice(0, -1) }) };
  }
  const { db } = request;
  const [from, to] = [placementClassOfDatabase(topology, db), finalClassOf(topology, request)];
  if (from === to) return { kind: 'edit', next: withShardingLayoutChangeRequests(topology, []) as Topology };
  if (maySwitch(topology, { db, to })) return { kind: 'switch', db, to };
  if (from === SHARDING_LAYOUT_STAGING_CLASS) return aimStaging(topology, db, to);
  if (hasShardingLayoutStagingClass(topology)) {
    const staging = { db, to: SHARDING_LAYOUT_STAGING_CLASS };
    return maySwitch(topology, staging) ? { kind: 'switch', ...staging } : aimStaging(topology, db, from);
  }
  const targets = homesOf(topology, to, db);
  if (homesOf(topology, from, db).every((home, index) => isSameSet(home, targets[index] ?? []))) return undefined;
  return placementsOf(topology, from, db).every(isComplete) ? { kind: 'stage', db, to: from } : undefined;
}

/** Returns the switch that can replace the step `stage` if the database is empty. */
export function switchOfEmptyDatabase(topology: Topology): ShardingLayoutSwitch | undefined {
  const request = activeShardingLayoutChangeRequest(topology);
  if (request === undefined || nextShardingLayoutChangeStep(topology)?.kind !== 'stage') return undefined;
  const { db } = request;
  // A database that is empty only at times could make every such attempt fail.
  if ((shardingLayoutSwitchFailureOf(topology, db)?.count ?? 0) >= MAX_EMPTY_ATTEMPTS) return undefined;
  const to = finalClassOf(topology, request);
  return placementsOf(topology, to, db).every(isComplete) ? { db, to } : undefined;
}

/** Returns the next topology, with an empty staging class on the database's current replicas. */
export function withShardingLayoutStagingClass(topology: Topology, db: number): Topology {
  const from = placementClassOfDatabase(topology, db);
  const { replicaCount, replicaCountByDc } = placementClassNamed(topology, from);
  const number = nextPlacementNumber(topology);
  const placements = placementsOf(topology, from, db).map(({ replicas }) => ({ number, replicas }));
  const staging = {
    name: SHARDING_LAYOUT_STAGING_CLASS,
    replicaCount,
    replicaCountByDc,
    placements,
    homes: homesOf(topology, from, db),
  };
  return withNextEpoch(topology, { classes: [...topology.classes, staging] });
}

/** Returns the next topology, which pauses the database. All members have just answered within `roundTripMs`. */
export function beginShardingLayoutSwitch(
  topology: Topology,
  { db, to }: ShardingLayoutSwitch,
  roundTripMs: number,
): Topology {
  const timeoutMs = attemptTimeoutMs(roundTripMs, shardingLayoutSwitchFailureOf(topology, db)?.neededMs);
  const attempt = { epoch: topology.epoch + 1, db, to, timeoutMs };
  return withNextEpoch(topology, { labels: labelsWithShardingLayoutChangeState(topology, { attempt }) });
}

/**
 * Returns the next topology, in which the attempt has ended and its failure is recorded, or `undefined` if it has
 * ended already.
 */
export function abortShardingLayoutSwitch(
  topology: Topology,
  { db, epoch, timeoutMs }: ShardingLayoutSwitchAttempt,
  reason: string,
  elapsedMs: number,
): Topology | undefined {
  if (pendingShardingLayoutSwitchOf(topology)?.epoch !== epoch) return undefined;
  const count = (shardingLayoutSwitchFailureOf(topology, db)?.count ?? 0) + 1;
  const failure = { db, count, epoch, reason, neededMs: timeoutAfterFailureMs(timeoutMs, elapsedMs) };
  return withNextEpoch(topology, {
    labels: labelsWithShardingLayoutChangeState(topology, { attempt: undefined, failure }),
  });
}

/** Returns the next topology, which completes the running attempt. */
export function completeShardingLayoutSwitch(topology: Topology, { isEmpty }: SwitchConditions): Topology {
  const attempt = pendingShardingLayoutSwitchOf(topology);
  assert(attempt?.epoch === topology.epoch, 'a switch directly follows the start of its attempt');
  assert(isEmpty || maySwitch(topology, attempt), 'a switch moves no record');
  const { db, to } = attempt;
  const from = placementClassOfDatabase(topology, db);
  const isInvolved = (name: string, index: number): boolean =>
    (name === from || name === to) && (name !== UNSHARDED_PLACEMENT_CLASS || index === db);
  const classes = renumbered(topology, isInvolved);
  const isLast = to !== SHARDING_LAYOUT_STAGING_CLASS;
  const requests = shardingLayoutChangeRequestsOf(topology).filter((request) => request.db !== db || !isLast);
  return withNextEpoch(topology, {
    buckets: topology.buckets.map((bucket) => (bucket.db === db ? { ...bucket, placementClass: to } : bucket)),
    classes: classes.filter(({ name }) => name !== SHARDING_LAYOUT_STAGING_CLASS || !isLast),
    labels: labelsWithShardingLayoutChangeState(topology, {
      requests,
      attempt: undefined,
      lastSwitch: attempt,
      failure: undefined,
    }),
  });
}

export function shardingLayoutChangeProgressOf(
  topology: Topology,
  request: ShardingLayoutChangeRequest,
): ShardingLayoutChangeProgress {
  const matches = matchesOf(topology, { db: request.db, to: finalClassOf(topology, request) });
  return { placed: matches.filter(Boolean).length, partitions: matches.length };
}

/** Whether the database can change its layout without copying anything. */
export function canChangeShardingLayoutWithoutCopying(
  topology: Topology,
  request: ShardingLayoutChangeRequest,
): boolean {
  return maySwitch(topology, { db: request.db, to: finalClassOf(topology, request) });
}

/**
 * Returns the database that an addition of nodes is about to shard without copying, if there is one. Replicas should
 * not move before that, or the database would need the staging class, and a new node might receive all of it first.
 */
export function databaseToShardBeforeMoves(topology: Topology): number | undefined {
  const request = activeShardingLayoutChangeRequest(topology);
  const isDue = request?.additions !== undefined && isShardingRequested(topology, request.db);
  return isDue && canChangeShardingLayoutWithoutCopying(topology, request) ? request.db : undefined;
}

/** Returns the requests that keep the layouts of the databases whose additions have all been cancelled. */
function withdrawalsOf(topology: Topology): ShardingLayoutChangeRequest[] {
  const { changes = [] } = topology;
  const isCancelled = (id: number): boolean =>
    !changes.some((change) => change.id === id && change.state !== 'cancelling' && change.state !== 'cancelled');
  return shardingLayoutChangeRequestsOf(topology)
    .filter(({ db, additions }) => additions?.every(isCancelled) === true && isShardingRequested(topology, db))
    .map(({ db }) => ({ db, layout: 'unsharded' }));
}

function finalClassOf(topology: Topology, { db, layout }: ShardingLayoutChangeRequest): string {
  const now = placementClassOfDatabase(topology, db);
  if (now !== SHARDING_LAYOUT_STAGING_CLASS && shardingLayoutOf(topology, db) === layout) return now;
  return layout === 'unsharded' ? UNSHARDED_PLACEMENT_CLASS : (topology.classes[0]?.name ?? '');
}

/** Whether the switch is allowed for a database with data. */
export function maySwitch(topology: Topology, change: ShardingLayoutSwitch): boolean {
  return matchesOf(topology, change).every(Boolean);
}

/** For each hash range, whether the old and the new partition have the same complete replicas. */
function matchesOf(topology: Topology, { db, to }: ShardingLayoutSwitch): boolean[] {
  const targets = placementsOf(topology, to, db);
  const actorsOf = ({ replicas }: PartitionPlacement): number[] => replicas.map(({ actor }) => actor);
  return placementsOf(topology, placementClassOfDatabase(topology, db), db).map((source, index) => {
    const target = targets[index] as PartitionPlacement;
    return isComplete(source) && isComplete(target) && isSameSet(actorsOf(source), actorsOf(target));
  });
}

/** Makes the staging partitions move to the homes of another class, unless they do already. */
function aimStaging(topology: Topology, db: number, placementClass: string): ShardingLayoutChangeStep | undefined {
  const homes = homesOf(topology, placementClass, db);
  if (JSON.stringify(homes) === JSON.stringify(placementClassNamed(topology, SHARDING_LAYOUT_STAGING_CLASS).homes))
    return undefined;
  const classes = topology.classes.map((placed) =>
    placed.name === SHARDING_LAYOUT_STAGING_CLASS ? { ...placed, homes } : placed,
  );
  return { kind: 'edit', next: withNextEpoch(topology, { classes }) };
}

function placementsOf(topology: Topology, placementClass: string, db: number): PartitionPlacement[] {
  return byRange(topology, placementClass, db, placementClassNamed(topology, placementClass).placements);
}

function homesOf(topology: Topology, placementClass: string, db: number): (readonly number[])[] {
  return byRange(topology, placementClass, db, placementClassNamed(topology, placementClass).homes ?? []);
}

/** Converts a list with one item for each partition of a class into one with an item for each hash range. */
function byRange<T>(topology: Topology, placementClass: string, db: number, items: readonly T[]): T[] {
  const isWhole = placementClass === UNSHARDED_PLACEMENT_CLASS;
  return partitionIndexesOfDatabase(topology, SHARDING_LAYOUT_STAGING_CLASS, db).map(
    (index) => items[isWhole ? db : index] as T,
  );
}

function renumbered(
  topology: Topology,
  isSelected = (_placementClass: string, _index: number): boolean => true,
): PlacementClassWithReplicas[] {
  const number = nextPlacementNumber(topology);
  return topology.classes.map((placed) => ({
    ...placed,
    placements: placed.placements.map((placement, index) =>
      placement.number === 0 || !isSelected(placed.name, index) ? placement : { ...placement, number },
    ),
  }));
}

function nextPlacementNumber({ classes }: Topology): number {
  return classes.flatMap(({ placements }) => placements).reduce((max, { number }) => Math.max(max, number), 0) + 1;
}

function isComplete({ replicas }: PartitionPlacement): boolean {
  return replicas.length > 0 && replicas.every((one) => one.counted && !one.rebuilding && one.survivor !== true);
}

function isSameSet(a: readonly number[], b: readonly number[]): boolean {
  return a.length === b.length && a.every((actor) => b.includes(actor));
}
