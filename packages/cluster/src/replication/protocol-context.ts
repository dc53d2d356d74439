/**
 * The options, injected dependencies and state that are shared by the components of the replication protocol on one
 * node.
 */
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { StallWarningTracker } from '../failure/stall-warning-tracker.ts';
import type {
  ReplicaComparisonRequest,
  RunningReplicaComparison,
  ReplicaStore,
  SstableTransferHost,
} from './changes.ts';
import type { ElectionCause } from './election/election-cause.ts';
import { type PlantedReplicationBugs, plantedReplicationBugsOf } from './planted-bugs.ts';
import { TombstonePurgeHorizon } from './tombstone-purge-horizon.ts';
import { IncomingStream } from './follower/incoming-stream.ts';
import { REPLICATION_LIMITS } from './codec/limits.ts';
import { type PersistedReplicationStreamState, stateAfterLeavingReplicationStream } from './persisted-state.ts';
import type { LeaderState } from './leader/leader-state.ts';
import { DISK_FULL_FLAG } from './messages.ts';
import { Outbox } from './outbox.ts';
import { AdaptiveTimeout } from './adaptive-timeout.ts';
import type { ReplicaConfiguration, Replica } from './replica.ts';
import { SavedReplyMemoryBudget } from './saved-reply-memory-budget.ts';
import type { RequestLogLimits, RequestLog } from './request-log.ts';
import type { Term } from './term.ts';

export interface LeaderOptions extends RequestLogLimits {
  /**
   * Lease duration: after acknowledging a leader, a follower votes for no other node for this long. Safety requires the
   * same value on all nodes.
   */
  readonly leaseMs: number;
  /** How long a leader waits for a majority of the replicas to respond before it steps down. */
  readonly stuckMs: number;
  /** Maximum size of a partition's backlog: the recent changes whose keys it keeps so that followers can catch up. */
  readonly backlogBytes: number;
  /**
   * Interval for trimming each replica's list of recently changed keys (its backlog), and for checking whether other
   * replicas are absent.
   */
  readonly backlogReviewMs: number;
  /** Memory limit, across all partitions, for tracking the keys that changed while a replica was absent. */
  readonly missedKeysBytes: number;
  /** Memory limit, across all partitions, for the replies that are kept for retries. */
  readonly allReplyBytes: number;
  /** Maximum payload of a message, and therefore of one command's changes. */
  readonly messageBytes: number;
}

export const LEADER_OPTIONS: LeaderOptions = {
  leaseMs: 100,
  stuckMs: 1000,
  backlogBytes: 256 * 1024,
  backlogReviewMs: 1000,
  missedKeysBytes: 64 * 1024 * 1024,
  maxRequestIds: 4096,
  replyBytes: 4 * 1024 * 1024,
  retryMs: 5000,
  allReplyBytes: 64 * 1024 * 1024,
  messageBytes: REPLICATION_LIMITS.changesBytes,
};

export type RateLimitedWorkKind = 'catch-up' | 'hints';

/**
 * `out-of-service`: the node is quiesced, or its data centre is out of service. `slow` and `recovering`: see
 * `../failure/slowness.ts`.
 */
export type ReasonNotToLead = 'out-of-service' | 'slow' | 'recovering';

export interface ReplicationProtocolDeps {
  readonly node: number;
  readonly boot: number;
  readonly store: ReplicaStore;
  readonly options: LeaderOptions;
  readonly probe: TestInstrumentationProbe;
  /** Returns a hybrid logical clock timestamp greater than any that this node has issued or seen. */
  readonly stamp: () => number;
  readonly nowMs: number;
  /**
   * The number of times that this process has restarted the replication protocol because a write to disk was rejected.
   */
  readonly restartCount?: number;
  /**
   * Called when a local replica's catch-up ends: with no changes (`equal`), with changes (`complete`), or because its
   * full copy was interrupted (`aborted`).
   */
  readonly onCatchUp?: (outcome: 'equal' | 'complete' | 'aborted') => void;
  /** Called when this node starts an election. */
  readonly onElection?: (cause: ElectionCause) => void;
  /** Called as soon as this node may run a partition's commands. The notice `serves` is delivered later. */
  readonly onElected?: (partition: number) => void;
  /** Whether the local copy has a damaged block that has not been discarded yet. */
  readonly isDamaged?: (partition: number) => boolean;
  /**
   * Starts to compare the local replica with a follower's, to find the key ranges that differ. If this function is
   * omitted, all key ranges are treated as different.
   */
  readonly compare?: (request: ReplicaComparisonRequest) => RunningReplicaComparison;
  /**
   * Whether the leader of `term` may overwrite a complete replica that does not follow it yet. If not, the
   * leader is rejected, and probes again. Default: always.
   */
  readonly mayFollow?: (replica: Replica, term: Term) => boolean;
  /** Called when the replica has stopped following or leading. `mayFollow` will soon be asked about the next leader. */
  readonly onLeaderLost?: (replica: Replica) => void;
  /** Called when the configuration `next` has taken the replica from this node. Its records are still stored. */
  readonly onDropped?: (replica: Replica, next: ReplicaConfiguration) => void;
  /** Transfers table files for a full copy. If omitted, full copies are sent as individual records. */
  readonly tables?: SstableTransferHost;
  /** Runs `work` now, or returns false to have it retried on the next tick. Default: no pacing. */
  readonly pace?: (kind: RateLimitedWorkKind, work: () => void) => boolean;
  /**
   * Whether any commands of this node's clients are blocked. If so, hinted writes are delivered to their leaders
   * without throttling, because the blocked commands may be waiting for that delivery.
   */
  readonly holdsCommands?: () => boolean;
  /** Whether the ring is under client load. If so, leadership is transferred gradually. */
  readonly hasClients?: () => boolean;
  /**
   * Asks the host node to resume timer ticks, which it pauses while the protocol is idle. Called when work arises for a
   * reason other than a message or a command.
   */
  readonly wake?: () => void;
  /** Asks for another `flush` in the next event-loop turn. Without it, catch-up continues on the next tick. */
  readonly flushSoon?: () => void;
  /** Runs the merge of a hint, or returns false if this turn has no time left. `HintedHandoff.deliver` retries. */
  readonly attemptMerge?: (merge: () => void) => boolean;
  /** Whether new hints may wait for the next tick. Default: they are delivered in every turn. */
  readonly batchesHints?: boolean;
  /** Tracks which nodes, including this one, have warned that their event loop will stall. */
  readonly busy?: StallWarningTracker;
}

