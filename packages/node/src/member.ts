/** Composes the parts that a node needs as a member of a ring: peers, topology, replication, routing and balancing. */
import type { Disk } from '@torc/base/ports/disk';
import type { Random } from '@torc/base/ports/random';
import {
  DEFAULT_PEER_PROTOCOL_FEATURES,
  FEATURE_LUA_FUNCTIONS,
  type PeerIdentity,
  FEATURE_DASHBOARD_REPORTS,
  type Transport,
  FEATURE_ACL_USERS,
} from '@torc/base/ports/transport';
import { PeerSilenceDetector } from '@torc/cluster/failure/detector';
import { MIN_FORMAT_FOR_TRANSACTIONS, type Topology } from '@torc/cluster/topology/topology';
import { isShardingRequested } from '@torc/cluster/layout/change-state';
import { isShardingLayoutChangeManualOnly } from '@torc/cluster/layout/shard-on-growth';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import { HeatBalancer } from './balancing/heat-balancer.ts';
import { LeaderToClientAffinity } from './balancing/leader-to-client-affinity.ts';
import { DatabaseSurvey } from './databases/database-survey.ts';
import { CollectionPageRelocator } from './layout/collection-page-relocator.ts';
import { MultiSlotUsageExchange } from './databases/multi-slot-usage-exchange.ts';
import { obstacleToSharding } from './databases/multi-slot-usage-record.ts';
import { ShardingLayoutChangeDriver } from './layout/change-driver.ts';
import { ShardingLayoutSwitchParticipant } from './layout/switch-participant.ts';
import { EvictionPeers } from './eviction/eviction-peers.ts';
import { DEFAULT_HINT_POLICY, type HintPolicy } from './hints/hint-policy.ts';
import { RingLevels } from './levels/ring-levels.ts';
import type { CommitLogBatchListener, NodeParts } from './node-parts.ts';
import { ringLoadOf } from './pacing/ring-load.ts';
import { registerFetchRecordHandler } from './peers/fetch-record.ts';
import { TombstoneHorizon } from './replication/tombstone-horizon.ts';
import { PartitionSplitProposer } from './membership/partition-split-proposer.ts';
import { ReplicationHost, type ReplicationHostDeps } from './replication/replication-host.ts';
import type { LeaderPlacementPolicy, NoMajorityPolicy, CommandRunner } from './request.ts';
import { LeaderWriteScope } from './routing/leader-write-scope.ts';
import { Router } from './routing/router.ts';
import { ScriptBroadcast } from './routing/script-broadcast.ts';
import { BlockingWaitRelay } from './routing/blocking-wait-relay.ts';
import type { RecordStore } from './store/record-store.ts';
import type { HybridTimestampSource } from './time/hybrid-timestamp-source.ts';
import type { PickNodeDependencies } from './shared-parts.ts';
import type { TorcNode } from './node.ts';
import { Deadlines } from './time/deadlines.ts';
import { RingKeyChangeRelay } from './tracking/ring-key-change-relay.ts';
import { MAX_CLOCK_SKEW_MS } from './peers/receive-message.ts';
import { PeerDashboardReports } from './peers/peer-dashboard-reports.ts';
import { warnOfLargeRecords } from './peers/large-record-stall-warnings.ts';
import { Peers } from './peers/peers.ts';
import { actorIdHandshakeFeature } from './peers/unknown-peers.ts';
import { RingView } from './membership/ring-view.ts';
import type { ClusterFiles } from './membership/cluster-files.ts';
import { GossipHost } from './membership/gossip-host.ts';
import { DEFAULT_CLIENT_DRAIN_MS } from './moves/member-queries.ts';
import { DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS, ReplicaMover } from './moves/replica-mover.ts';
import { GossipedNodeStatusSource } from './gossiped-node-status-source.ts';
import { CrossNodePubSubRelay } from './pubsub/cross-node-pubsub-relay.ts';
import { Cursors } from './scan/cursor.ts';
import { RingScan } from './scan/ring-scan.ts';
import { SentinelMaster } from './sentinel/sentinel-master.ts';
import { ReplicaStateChangeRequester } from './membership/replica-state-change-requester.ts';
import { type DiskHistoryListener, StaleDiskCheck } from './membership/stale-disk-check.ts';
import { beginFormatUpgrades, type FormatUpgraders } from './membership/format-upgrader.ts';
import { TopologyEditor } from './membership/topology-editor.ts';
import { markIfOldShardingLayoutKeysRemain } from './replication/stray-keys.ts';
import { exchangeInRing, type SharedDocumentExchange } from './documents/shared-document-exchange.ts';
import type { SharedDocumentReplica } from './documents/shared-document.ts';
import type { PeerBootIds } from './membership/peer-boot-ids.ts';
import { RecoveryStatus } from './store/recovery-status.ts';
import { TransactionHost } from './transactions/transaction-host.ts';

