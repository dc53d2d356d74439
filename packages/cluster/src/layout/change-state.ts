/**
 * The state of the layout changes, which the topology keeps in four labels
 * (`docs/internals/databases.md`). A change consists of one or two *switches*. A switch assigns a database to another
 * placement class whose partitions have the same replicas, so it moves no record.
 */
import { type ShardingLayout, SHARDING_LAYOUTS, shardingLayoutOf } from '../topology/database-layout.ts';
import { labelOf } from '../topology/labels.ts';
import type { MemberChange } from '../topology/member-change.ts';
import {
  type Label,
  partitionCountOf,
  type Topology,
  TopologyError,
  UNSHARDED_PLACEMENT_CLASS,
} from '../topology/topology.ts';
import { ATTEMPT_TIMEOUT_MS } from './attempt-timing.ts';

/**
 * The placement class that holds one database while its replicas move between the two layouts. It exists only
 * meanwhile. Its name sorts last, so that no other partition's number changes when it is added or removed.
 */
export const SHARDING_LAYOUT_STAGING_CLASS = 'unsharded.staging';

const REQUESTS = 'layout-requests';
const ATTEMPT = 'layout-attempt';
const LAST_SWITCH = 'layout-switched';
const FAILURE = 'layout-failure';

const MAX_REASON_LENGTH = 400;

export interface ShardingLayoutChangeRequest {
  readonly db: number;
  readonly layout: ShardingLayout;
  /** The ids of the membership changes, if the request is part of an addition of nodes. */
  readonly additions?: readonly number[];
}

export interface ShardingLayoutSwitch {
  readonly db: number;
  /** The placement class to which the database is assigned. */
  readonly to: string;
}

export interface ShardingLayoutSwitchAttempt extends ShardingLayoutSwitch {
  /** The epoch at which the attempt began, which identifies it. Only the very next epoch may complete it. */
  readonly epoch: number;
  /** The time that the members have for all steps. */
  readonly timeoutMs: number;
}

/** The failed attempts of a database since the last switch. */
export interface ShardingLayoutSwitchFailure {
  readonly db: number;
  readonly count: number;
  /** The epoch of the last of these attempts. */
  readonly epoch: number;
  readonly reason: string;
  /** The minimum timeout of the next attempt. */
  readonly neededMs: number;
}

export interface ShardingLayoutChangeState {
  /** The unfinished changes, in the order in which they are carried out. */
  readonly requests: readonly ShardingLayoutChangeRequest[];
  /** The running attempt, during which the database is paused. */
  readonly attempt: ShardingLayoutSwitchAttempt | undefined;
  /** The last attempt that succeeded. */
  readonly lastSwitch: ShardingLayoutSwitchAttempt | undefined;
  readonly failure: ShardingLayoutSwitchFailure | undefined;
}

export function shardingLayoutChangeRequestsOf(topology: Topology): ShardingLayoutChangeRequest[] {
  return (labelOf(topology, REQUESTS)?.split(' ') ?? []).map((text) => {
    const [db, layout, additions] = text.split('=');
    return {
      db: Number(db),
      layout: SHARDING_LAYOUTS.find((one) => one === layout) ?? 'sharded',
      ...(additions !== undefined && { additions: additions.split(',').map(Number) }),
    };
  });
}

/** Returns the database that has yet to be sharded before this addition is done, if there is one. */
export function databaseAwaitedBy(topology: Topology, { id, state }: MemberChange): number | undefined {
  if (state !== 'running') return undefined;
  return shardingLayoutChangeRequestsOf(topology).find(({ additions }) => additions?.includes(id))?.db;
}

export function pendingShardingLayoutSwitchOf(topology: Topology): ShardingLayoutSwitchAttempt | undefined {
  return parseAttempt(labelOf(topology, ATTEMPT));
}

export function lastShardingLayoutSwitchOf(topology: Topology): ShardingLayoutSwitchAttempt | undefined {
  return parseAttempt(labelOf(topology, LAST_SWITCH));
}

