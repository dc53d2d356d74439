/** The server's interface to the ring: scans, members and key locations. Commands with keys use `RouterApi` instead. */
import type { Clock } from '@torc/base/ports/clock';
import type { Level } from '@torc/base/consistency-level';
import { hasFormats } from '@torc/cluster/format-upgrades';
import { quiescedMembersOf } from '@torc/cluster/topology/out-of-service';
import type { Member as TopologyMember, PlacedReplica, Topology } from '@torc/cluster/topology/topology';
import { awaitFormats, obstacleToFormats } from '@torc/ring/membership/agreed-formats';
import type { GossipStats } from '@torc/ring/membership/gossip-host';
import type { RejectedOutcome } from '@torc/ring/outcome';
import type { PeerLinkStats } from '@torc/ring/peers/peers';
import type { ReplicaRecovery } from '@torc/ring/replication/recovery/replica-recovery';
import { WaitCommandReplicaCounter } from '@torc/ring/replication/wait-command-replica-counter';
import type { MembershipChangeStatus } from '@torc/ring/membership/change-results';
import type { FeedEdit, FeedQuery, FeedShare } from '@torc/wire/peer/feed-messages';
import type { RequestCounts } from '@torc/ring/routing/request-counts';
import type { ScannedKeys, ScanPageRequest } from '@torc/ring/scan/ring-scan';
import type { SnapshotPage, SnapshotPageRequest } from '@torc/ring/scan/ring-snapshots';
import type { RecoveryState } from '@torc/ring/membership/recovery-status';
import type { ReplicaComparisonStats } from '@torc/ring/anti-entropy/anti-entropy';
import { slotRanges, type SlotRange, type LocalKeyFilter, localKeyFilter } from '@torc/ring/routing/slot-ranges';
import type { ScalableRing } from './autoscale/scalable-ring.ts';
import type { NamePage } from '@torc/node/store/name-walk';
import type { PositionsToRead } from '@torc/ring/scan/page-sources';
import type { NamePageRequest } from '@torc/ring/scan/ring-names';
import type { RingSearchRequest } from '@torc/ring/scan/ring-search';
import type { RingMember } from './member.ts';
import { DatabaseApi } from './layout/database-api.ts';
import { DcApi } from './moves/dc-api.ts';
import { MembershipApi } from './moves/membership-api.ts';
import { type CrossSlotStatus, crossSlotStatus } from './status/cross-slot-status.ts';
import { type WaitingHints, waitingHints } from './status/hint-status.ts';
import { type FailureDomainReport, failureDomainReport } from './status/failure-domain-status.ts';
import { type MoveStatus, moveStatus } from './status/move-status.ts';
import { QuiesceApi } from './balancing/quiesce-api.ts';
import { unreachableLeaders } from './status/link-status.ts';
import { canServeCommands, isInSyncWithMembers, routesToPreferredLeaders } from './status/readiness.ts';
import { comparePartition, type PartitionComparisonReport } from './status/compare-partition.ts';
import { explainKeyOnRing } from './status/explain-key-on-ring.ts';
import {
  leaderStatus,
  memberStatuses,
  ringStatus,
  type LeaderStatus,
  type MemberStatus,
  type RingStatus,
} from './status/ring-status.ts';
import { surveyReplicasOf } from './status/replica-survey.ts';
import { type RestartScope, type RollingRestartStatus, rollingRestartStatus } from './status/rollout.ts';
import { ScalableRingAdapter } from './autoscale/scalable-ring-adapter.ts';
import { TopologyApi } from './moves/topology-api.ts';

export type { LocalKeyFilter, Level, RejectedOutcome, SlotRange, Topology };

/**
 * Maximum time that a new member waits for leadership to move to the preferred replicas before it reports `isJoined`.
 */
const BALANCE_MS = 15_000;

export interface RingApiOptions {
  readonly deadlineMs: number;
}

export const DEFAULT_RING_API_OPTIONS: RingApiOptions = { deadlineMs: 3000 };