/** The newest version of the cluster's topology format that this node supports. */
const FORMAT_NUMBER = MIN_FORMAT_FOR_TRANSACTIONS;

export interface JoinRingOptions {
  /** Supplied by the caller, so that the embedded library loads the replication code only for a cluster. */
  readonly joinRing: typeof joinRing;
  readonly actor: number;
  /** The newest topology known at startup. */
  readonly topology: Topology;
  /**
   * A lower bound for the boot number, which counts this node's starts. The storage engine keeps its own count, so this
   * is given only if the count is also stored elsewhere.
   */
  readonly boot?: number;
  /** The version of the program, for gossip. */
  readonly release?: string;
  readonly hintPolicy?: HintPolicy | undefined;
  readonly withoutMajority?: NoMajorityPolicy | undefined;
  readonly leaderPlacement?: LeaderPlacementPolicy | undefined;
  /** How long a member must be down before its replicas move to spare nodes. Infinity disables spares. */
  readonly spareAfterMs?: number | undefined;
  /** Partitions are split while there are fewer than this for each member. Default and maximum: 16. */
  readonly partitionsPerMember?: number | undefined;
  /**
   * How long a member that is leaving the ring keeps running after its last replica has moved away. This gives its
   * clients time to reconnect to other nodes.
   */
  readonly drainMs?: number | undefined;
  /** `false` lets a simulation keep the voters that it has set up. Default: `true`. */
  readonly repairsVoters?: boolean | undefined;
  /** The ACL users, if clients log in to this node. They are kept in sync with the other members. */
  readonly users?: SharedDocumentReplica;
  /** The function libraries, if clients can load them on this node. They are kept in sync like the users. */
  readonly functions?: SharedDocumentReplica;
  /** Whether a server will supply this node's reports through `RingMember.reports`. */
  readonly hasReports?: boolean;
  /** Set if this new member may be joining an existing ring, whose budget its `maxmemory` flags must not change. */
  readonly withholdsFlags?: boolean;
  readonly diskListener?: DiskHistoryListener | undefined;
  /** Creates the peer transport. The node closes it on shutdown. */
  transport(identity: PeerIdentity): Transport;
}

export interface RingMember {
  readonly node: TorcNode;
  readonly ring: RingView;
  readonly changes: TopologyEditor;
  readonly peers: Peers;
  readonly gossip: GossipHost;
  readonly users: SharedDocumentExchange | undefined;
  readonly functions: SharedDocumentExchange | undefined;
  readonly uses: MultiSlotUsageExchange;
  readonly levels: RingLevels;
  readonly scripts: ScriptBroadcast;
  readonly horizon: TombstoneHorizon;
  readonly recoveryStatus: RecoveryStatus;
  readonly peerBoots: PeerBootIds;
  /** This is the first start of a directory that was restored from a backup. */
  readonly isRestored: boolean;
  readonly leaders: ReplicationHost;
  readonly router: Router;
  readonly transactions: TransactionHost;
  readonly formatUpgraders: FormatUpgraders;
  readonly scans: RingScan;
  readonly mover: ReplicaMover;
  readonly databases: DatabaseSurvey;
  readonly layouts: ShardingLayoutChangeDriver;
  readonly relocation: CollectionPageRelocator;
  readonly heat: HeatBalancer;
  readonly reports: PeerDashboardReports;
  readonly sentinelMaster: SentinelMaster;
  /** Starts replication and routing. `runner` executes the commands that are routed to this member. */
  begin(runner: CommandRunner): void;
  /** Hands over leadership and closes peer connections. This is the first step of `TorcNode.close`. */
  leave(): Promise<void>;
}

/** The state of a starting node after its storage has been opened and the current boot has been recorded on disk. */
interface Opened {
  readonly node: TorcNode;
  readonly parts: NodeParts;
  readonly files: ClusterFiles;
  readonly start: NodeBootCountAndBootId;
  readonly listener: CommitLogBatchListener;
  readonly random: Random;
  readonly disk: Disk;
}

