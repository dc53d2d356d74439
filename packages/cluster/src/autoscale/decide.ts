/**
 * The autoscaler's decision: a pure function of the policy, the ring's current load and a small amount of state.
 *
 * 1. It adds or removes one node at a time, and never during a membership change. Load measured during one is ignored.
 * 2. It removes a node only if all members are reachable and all partitions are fully replicated.
 * 3. It does not remove a node if that would push the others close to the threshold for growing.
 * 4. A threshold must be exceeded continuously for some time. A gap in the observations restarts that timer.
 * 5. It adds no node for a load that an unsharded database causes. It shards that database instead, if the policy
 *    names it.
 * 6. It changes nothing while one of the provider's nodes is in a data centre without replicas. Further nodes would
 *    join there too, and would not lower the load.
 */
import { DEFAULT_REPLICAS } from '../topology/replication-factor.ts';
import { type Policy, type LoadSignal, LOAD_SIGNALS } from './policy.ts';

/** The inputs of a decision. The field names are part of the public interface. */
export interface ClusterLoadMetrics extends Readonly<Record<LoadSignal, number>> {
  readonly nodes: number;
  /** The number of members that did not report their load. The load figures are computed from the remaining members. */
  readonly silent: number;
  /** Present if some members are silent: whether the others hold most of the ring's replicas. */
  readonly coversMostReplicas?: boolean;
  /** The replication factor, below which the ring cannot shrink. */
  readonly replicas: number;
  /** Members that store no data, because their data centre has no replicas. Absent if there are none. */
  readonly withoutReplicas?: readonly MemberWithoutReplicas[];
  /** The hottest partition's share of all accesses. */
  readonly hotPartition: number;
  /** Whether a member is being added, removed or replaced, a layout is changing, or replicas are moving. */
  readonly isChanging: boolean;
  readonly isReplicated: boolean;
  /** The unsharded databases that have data or accesses. Absent if there are none. */
  readonly unsharded?: readonly UnshardedDatabaseLoad[];
}

interface MemberWithoutReplicas {
  readonly node: string;
  readonly dc: string;
  /** Whether the autoscaler's provider manages this node. Absent if the policy has no provider. */
  readonly isManaged?: boolean;
}

export interface UnshardedDatabaseLoad {
  readonly db: number;
  /** The replication factor that the database would have if it were sharded. */
  readonly copies: number;
  /** The database's share of all accesses. */
  readonly accesses: number;
  /** The value that the signal `disk` would have if the members stored nothing else. */
  readonly disk: number;
  /** The verdict of the database's recorded uses, if it speaks against sharding. */
  readonly obstacle: keyof typeof OBSTACLES | null;
}

const OBSTACLES = {
  fails: 'it has run commands that would fail if it were sharded',
  unknown: 'its uses are not fully recorded',
} as const;

export interface AutoscalerState {
  readonly lookedMs: number;
  readonly nodes: number | undefined;
  /** The last time at which the autoscaler saw a membership change in progress or a different number of members. */
  readonly changedMs: number;
  readonly highSinceMs: Readonly<Partial<Record<LoadSignal, number>>>;
  readonly lowSinceMs: number | undefined;
}

export type DecisionReason =
  | 'changing'
  | 'no-majority'
  | 'wrong-dc'
  | 'below-min'
  | 'above-max'
  | 'steady'
  | 'rising'
  | 'falling'
  | 'paused'
  | 'hot-partition'
  | 'unsharded'
  | 'at-max'
  | 'at-min'
  | 'degraded'
  | 'no-headroom'
  | 'high'
  | 'low';

export interface ScalingDecision {
  readonly action: 'add' | 'remove' | 'shard' | 'hold';
  /** The database to shard. */
  readonly db?: number;
  readonly reason: DecisionReason;
  /** A human-readable explanation. */
  readonly text: string;
}

/**
 * The autoscaler removes a node only if every load metric would then stay below this fraction of the threshold at which
 * a node is added.
 */
const HEADROOM = 0.85;

/** An unsharded database with this share of all accesses limits the ring, even if `hot-partition` is higher or off. */
const DOMINANT_SHARE = 0.9;

/**
 * The longest time between two load observations that still counts as continuous: `intervals` decision intervals, plus
 * `ms` for collecting the observation.
 */
const GAP = { intervals: 3, ms: 5000 };

/** The autoscaler's initial state. It starts in cooldown, because a membership change may have just ended. */
export function initialAutoscalerState(nowMs: number): AutoscalerState {
  return { lookedMs: nowMs, nodes: undefined, changedMs: nowMs, highSinceMs: {}, lowSinceMs: undefined };
}

export function decideScaling(
  policy: Policy,
  before: AutoscalerState,
  seen: ClusterLoadMetrics,
  nowMs: number,
): { readonly decision: ScalingDecision; readonly memory: AutoscalerState } {
  const memory = nextState(policy, before, seen, nowMs);
  return { decision: decisionOf(policy, memory, seen), memory };
}