/**
 * Replication streams are numbered, and the numbers must keep increasing even if the protocol is restarted within one
 * process. Each restart therefore gets a new range of stream numbers. This is the size of that range.
 */
const STREAMS_PER_RESTART = 2 ** 24;

export const COMPARISON_WITH_ALL_RANGES_DIFFERING: RunningReplicaComparison = { differing: 'all' };

const NO_TABLES: SstableTransferHost = {
  suit: () => false,
  send: () => ({ hasBegun: false, left: 'failed' }),
  isInstalling: () => false,
};

const MAX_DOUBLINGS = 3;

function atOnce(_kind: RateLimitedWorkKind, work: () => void): boolean {
  work();
  return true;
}

export class ReplicationProtocolContext {
  readonly node: number;
  /** The node's boot number. It is greater than in any earlier start of the node, even one on another disk. */
  readonly boot: number;
  readonly store: ReplicaStore;
  readonly options: LeaderOptions;
  readonly probe: TestInstrumentationProbe;
  readonly stamp: () => number;
  readonly onCatchUp: ReplicationProtocolDeps['onCatchUp'];
  readonly onElection: ReplicationProtocolDeps['onElection'];
  readonly onElected: ReplicationProtocolDeps['onElected'];
  readonly isDamaged: (partition: number) => boolean;
  readonly compare: (request: ReplicaComparisonRequest) => RunningReplicaComparison;
  readonly pace: (kind: RateLimitedWorkKind, work: () => void) => boolean;
  readonly mayFollow: (replica: Replica, term: Term) => boolean;
  readonly #onLeaderLost: ReplicationProtocolDeps['onLeaderLost'];
  readonly onDropped: (replica: Replica, next: ReplicaConfiguration) => void;
  readonly tables: SstableTransferHost;
  readonly holdsCommands: () => boolean;
  readonly hasClients: () => boolean;
  readonly wake: () => void;
  readonly flushSoon: () => void;
  readonly attemptMerge: (merge: () => void) => boolean;
  readonly batchesHints: boolean;
  readonly busy: StallWarningTracker;
  /**
   * The reasons why each node should not lead (`Ack.condition` bits), including this node. Nodes with none are omitted.
   */
  readonly conditions: Map<number, number> = new Map();
  /** Nodes that lead only as a last resort. */
  avoided: ReadonlyMap<number, ReasonNotToLead> = new Map();
  /** See `ReplicaMaintenance.freeze`. */
  isFrozen: (partition: number) => boolean = () => false;
  readonly flaws: PlantedReplicationBugs;
  readonly replicas: Map<number, Replica> = new Map();
  /**
   * The replicas whose lists of recently changed keys `BacklogRetention` must trim periodically. A replica is added
   * when it begins to lead or follow.
   */
  readonly reviewed: Set<Replica> = new Set();
  /** The replica configuration of every partition, including partitions of which this node has no replica. */
  readonly placements: Map<number, ReplicaConfiguration> = new Map();
  readonly outbox: Outbox;
  readonly replyBudget: SavedReplyMemoryBudget;
  readonly timeouts: AdaptiveTimeout = new AdaptiveTimeout();
  readonly horizon: TombstonePurgeHorizon = new TombstonePurgeHorizon();
  /**
   * The state of this node's outgoing replication stream: the sequence numbers of its last append and of its last
   * committed append. There is a single sequence for all the partitions that this node leads, and for all their
   * followers.
   */
  readonly ownStream: PersistedReplicationStreamState;
  /** The monotonic time at which the host node's current call into the protocol began. */
  nowMs = 0;
  /** Whether any local replica may be without a leader. While this is false, timer ticks skip the election timeouts. */
  mayLackLeaders = true;
  /**
   * Whether any partition may need to transfer its leadership. While this is false, timer ticks do not search for such
   * partitions.
   */
  mayNeedHandOver = false;
  /** Whether a follower may have to be suspended or resumed. While this is false, timer ticks do not check that. */
  mayNeedSuspension = false;
  /**
   * After startup, this node grants no vote before this time. Leases are not persisted, so the node must wait until any
   * lease that it granted before the restart has expired (I5).
   */
  graceEndMs: number;
  /** When this instance of the protocol was created. */
  readonly startedMs: number;