/** Builds the parts of a member, each of which registers its own peer handlers, and connects to the peers. */
export function joinRing(opened: Opened, membership: JoinRingOptions): RingMember {
  const { node, parts, files, start, listener, random, disk } = opened;
  const { recordStore, stamps } = parts;
  const { clock, probe } = parts.ports;
  const { withoutMajority = 'serve', leaderPlacement = 'follow-clients' } = membership;
  const policy = membership.hintPolicy ?? DEFAULT_HINT_POLICY;
  const ring = ringView(parts, files);
  const detector = new PeerSilenceDetector();
  const recoveryStatus = recoveryStatusOf(opened, ring, detector);
  const transport = membership.transport(peerIdentity(ring, start, membership));
  const [peerPorts, deadlines] = [{ clock, random: random.fork('peers'), transport }, new Deadlines(clock)];
  const peers = new Peers(peerPorts, { ring, stamps, detector, deadlines, boot: start.boot });
  const shared = { clock, probe, node: parts, ring, peers, deadlines, recoveryStatus, leaderPlacement };
  const changes = new TopologyEditor({ ...shared, ...files, stamps, start, random: random.fork('votes') });
  const requests = new ReplicaStateChangeRequester({ clock, ring, peers, changes });
  const skipLostStamps = clockAdvancerAfterLoss(stamps, recordStore);
  const markReplicasEmpty = (): boolean => leaders.recovery.markReplicasEmpty();
  const onSuperseded = (error: Error): void => {
    peers.close();
    listener.stopped(error);
  };
  const responses = { skipLostStamps, markReplicasEmpty, onSuperseded, node, listener: membership.diskListener };
  const startCheck = new StaleDiskCheck({ ...shared, ...files, ...responses, requests, start });
  const leaders = new ReplicationHost({ ...shared, ...commitListener(opened), requests, random: random.fork('trees') });
  const affinity = new LeaderToClientAffinity(shared);
  const router = new Router({ ...shared, leaders, affinity, bootId: start.bootId, withoutMajority, policy });
  const core = { ring, peers, changes, recoveryStatus, leaders, router };
  const { gossip, horizon } = gossipOf(opened, core, policy, membership.release);
  const exchanges = exchangesOf(shared, membership);
  const [scripts, reports] = [new ScriptBroadcast(shared), new PeerDashboardReports(shared)];
  const mover = moverOf(opened, { ...core, gossip }, membership);
  const formatUpgraders = beginFormatUpgrades({ clock, probe, ring, peers, changes, gossip, mover }, parts);
  const transactions = transactionsOf(opened, core);
  const layoutParts = layoutPartsOf(opened, core);
  const heat = new HeatBalancer({ ...parts, ...shared, ...core, disk, gossip, affinity });
  const scans = new RingScan({ ...core, clock, node, cursors: new Cursors(ring.topology.clusterId) });
  const relayDeps = { ...shared, ...core, stamps, broker: parts.broker, bootId: start.bootId };
  const relays = [new CrossNodePubSubRelay(relayDeps), new RingKeyChangeRelay(relayDeps)];
  const [waitRelay, sentinelMaster] = [new BlockingWaitRelay(relayDeps), new SentinelMaster(relayDeps)];
  new PartitionSplitProposer({ ...shared, changes, perMember: membership.partitionsPerMember }).begin();
  warnPeersOfStalls(parts, peers);
  registerFetchRecordHandler(peers.handlers, node);
  const eviction = deleteAsLeader(parts, core);
  for (const part of [peers, startCheck, mover, layoutParts.layouts]) part.begin();
  const begin = (runner: CommandRunner): void => {
    for (const part of [router, scripts, waitRelay]) part.begin(runner);
    leaders.begin();
  };
  const leave = async (): Promise<void> => {
    for (const driver of [mover, layoutParts.layouts, layoutParts.relocation, eviction]) driver.close();
    await leaders.recovery.handOver();
    const relaying = [...Object.values(exchanges), ...relays, waitRelay];
    for (const part of [transactions, heat, leaders, startCheck, ...relaying, peers]) part?.close();
    await transport.close();
    leaders.noteStop();
  };
  const services = { gossip, horizon, ...exchanges, scripts, mover, ...layoutParts, heat, scans, reports };
  const state = { peerBoots: files.peerBoots, isRestored: files.restored !== undefined };
  return { ...core, ...services, ...state, transactions, formatUpgraders, sentinelMaster, node, begin, leave };
}

function transactionsOf(
  { node, parts, start }: Opened,
  { leaders, peers, router }: Pick<RingMember, 'leaders' | 'peers' | 'router'>,
): TransactionHost {
  const deps = { node: parts, bootId: start.bootId, partitions: () => leaders.partitions, peers };
  return router.handleTransactions(
    (routing) => new TransactionHost({ ...deps, ...routing, load: (keys) => node.load(keys) }),
  );
}