export interface RingStats {
  readonly members: readonly MemberStatus[];
  readonly recoveryStatus: RecoveryState;
  readonly epoch: number;
  /** Catch-ups of this node's replicas since the start, by outcome. */
  readonly exchanges: ReadonlyMap<string, number>;
  readonly requests: RequestCounts;
  readonly links: readonly PeerLinkStats[];
  readonly gossip: GossipStats;
  readonly hints: readonly WaitingHints[];
  /** Tombstones older than this time (ms since 1970) may be purged. 0 means that none may. */
  readonly horizonMs: number;
  readonly leaders: LeaderStatus;
  readonly comparisons: ReplicaComparisonStats;
  readonly moves: MoveStatus;
  readonly changes: readonly MembershipChangeStatus[];
  readonly crossSlot: CrossSlotStatus;
}

export class RingApi {
  readonly options: RingApiOptions;
  readonly topology: TopologyApi;
  readonly growth: MembershipApi;
  readonly dcs: DcApi;
  readonly quiesce: QuiesceApi;
  readonly databases: DatabaseApi;
  readonly scaled: ScalableRing;
  readonly replicaCounter: WaitCommandReplicaCounter;
  readonly #member: RingMember;
  readonly #clock: Clock;
  #hasServed = false;
  #syncedMs: number | undefined;
  /** The members that are quiesced, with their end times. Cached per topology, because it is used on the read path. */
  #quiesced: { readonly topology: Topology; readonly untilMs: ReadonlyMap<number, number> } | undefined;

  constructor(member: RingMember, clock: Clock, options: RingApiOptions = DEFAULT_RING_API_OPTIONS) {
    this.#member = member;
    this.#clock = clock;
    this.options = options;
    this.topology = new TopologyApi(member);
    this.growth = new MembershipApi(member, clock);
    this.dcs = new DcApi(member, this.growth, clock);
    this.quiesce = new QuiesceApi(member, this.growth, clock);
    this.databases = new DatabaseApi(member, this.growth, clock);
    this.scaled = new ScalableRingAdapter(member, this.growth, this.databases);
    this.replicaCounter = new WaitCommandReplicaCounter(member, clock);
  }