/** Formats a signal with its name from the policy file, such as `event-loop 63 %`. */
export function formatLoadSignal(signal: LoadSignal, value: number): string {
  return `${SIGNAL_NAMES[signal]} ${valueText(signal, value)}`;
}

const SIGNAL_NAMES = { disk: 'disk', eventLoop: 'event-loop', p99Ms: 'p99', commands: 'commands' } as const;

function valueText(signal: LoadSignal, value: number): string {
  if (signal === 'commands') return `${Math.round(value)}/s`;
  return signal === 'p99Ms' ? `${value.toFixed(1)} ms` : `${Math.round(100 * value)} %`;
}

function nextState(
  { everyMs, grow, shrink }: Policy,
  before: AutoscalerState,
  seen: ClusterLoadMetrics,
  nowMs: number,
): AutoscalerState {
  const hasChanged = seen.isChanging || seen.nodes !== (before.nodes ?? seen.nodes);
  const hasGap = nowMs - before.lookedMs > GAP.intervals * everyMs + GAP.ms;
  const kept = hasChanged || hasGap ? initialAutoscalerState(nowMs) : before;
  const counts = !seen.isChanging && hasMajority(seen);
  const high = LOAD_SIGNALS.filter((signal) => counts && seen[signal] > (grow.thresholds[signal] ?? Infinity));
  const watched = LOAD_SIGNALS.filter((signal) => shrink.thresholds[signal] !== undefined);
  const isLow = watched.length > 0 && watched.every((signal) => seen[signal] < (shrink.thresholds[signal] ?? 0));
  return {
    lookedMs: nowMs,
    nodes: seen.nodes,
    changedMs: hasChanged ? nowMs : before.changedMs,
    highSinceMs: Object.fromEntries(high.map((signal) => [signal, kept.highSinceMs[signal] ?? nowMs])),
    lowSinceMs: counts && isLow && high.length === 0 ? (kept.lowSinceMs ?? nowMs) : undefined,
  };
}

function decisionOf(policy: Policy, memory: AutoscalerState, seen: ClusterLoadMetrics): ScalingDecision {
  const { maxNodes, minNodes } = policy;
  const { nodes, replicas, silent } = seen;
  if (seen.isChanging) return hold('changing', 'a membership change is in progress');
  if (!hasMajority(seen)) return hold('no-majority', `${silent} of ${nodes} members did not report their load`);
  const misplaced = seen.withoutReplicas?.find(({ isManaged }) => isManaged === true);
  if (misplaced !== undefined) {
    const { dc, node } = misplaced;
    const cure = `make the provider pass --dc and run torc remove ${node}, or give ${dc} replicas with torc replicas`;
    return hold('wrong-dc', `${node} is in data centre ${dc}, which gets no replicas: ${cure}`);
  }
  // Only a factor above the default overrides `min-nodes`, so that a policy can keep a ring at one or two nodes.
  const growsToFactor = replicas > Math.max(minNodes, DEFAULT_REPLICAS.replicaCount);
  if (storingNodes(seen) < (growsToFactor ? replicas : minNodes) && nodes < maxNodes) {
    const text = growsToFactor ? `each of the ${replicas} replicas needs a node` : `min-nodes is ${minNodes}`;
    return { action: 'add', reason: 'below-min', text };
  }
  if (nodes > maxNodes)
    return (
      neededForReplicas(seen, `max-nodes is ${maxNodes}`) ??
      degraded(seen) ?? { action: 'remove', reason: 'above-max', text: `max-nodes is ${maxNodes}` }
    );
  if (Object.keys(memory.highSinceMs).length > 0) return growth(policy, memory, seen);
  if (memory.lowSinceMs !== undefined) return shrinking(policy, memory, seen, memory.lookedMs - memory.lowSinceMs);
  return hold('steady', 'the load is between the thresholds');
}