export function shardingLayoutSwitchFailureOf(topology: Topology, db: number): ShardingLayoutSwitchFailure | undefined {
  const failure = parseFailure(labelOf(topology, FAILURE));
  // A stored topology of release 0.3 may still have the label of a database that has switched since.
  return failure?.db === db && failure.epoch > (lastShardingLayoutSwitchOf(topology)?.epoch ?? 0) ? failure : undefined;
}

/** Whether the database is unsharded, and a change to sharded has been requested. */
export function isShardingRequested(topology: Topology, db: number): boolean {
  const isWanted = shardingLayoutChangeRequestsOf(topology).some((one) => one.db === db && one.layout === 'sharded');
  return isWanted && shardingLayoutOf(topology, db) === 'unsharded';
}

export function hasShardingLayoutStagingClass({ classes }: Topology): boolean {
  return classes.at(-1)?.name === SHARDING_LAYOUT_STAGING_CLASS;
}

/** Returns the topology's labels with these parts of the state replaced. */
export function labelsWithShardingLayoutChangeState(
  topology: Topology,
  change: Partial<ShardingLayoutChangeState>,
): Label[] {
  const { requests, attempt, lastSwitch, failure }: ShardingLayoutChangeState = {
    requests: shardingLayoutChangeRequestsOf(topology),
    attempt: pendingShardingLayoutSwitchOf(topology),
    lastSwitch: lastShardingLayoutSwitchOf(topology),
    failure: parseFailure(labelOf(topology, FAILURE)),
    ...change,
  };
  const own = [
    { key: REQUESTS, value: requests.map(requestText).join(' ') },
    { key: ATTEMPT, value: attemptText(attempt) },
    { key: LAST_SWITCH, value: attemptText(lastSwitch) },
    { key: FAILURE, value: failureText(failure) },
  ];
  const others = (topology.labels ?? []).filter(({ key }) => !own.some((label) => label.key === key));
  return [...others, ...own.filter(({ value }) => value !== '')].sort((a, b) => (a.key < b.key ? -1 : 1));
}

export function placementClassOfDatabase({ buckets }: Topology, db: number): string {
  const bucket = buckets.find((one) => one.db === db);
  if (bucket === undefined) throw new TopologyError(`there is no database ${db}`);
  return bucket.placementClass;
}

/** Returns the indexes of the partitions that hold the database if it belongs to this placement class. */
export function partitionIndexesOfDatabase(topology: Topology, placementClass: string, db: number): number[] {
  if (placementClass === UNSHARDED_PLACEMENT_CLASS) return [db];
  return Array.from({ length: partitionCountOf(topology, placementClass) }, (_, index) => index);
}

function requestText({ db, layout, additions }: ShardingLayoutChangeRequest): string {
  return `${db}=${layout}${additions === undefined ? '' : `=${additions.join()}`}`;
}

function parseAttempt(text: string | undefined): ShardingLayoutSwitchAttempt | undefined {
  if (text === undefined) return undefined;
  // The label omits a timeout that is the minimum.
  const [epoch, db, to = '', timeoutMs = ATTEMPT_TIMEOUT_MS.min] = text.split(' ');
  return { epoch: Number(epoch), db: Number(db), to, timeoutMs: Number(timeoutMs) };
}

function attemptText(attempt: ShardingLayoutSwitchAttempt | undefined): string {
  if (attempt === undefined) return '';
  const { db, epoch, timeoutMs, to } = attempt;
  return `${epoch} ${db} ${to}${timeoutMs === ATTEMPT_TIMEOUT_MS.min ? '' : ` ${timeoutMs}`}`;
}

function parseFailure(text: string | undefined): ShardingLayoutSwitchFailure | undefined {
  if (text === undefined) return undefined;
  const words = text.split(' ');
  const [epoch = 0, db = 0, count = 0, neededMs = 0] = words.map(Number);
  return { epoch, db, count, neededMs, reason: words.slice(4).join(' ') };
}

function failureText(failure: ShardingLayoutSwitchFailure | undefined): string {
  if (failure === undefined) return '';
  // The reason may come from a peer. An invalid label would make it impossible to end the attempt.
  const reason = failure.reason.slice(0, MAX_REASON_LENGTH).replace(/[^ -~]/g, '?');
  return `${failure.epoch} ${failure.db} ${failure.count} ${failure.neededMs} ${reason}`;
}