function warnPeersOfStalls({ engine, recordStore }: NodeParts, { stallWarnings }: Peers): void {
  recordStore.warnOfStall = (bytes) => stallWarnings.announce(bytes);
  warnOfLargeRecords(engine, stallWarnings);
}

/** Restricts background expiry, the collector and eviction to the partitions that this node leads. */
function deleteAsLeader(
  parts: NodeParts,
  core: Pick<RingMember, 'ring' | 'peers' | 'leaders' | 'router'>,
): EvictionPeers {
  const deps = { ...core, clock: parts.ports.clock, node: parts };
  parts.backgroundWriter.enterRing(new LeaderWriteScope(deps));
  parts.sweep.enterRing();
  const eviction = new EvictionPeers(deps);
  parts.evictor.enterRing(eviction);
  return eviction;
}

function layoutPartsOf(
  { disk, node, parts }: Opened,
  core: Pick<RingMember, 'ring' | 'peers' | 'changes' | 'leaders' | 'router'>,
): Pick<RingMember, 'databases' | 'layouts' | 'relocation'> {
  const shared = { ...core, ...parts.ports, engine: parts.engine };
  const isPending = (db: number): boolean => isShardingRequested(core.ring.topology, db);
  const relocation = new CollectionPageRelocator({ node, parts, leaders: core.leaders, isPending });
  // An operator's request pins the layout, so an unpinned one was requested automatically, perhaps long ago.
  const shardingObstacle = (db: number): string | undefined =>
    !isShardingLayoutChangeManualOnly(core.ring.topology, db) && obstacleToSharding(node.uses.of(db)) !== undefined
      ? `has recorded uses that sharding may break or slow down: run torc db cancel ${db}, or torc db shard ${db} --force`
      : relocation.advance(db);
  const participant = new ShardingLayoutSwitchParticipant({ ...shared, shardingObstacle });
  const databases = new DatabaseSurvey({ ...shared, collector: parts.collector, disk });
  return { databases, layouts: new ShardingLayoutChangeDriver({ ...shared, databases, participant }), relocation };
}

function exchangesOf(
  { clock, node, peers, ring }: PickNodeDependencies<'clock' | 'node' | 'peers' | 'ring'>,
  membership: JoinRingOptions,
): Pick<RingMember, 'users' | 'functions' | 'uses' | 'levels'> {
  const exchange = (replica: SharedDocumentReplica | undefined): SharedDocumentExchange | undefined =>
    replica && exchangeInRing({ clock, peers, ring }, replica);
  const uses = new MultiSlotUsageExchange({ clock, peers, ring }, node.uses);
  const levels = new RingLevels({ clock, node, peers, ring });
  return { users: exchange(membership.users), functions: exchange(membership.functions), uses, levels };
}

/** Reports the outcome of log batches, first to the keyspace events that wait for them and then to the replies. */
function commitListener({
  parts: { broker, workMemory },
  listener,
}: Opened): Pick<ReplicationHostDeps, 'onCommitted' | 'onAbandoned'> {
  return {
    onCommitted: (batch) => {
      workMemory.committed(batch);
      broker.committed(batch);
      listener.durable(batch);
    },
    onAbandoned: (above) => {
      workMemory.committed(Number.POSITIVE_INFINITY);
      broker.abandoned(above);
      listener.abandoned?.(above);
    },
  };
}

function peerIdentity(
  { actor, self, topology }: RingView,
  { boot }: NodeBootCountAndBootId,
  { users, functions, hasReports }: JoinRingOptions,
): PeerIdentity {
  const features = [...DEFAULT_PEER_PROTOCOL_FEATURES, actorIdHandshakeFeature(actor)];
  if (users !== undefined) features.push(FEATURE_ACL_USERS);
  if (functions !== undefined) features.push(FEATURE_LUA_FUNCTIONS);
  if (hasReports === true) features.push(FEATURE_DASHBOARD_REPORTS);
  return { clusterId: topology.clusterId, node: self?.id ?? '', boot, formatNumber: FORMAT_NUMBER, features };
}

function moverOf(
  { parts: { engine, pacer, ports }, disk }: Opened,
  member: Pick<RingMember, 'ring' | 'peers' | 'changes' | 'gossip' | 'leaders'>,
  {
    spareAfterMs = DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS,
    drainMs = DEFAULT_CLIENT_DRAIN_MS,
    repairsVoters = true,
  }: JoinRingOptions,
): ReplicaMover {
  return new ReplicaMover({
    ...member,
    clock: ports.clock,
    probe: ports.probe,
    disk,
    engine,
    pacer,
    spareAfterMs,
    drainMs,
    repairsVoters,
  });
}