  /**
   * All replication streams that this instance of the protocol opens get numbers above this value. Streams that an
   * earlier instance opened in the same process, before the protocol was restarted, have numbers up to this value.
   */
  readonly streamsBefore: number;

  constructor(deps: ReplicationProtocolDeps) {
    const { node, boot, store, options, probe, stamp, nowMs, onCatchUp, isDamaged, compare, restartCount = 0 } = deps;
    const requestLogs = (): RequestLog[] => [...this.replicas.values()].map(({ requests }) => requests);
    this.replyBudget = new SavedReplyMemoryBudget(options.allReplyBytes, options.maxRequestIds, requestLogs);
    this.compare = compare ?? (() => COMPARISON_WITH_ALL_RANGES_DIFFERING);
    this.mayFollow = deps.mayFollow ?? (() => true);
    this.#onLeaderLost = deps.onLeaderLost;
    this.onDropped = deps.onDropped ?? (() => {});
    this.tables = deps.tables ?? NO_TABLES;
    this.pace = deps.pace ?? atOnce;
    this.holdsCommands = deps.holdsCommands ?? (() => false);
    this.hasClients = deps.hasClients ?? (() => false);
    this.wake = deps.wake ?? (() => {});
    this.flushSoon = deps.flushSoon ?? (() => {});
    this.attemptMerge = deps.attemptMerge ?? ((merge) => atOnce('hints', merge));
    this.batchesHints = deps.batchesHints ?? false;
    this.busy = deps.busy ?? new StallWarningTracker();
    this.node = node;
    this.boot = boot;
    this.store = store;
    this.options = options;
    this.outbox = new Outbox(options.messageBytes);
    this.probe = probe;
    this.stamp = stamp;
    this.onCatchUp = onCatchUp;
    this.onElection = deps.onElection;
    this.onElected = deps.onElected;
    this.isDamaged = isDamaged ?? (() => false);
    this.flaws = plantedReplicationBugsOf(probe);
    this.nowMs = nowMs;
    this.graceEndMs = nowMs + options.leaseMs;
    this.startedMs = nowMs;
    this.streamsBefore = restartCount * STREAMS_PER_RESTART;
    this.ownStream = new IncomingStream(node, { boot, count: this.streamsBefore }).mark;
  }

  /** The other nodes with a replica of the partition. */
  replicasOf(partition: number): number[] {
    const replicas = this.placements.get(partition)?.replicas ?? [];
    return replicas.filter(({ node }) => node !== this.node).map(({ node }) => node);
  }

  hasCondition(node: number, flag: number): boolean {
    return ((this.conditions.get(node) ?? 0) & flag) !== 0;
  }

  /** Those of the leader and its caught-up followers whose disks are not full. */
  replicasWithRoom({ group }: LeaderState): number[] {
    const caughtUp = [this.node, ...(group?.followers ?? []).map(({ to }) => to)];
    return caughtUp.filter((node) => !this.hasCondition(node, DISK_FULL_FLAG));
  }

  /** The election timeout. It doubles after each failed election, since the other nodes may be slow. */
  electionMs({ electionAttempts }: Replica): number {
    const doublings = Math.min(Math.max(electionAttempts - 1, 0), MAX_DOUBLINGS);
    return Math.max(2 * this.options.leaseMs * 2 ** doublings, this.timeouts.extraMs);
  }

  /** Makes the replica leaderless and saves its log position. It campaigns after `waitMs` unless a leader appears. */
  stopFollowing(replica: Replica, waitMs: number): void {
    const { role } = replica;
    if (role.kind === 'follower') role.incoming.rejected.add(replica.partition);
    if (role.kind === 'follower' && role.copying !== undefined) this.onCatchUp?.('aborted');
    if (!this.flaws.positionRises) replica.copy = stateAfterLeavingReplicationStream(replica.copy);
    this.mayLackLeaders = true;
    this.wake();
    replica.role = { kind: 'leaderless', dueMs: this.nowMs + waitMs };
    replica.votedMs = Number.NEGATIVE_INFINITY;
    this.store.markPartition(replica.partition, replica.mark);
    if (role.kind === 'follower' || role.kind === 'leader') this.#onLeaderLost?.(replica);
  }
}