  /** Returns an interface to the same member, whose requests have another timeout. */
  withDeadline(deadlineMs: number): RingApi {
    return new RingApi(this.#member, this.#clock, { deadlineMs });
  }

  /** Returns one page of a database's keys (`docs/internals/scan.md`). */
  scan(request: Omit<ScanPageRequest, 'deadlineMs'>): Promise<ScannedKeys | RejectedOutcome> {
    return this.#member.scans.page({ ...request, deadlineMs: this.#deadlineMs() });
  }

  /** Returns one page of a database's keys in name order (`docs/internals/key-index.md`). */
  names(request: Omit<NamePageRequest, 'deadlineMs'>): Promise<NamePage | RejectedOutcome> {
    return this.#member.names.page({ ...request, deadlineMs: this.#deadlineMs() });
  }

  /** Reads a page of the keys in one snapshot of a partition. */
  snapshotPage(request: Omit<SnapshotPageRequest, 'deadlineMs'>): Promise<SnapshotPage | RejectedOutcome> {
    return this.#member.snapshots.page({ ...request, deadlineMs: this.#deadlineMs() });
  }

  /** Counts a database's keys, including expired ones that are still stored. */
  countKeys(request: Omit<PositionsToRead, 'deadlineMs'>): Promise<number | RejectedOutcome> {
    return this.#member.keyCounts.count({ ...request, deadlineMs: this.#deadlineMs() });
  }

  /** Runs a task of a search wherever the database's rows are, and resolves to the answers. */
  search(request: Omit<RingSearchRequest, 'timeoutMs'>): Promise<readonly Uint8Array[] | RejectedOutcome> {
    return this.#member.searches.ask({ ...request, timeoutMs: this.options.deadlineMs });
  }

  editFeed(db: number, edit: FeedEdit): Promise<RejectedOutcome | undefined> {
    return this.#member.feeds.edit(db, edit, this.#deadlineMs());
  }

  /** Whether a member has announced a lower protocol. */
  hasMemberBelow(protocol: number): boolean {
    return this.#member.peers.protocols.anyKnownToLack(protocol);
  }

  /** Returns `undefined` if the ring has agreed on the formats of a protocol, and otherwise the reason. */
  obstacleToFormats(protocol: number): string | undefined {
    return hasFormats(this.#member.ring.topology, protocol) ? undefined : obstacleToFormats(this.#member, protocol);
  }

  /** Like `obstacleToFormats`, but waits if the ring is about to agree. */
  awaitFormats(protocol: number): Promise<string | undefined> {
    const { peers, ring } = this.#member;
    return awaitFormats({ clock: this.#clock, peers, ring }, protocol);
  }

  /** See `RingFeeds.read`. */
  readFeed(db: number, query: FeedQuery, timeoutMs?: number): Promise<readonly FeedShare[] | RejectedOutcome> {
    return this.#member.feeds.read(db, query, this.#deadlineMs(timeoutMs));
  }

  /** Describes a key's partition, each replica's record, and the result of a read at this level. */
  explain(bucket: number, key: Uint8Array, level: Level): Promise<string[]> {
    return explainKeyOnRing(this.#member, bucket, key, level, this.#deadlineMs());
  }

  /** Compares a partition that this node leads with its followers. Resolves to `undefined` if it does not exist. */
  compare(
    placementClass: string,
    index: number,
    aim: 'verify' | 'repair',
  ): Promise<PartitionComparisonReport | undefined> {
    return comparePartition(this.#member, placementClass, index, aim);
  }

  /** Starts comparing and repairing all partitions that this node leads. Returns the number that are queued. */
  repairAll(): number {
    return this.#member.leaders.antiEntropy.repairAll();
  }

  /** The number of partitions that are still queued by `repairAll`. */
  get queuedRepairs(): number {
    return this.#member.leaders.antiEntropy.queued;
  }

  get sentinelMaster(): RingMember['sentinelMaster'] {
    return this.#member.sentinelMaster;
  }

  get reports(): RingMember['reports'] {
    return this.#member.reports;
  }

  get lostWrites(): Pick<RingMember['lostWrites'], 'saved' | 'accept'> {
    return this.#member.lostWrites;
  }

  get uncertainWrites(): Pick<RingMember['uncertainWrites'], 'saved' | 'accept'> {
    return this.#member.uncertainWrites;
  }

  /** The operations that the CLI command `torc recover` uses to recover partitions that cannot elect a leader. */
  get recovery(): Pick<ReplicaRecovery, 'reports' | 'recover'> {
    return this.#member.leaders.recovery;
  }

  get scripts(): Pick<RingMember['scripts'], 'send'> {
    return this.#member.scripts;
  }

  /** The numbers of the ring's databases. */
  get buckets(): readonly number[] {
    return this.#member.ring.topology.buckets.map(({ db }) => db);
  }

  monotonicMs(): number {
    return this.#clock.monotonicMs();
  }

  wallMs(): number {
    return this.#member.node.wallMs();
  }

  get clusterId(): string {
    return this.#member.ring.topology.clusterId;
  }

  get epoch(): number {
    return this.#member.ring.epoch;
  }

  get members(): readonly TopologyMember[] {
    return this.#member.ring.topology.members;
  }

  get actor(): number {
    return this.#member.ring.actor;
  }

  nameOf(actor: number): string {
    return this.#member.node.nameOf(actor);
  }

  /** A member's availability zone, which is its rack. A ring whose members all have the same rack has no zones. */
  zoneOf(actor: number): string | undefined {
    const rack = this.#member.ring.member(actor)?.rack;
    return this.members.some((other) => other.rack !== rack) ? rack : undefined;
  }

  /** Returns the name of the member that load balancing has chosen to lead the partition, if any. */
  steeredTo(partition: number): string | undefined {
    const actor = this.#member.heat.steering.get(partition);
    return actor === undefined ? undefined : this.nameOf(actor);
  }

  isDown(actor: number): boolean {
    return actor !== this.actor && this.#member.peers.isDown(actor);
  }

  /** Whether the member is slow, or on probation after that. */
  isSlow(actor: number): boolean {
    return this.#member.slowMembers.verdictOf(actor) !== undefined;
  }

  isQuiesced(actor: number): boolean {
    const { topology } = this.#member.ring;
    if (this.#quiesced?.topology !== topology) this.#quiesced = { topology, untilMs: quiescedMembersOf(topology, 0) };
    const untilMs = this.#quiesced.untilMs.get(actor);
    return untilMs !== undefined && untilMs > this.#clock.wallMs();
  }

  get recoveryStatus(): RecoveryState {
    return this.#member.recoveryStatus.state;
  }

  /**
   * Whether clients may be sent to this node. It stays true during elections, because commands simply wait for the new
   * leader. It becomes false when the node is about to be removed, and while it has `unreachableLeaders`.
   */
  get isReady(): boolean {
    this.#hasServed ||= canServeCommands(this.#member);
    if (!this.#hasServed || this.recoveryStatus !== 'sound' || this.growth.isDraining) return false;
    return this.unreachableLeaders.length === 0;
  }

  /** The leaders that other members reach, but this one does not. */
  get unreachableLeaders(): readonly string[] {
    return unreachableLeaders(this.#member);
  }

  /**
   * Whether replication's timer ticks are paused, because all peers are up, all local replicas have leaders, and no
   * work is pending.
   */
  get isIdle(): boolean {
    return this.#member.leaders.isIdle;
  }

  /**
   * Whether this member is ready, is connected to all other members, and has brought the followers of every partition
   * that it leads up to date.
   */
  get isJoined(): boolean {
    const names = this.members.map(({ id }) => id);
    if (!this.isReady || !isInSyncWithMembers(this.#member, names)) return false;
    this.#syncedMs ??= this.monotonicMs();
    // In a new ring, also wait until each partition is led by its preferred leader, for at most `BALANCE_MS`. Otherwise
    // the first clients would cache a slot map that is about to change.
    const isNew = this.#member.node.identity.boot === 1 && this.monotonicMs() - this.#syncedMs < BALANCE_MS;
    return !isNew || routesToPreferredLeaders(this.#member);
  }

  /**
   * Reports, for a rolling restart, whether this member or its host may stop, and whether it has caught up. It queries
   * the leaders of the affected partitions.
   */
  async rolloutStatus(scope: RestartScope): Promise<RollingRestartStatus> {
    const { self, topology } = this.#member.ring;
    const onHost = topology.members.filter(({ host }) => host === self?.host).map(({ actor }) => actor);
    const actors = scope === 'host' ? onHost : [this.actor];
    const held = await surveyReplicasOf(this.#member, actors);
    return rollingRestartStatus(held, actors, quiescedMembersOf(this.#member.ring.topology, this.#clock.wallMs()));
  }

  /** Resolves to false only if every member confirms that it holds no hints. */
  async mayHaveHints(): Promise<boolean> {
    const reports = await this.#member.databases.collect();
    return [...reports.values()].some((report) => typeof report === 'string' || report.hints > 0);
  }

  status(): RingStatus {
    return ringStatus(this.#member);
  }

  failureDomains(): FailureDomainReport {
    return failureDomainReport(this.#member);
  }

  /** Returns the figures needed for metrics and logs. This is cheaper than calling `status`. */
  figures(): RingStats {
    const { leaders, peers, recoveryStatus, ring, router } = this.#member;
    return {
      members: memberStatuses(this.#member),
      recoveryStatus: recoveryStatus.state,
      epoch: ring.epoch,
      exchanges: leaders.counts.catchUps,
      requests: router.counts,
      hints: waitingHints(this.#member),
      horizonMs: this.#member.horizon.purgesBeforeMs,
      links: peers.links(),
      gossip: this.#member.gossip.figures(),
      leaders: leaderStatus(this.#member),
      comparisons: leaders.antiEntropy.figures,
      moves: moveStatus(this.#member),
      changes: this.growth.list(),
      crossSlot: crossSlotStatus(this.#member),
    };
  }

  /**
   * Returns the Redis Cluster slot ranges of a database with their replicas. Replicas that are down are listed last.
   */
  slots(bucket: number): readonly SlotRange[] {
    return slotRanges(this.#member.ring.topology, bucket, (actor) => this.isDown(actor));
  }

  /** Returns the replicas that hold a database's keys at a ring position (hash), in order of preference. */
  replicasAt(bucket: number, position: number): readonly PlacedReplica[] {
    return this.#member.ring.locateAt(bucket, position)?.placement.replicas ?? [];
  }

  /**
   * Tests whether this member has a replica of the keys at a ring position (hash). The result is a snapshot, which
   * later topology changes do not affect.
   */
  get localKeyFilter(): LocalKeyFilter {
    return localKeyFilter(this.#member.ring.topology, this.actor);
  }

  #deadlineMs(timeoutMs: number = this.options.deadlineMs): number {
    return this.#clock.monotonicMs() + timeoutMs;
  }
}