function growth(policy: Policy, memory: AutoscalerState, seen: ClusterLoadMetrics): ScalingDecision {
  const { grow, hotPartition, maxNodes } = policy;
  const high = LOAD_SIGNALS.filter((signal) => memory.highSinceMs[signal] !== undefined);
  const due = high.filter((signal) => memory.lookedMs - (memory.highSinceMs[signal] ?? Infinity) >= grow.forMs);
  const text = (due.length > 0 ? due : high)
    .map(
      (signal) =>
        `${formatLoadSignal(signal, seen[signal])} is above ${valueText(signal, grow.thresholds[signal] ?? 0)}`,
    )
    .join(', ');
  const limits = due.map((signal) => limitingDatabase(policy, seen, signal));
  // Sharding frees no space while every node stores all data.
  const shardable = limits.find(
    (limit, at) => limit && !reasonNotToShard(policy, limit) && (due[at] !== 'disk' || maxNodes > limit.copies),
  );
  if (shardable !== undefined) {
    const { db } = shardable;
    const why = `${text}, because of the unsharded database ${db}`;
    return paused(memory, grow.pauseMs, why) ?? { action: 'shard', db, reason: 'unsharded', text: why };
  }
  const [limit] = limits;
  const reason = limit && reasonNotToShard(policy, limit);
  if (reason !== undefined && !limits.includes(undefined))
    return hold('unsharded', `${text}, but more nodes cannot help the unsharded database ${limit?.db}, and ${reason}`);
  if (seen.nodes >= maxNodes) return hold('at-max', `${text}, but max-nodes is ${maxNodes}`);
  if (due.length === 0) return hold('rising', `${text}, but for less than ${timeText(grow.forMs)}`);
  if (seen.hotPartition >= hotPartition && !due.includes('disk')) {
    const share = Math.round(100 * seen.hotPartition);
    return hold('hot-partition', `${text}, but one partition has ${share} % of all accesses: torc hot lists its keys`);
  }
  return paused(memory, grow.pauseMs, text) ?? { action: 'add', reason: 'high', text };
}

function reasonNotToShard({ mayShard }: Policy, { db, obstacle }: UnshardedDatabaseLoad): string | undefined {
  if (!mayShard.includes(db))
    return `the policy does not allow sharding it: add ${db} to may-shard, or run torc db shard ${db}`;
  return obstacle === null ? undefined : `${OBSTACLES[obstacle]}: see torc db`;
}

/** Returns the unsharded database, if any, whose load alone keeps the signal high. More nodes cannot lower it. */
function limitingDatabase(
  policy: Policy,
  { unsharded = [] }: ClusterLoadMetrics,
  signal: LoadSignal,
): UnshardedDatabaseLoad | undefined {
  const share = Math.min(policy.hotPartition, DOMINANT_SHARE);
  return unsharded.find(({ accesses, disk }) =>
    signal === 'disk' ? disk > (policy.grow.thresholds.disk ?? Infinity) : accesses >= share,
  );
}

function shrinking(
  { grow, minNodes, shrink }: Policy,
  memory: AutoscalerState,
  seen: ClusterLoadMetrics,
  lowMs: number,
): ScalingDecision {
  const text = 'the load is below all thresholds';
  const nodes = storingNodes(seen);
  if (nodes <= minNodes) return hold('at-min', `${text}, and min-nodes is ${minNodes}`);
  const needed = neededForReplicas(seen, text);
  if (needed !== undefined) return needed;
  if (lowMs < shrink.forMs) return hold('falling', `${text}, but for less than ${timeText(shrink.forMs)}`);
  const after = (signal: LoadSignal): number => (seen[signal] * nodes) / (nodes - 1);
  const tight = LOAD_SIGNALS.find((signal) => after(signal) > HEADROOM * (grow.thresholds[signal] ?? Infinity));
  if (tight !== undefined)
    return hold('no-headroom', `removing a node would raise the load to ${formatLoadSignal(tight, after(tight))}`);
  return degraded(seen) ?? paused(memory, shrink.pauseMs, text) ?? { action: 'remove', reason: 'low', text };
}

function neededForReplicas(seen: ClusterLoadMetrics, text: string): ScalingDecision | undefined {
  const { replicas } = seen;
  if (storingNodes(seen) > replicas) return undefined;
  return hold('at-min', `${text}, but each of the ${replicas} replicas needs a node`);
}

function storingNodes({ nodes, withoutReplicas = [] }: ClusterLoadMetrics): number {
  return nodes - withoutReplicas.length;
}

function degraded({ isReplicated, silent }: ClusterLoadMetrics): ScalingDecision | undefined {
  if (silent === 0 && isReplicated) return undefined;
  return hold(
    'degraded',
    `a node could be removed, but ${silent > 0 ? 'a member is unreachable' : 'a partition is missing a replica'}`,
  );
}

function paused({ changedMs, lookedMs }: AutoscalerState, pauseMs: number, text: string): ScalingDecision | undefined {
  const leftMs = changedMs + pauseMs - lookedMs;
  return leftMs > 0 ? hold('paused', `${text}, but scaling is paused for another ${timeText(leftMs)}`) : undefined;
}

function hasMajority({ coversMostReplicas, nodes, silent }: ClusterLoadMetrics): boolean {
  return coversMostReplicas ?? 2 * silent < nodes;
}

function hold(reason: DecisionReason, text: string): ScalingDecision {
  return { action: 'hold', reason, text };
}

function timeText(ms: number): string {
  return ms < 120_000 ? `${Math.ceil(ms / 1000)} s` : `${Math.ceil(ms / 60_000)} min`;
}