function gossipOf(
  { parts, start, random, disk }: Opened,
  { ring, peers, leaders, router }: Pick<RingMember, 'ring' | 'peers' | 'leaders' | 'router'>,
  policy: HintPolicy,
  release: string | undefined,
): Pick<RingMember, 'gossip' | 'horizon'> {
  const { clock, probe } = parts.ports;
  const horizon = new TombstoneHorizon({
    node: parts,
    graceMs: policy.tombstoneGraceMs,
    leadership: () => leaders.trusted,
    oldestUnanswered: () => router.oldestSent,
    others: () =>
      ring.others
        .map((actor) => gossip.statusOf(actor).facts)
        // Stop purging further tombstones while a peer has a newer topology. That topology may contain a member unknown
        // to this node, whose delayed writes could resurrect deleted keys. The cutoff for purging cannot advance past
        // any peer's `oldestStamp`, so setting that to 0 stops the cutoff.
        .map((facts) => (facts !== undefined && facts.epoch > ring.epoch ? { ...facts, oldestStamp: 0 } : facts)),
  });
  const facts = new GossipedNodeStatusSource({
    clock,
    disk,
    ring,
    leaders,
    router,
    pacer: parts.pacer,
    horizon,
    formatNumber: FORMAT_NUMBER,
    release,
  });
  const ports = { clock, probe, random: random.fork('gossip'), stamps: parts.stamps };
  const gossip: GossipHost = new GossipHost({ ...ports, ring, peers, boot: start.boot, facts: () => facts.read() });
  parts.pacer.ringLoad = () => ringLoadOf(ring.topology.members.map(({ actor }) => gossip.factsIfAlive(actor)));
  return { gossip, horizon };
}

function recoveryStatusOf(
  { parts, files, start }: Opened,
  ring: RingView,
  detector: PeerSilenceDetector,
): RecoveryStatus {
  const { clock, probe } = parts.ports;
  const status = new RecoveryStatus({
    probe,
    wasAccepted: () => files.ownBoots.wasAccepted,
    others: () => ring.others,
    isDown: (other) => detector.isDown(other, clock.monotonicMs()),
  });
  if (start.boot > 1 && (files.isMarked || parts.engine.recovery.gaps.length > 0)) status.suspect('marked');
  else files.marker.remove();
  return status;
}

/**
 * Returns a function to call when this node's disk was lost or restored from a backup. The node may have made writes
 * that the disk no longer records. The function durably advances the logical clock past the timestamps of those writes,
 * and returns whether it succeeded.
 *
 * It must succeed before replication resumes. Otherwise a later boot could reuse those timestamps, or build a version
 * vector that claims to include the lost writes.
 */
function clockAdvancerAfterLoss(stamps: HybridTimestampSource, recordStore: RecordStore): () => boolean {
  let hasLeapt = false;
  return () => {
    if (!hasLeapt) stamps.skipAhead(MAX_CLOCK_SKEW_MS);
    hasLeapt = true;
    recordStore.writer.raiseLineageFloor();
    if (!stamps.secure()) return false;
    hasLeapt = false;
    return true;
  };
}

/**
 * Creates this node's view of the stored topology. Also registers listeners that adjust how timestamps and version
 * vectors are issued when the topology changes.
 */
function ringView({ engine, identity, ports, recordStore, stamps }: NodeParts, files: ClusterFiles): RingView {
  const save = (bytes: Uint8Array, next: Topology): Promise<void> => {
    markIfOldShardingLayoutKeysRemain(engine, ring.topology, next);
    return files.topologyFile.save(bytes);
  };
  const ring: RingView = new RingView(identity.actor, files.topology, save, ports.probe);
  stamps.setAdoptsAll(ring.isRebuildingAnywhere);
  ring.onChange(() => stamps.setAdoptsAll(ring.isRebuildingAnywhere));
  let held = ring.heldReplicas;
  // A version vector lists this node's writes as intervals of timestamps. When this node gains or loses a replica, make
  // its next writes start new intervals instead of extending old ones. A partition can move away and later return, and
  // other nodes will have written to it in the meantime.
  ring.onChange(() => {
    if (ring.heldReplicas === held) return;
    held = ring.heldReplicas;
    recordStore.writer.raiseLineageFloor();
  });
  return ring;
}
