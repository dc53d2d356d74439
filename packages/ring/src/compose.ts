/** Composes the parts with which a node serves as a member of a ring: peers, topology, replication and routing. */
import {
  FEATURE_LUA_FUNCTIONS,
  type PeerIdentity,
  FEATURE_DASHBOARD_REPORTS,
  type Transport,
  FEATURE_ACL_USERS,
} from '@torc/base/ports/transport';
import type { Random } from '@torc/base/ports/random';
import { protocolFeatures } from '@torc/base/protocol';
import { PeerSilenceDetector } from '@torc/cluster/failure/detector';
import { NEWEST_FORMAT_NUMBER, type Topology } from '@torc/cluster/topology/topology';
import type { NodeBootCountAndBootId } from '@torc/wire/peer/messages';
import type { NodeParts } from '@torc/node/node-parts';
import type { RecordStore } from '@torc/node/store/record-store';
import { Deadlines } from '@torc/node/time/deadlines';
import { type HybridTimestampSource, MAX_CLOCK_SKEW_MS } from '@torc/node/time/hybrid-timestamp-source';
import { LeaderToClientAffinity } from './routing/leader-to-client-affinity.ts';
import { MultiSlotUsageExchange } from './documents/multi-slot-usage-exchange.ts';
import { exchangeInRing } from './documents/shared-document-exchange.ts';
import { EvictionPeers } from './eviction/eviction-peers.ts';
import { GossipedNodeStatusSource } from './gossiped-node-status-source.ts';
import { DEFAULT_HINT_POLICY, type HintPolicy } from './hints/hint-policy.ts';
import { RingLevels } from './documents/ring-levels.ts';
import { DiskHistoryCheck } from './lost-writes/disk-history-check.ts';
import { DroppedReplicaCheck } from './lost-writes/dropped-replica-check.ts';
import { FencedReplicaCheck } from './lost-writes/fenced-replica-check.ts';
import { ForkReporter } from './lost-writes/fork-reporter.ts';
import { LeaderHistoryCheck } from './lost-writes/leader-history-check.ts';
import { createAdoptionNoter } from './feed/feed-renewal.ts';
import { LostWritesFile } from './lost-writes/lost-writes-file.ts';
import { PeerRestarts } from './lost-writes/peer-restarts.ts';
import { saveUndeliveredHints } from './lost-writes/undelivered-hints.ts';
import type { OpenedMember } from './member-startup.ts';
import type { ClusterFiles } from './membership/cluster-files.ts';
import { FalseRingCheck } from './membership/false-ring.ts';
import { LogProgressExchange } from './membership/log-progress-exchange.ts';
import { GossipHost } from './membership/gossip-host.ts';
import { PartitionSplitProposer } from './membership/partition-split-proposer.ts';
import { ReplicaStateChangeRequester } from './membership/replica-state-change-requester.ts';
import { RingView } from './membership/ring-view.ts';
import { exchangeTopologies } from './membership/spread-topology.ts';
import { type DiskHistoryListener, StaleDiskCheck } from './membership/stale-disk-check.ts';
import { SlowMembers } from './membership/slow-members.ts';
import { TopologyEditor } from './membership/topology-editor.ts';
import { ringLoadOf } from './pacing/ring-load.ts';
import { registerFetchRecordHandler } from './peers/fetch-record.ts';
import { warnOfLargeRecords } from './peers/large-record-stall-warnings.ts';
import { PeerDashboardReports } from './peers/peer-dashboard-reports.ts';
import { Peers } from './peers/peers.ts';
import { actorIdHandshakeFeature } from './peers/unknown-peers.ts';
import { CrossNodePubSubRelay } from './pubsub/cross-node-pubsub-relay.ts';
import { ReplicationHost } from './replication/replication-host.ts';
import { markIfOldShardingLayoutKeysRemain } from './replication/stray-keys.ts';
import { TombstoneHorizon } from './replication/tombstone-horizon.ts';
import type { CommandRunner } from './request.ts';
import type { RingOptions, RingParts } from './ring-parts.ts';
import { BlockingWaitRelay } from './routing/blocking-wait-relay.ts';
import { LeaderWriteScope } from './routing/leader-write-scope.ts';
import { Router } from './routing/router.ts';
import { ScriptBroadcast } from './routing/script-broadcast.ts';
import { type PageDeps, PageSources } from './scan/page-sources.ts';
import { RingFeeds } from './feed/ring-feeds.ts';
import { RingSnapshots } from './scan/ring-snapshots.ts';
import { RingCount } from './scan/ring-count.ts';
import { RingSearch } from './scan/ring-search.ts';
import { RingNames } from './scan/ring-names.ts';
import { RingScan } from './scan/ring-scan.ts';
import { RecoveryStatus } from './membership/recovery-status.ts';
import { RingKeyChangeRelay } from './tracking/ring-key-change-relay.ts';
import { TransactionHost } from './transactions/transaction-host.ts';
import { TransactionRecordMerger } from './transactions/record-merger.ts';

export interface ComposedRing {
  readonly parts: RingParts;
  /** Takes over the node's background deletes, and connects to the peers. All peer handlers must exist by now. */
  connect(): void;
  /** Hands leadership over to other members. */
  handOver(): Promise<void>;
  disconnect(): Promise<void>;
}

/** The parts that know the other members, and are needed by nearly all others. */
interface MembershipParts
  extends Pick<RingParts, 'ring' | 'peers' | 'changes' | 'recoveryStatus' | 'falseRing' | 'lostWrites' | 'forks'> {
  readonly uncertainWrites: LostWritesFile;
  readonly progress: LogProgressExchange;
  readonly transport: Transport;
  readonly deadlines: Deadlines;
  readonly requests: ReplicaStateChangeRequester;
}

/** Builds the parts. Each registers its own peer handlers, which are called in the order of construction. */
export function composeRing(opened: OpenedMember, options: RingOptions): ComposedRing {
  const { node, parts: local, files } = opened;
  const { clock, probe } = local.ports;
  const { hintPolicy = DEFAULT_HINT_POLICY, leaderPlacement = 'follow-clients' } = options;
  const membership = membershipOf(opened, options);
  const { ring, peers, changes, recoveryStatus, falseRing, transport, lostWrites, uncertainWrites } = membership;
  const startCheck = startCheckOf(opened, membership, () => leaders, options.diskListener);
  const leaders: ReplicationHost = replicationOf(opened, membership);
  const slowMembers = slowMembersOf(local, membership, () => gossip);
  const affinity = new LeaderToClientAffinity({ clock, ring, leaderPlacement, slowMembers });
  const router = routerOf(opened, membership, { leaders, affinity }, hintPolicy);
  const gossiped = { ring, peers, leaders, router, slowMembers };
  const { gossip, horizon } = gossipOf(opened, gossiped, hintPolicy, options.release);
  const { uses, levels, users, functions, indexes } = exchangesOf(opened, { ring, peers }, options);
  const scripts = new ScriptBroadcast({ clock, peers, ring });
  const reports = new PeerDashboardReports({ clock, peers });
  const transactions = transactionsOf(opened, { ring, peers, leaders, router });
  const listings = listingsOf({ clock, node, ring, peers, leaders, router, stamps: local.stamps }, opened.random);
  const { pubsubRelay, keyChangeRelay, waitRelay } = relaysOf(opened, { ring, peers, leaders, router });
  let eviction: EvictionPeers | undefined;
  const connect = (): void => {
    new PartitionSplitProposer({ clock, probe, ring, peers, changes, perMember: options.partitionsPerMember }).begin();
    warnPeersOfStalls(local, peers);
    registerFetchRecordHandler(peers.handlers, node);
    eviction = deleteAsLeader(local, { ring, peers, leaders, router });
    for (const part of [peers, startCheck]) part.begin();
  };
  const begin = (runner: CommandRunner): void => {
    for (const part of [router, scripts, waitRelay]) part.begin(runner);
    leaders.begin();
  };
  const handOver = (): Promise<void> => {
    eviction?.close();
    return leaders.recovery.handOver();
  };
  const disconnect = async (): Promise<void> => {
    const relays = [users, functions, uses, levels, indexes, pubsubRelay, keyChangeRelay, waitRelay];
    for (const part of [transactions, leaders, startCheck, ...relays, peers]) part?.close();
    await transport.close();
    leaders.noteStop();
    await files.close();
  };
  const core = { node, ring, peers, changes, recoveryStatus, leaders, router, affinity, leaderPlacement, begin };
  const documents = { users, functions, uses, levels, indexes };
  const services = { gossip, horizon, ...documents, scripts, reports, ...listings, transactions };
  const disk = { lostWrites, uncertainWrites, peerBoots: files.peerBoots, isRestored: files.restored !== undefined };
  const state = { slowMembers, falseRing, forks: membership.forks, ...disk };
  return { parts: { ...core, ...services, ...state, eviction: () => eviction }, connect, handOver, disconnect };
}

function membershipOf(opened: OpenedMember, options: RingOptions): MembershipParts {
  const { parts, files, start, random } = opened;
  const { stamps } = parts;
  const { clock, probe } = parts.ports;
  const { voteFile, vote } = files;
  const ring = ringView(parts, files);
  const detector = new PeerSilenceDetector();
  const recoveryStatus = recoveryStatusOf(opened, ring, detector, options);
  const identity = peerIdentity(ring, start, options);
  const transport = options.transport(identity);
  const [peerPorts, deadlines] = [{ clock, random: random.fork('peers'), transport }, new Deadlines(clock)];
  const usesRelays = probe.planted('broken-link-not-relayed') ? () => false : (options.usesRelays ?? (() => true));
  const peers = new Peers(peerPorts, { ring, stamps, detector, deadlines, identity, usesRelays });
  const changes = new TopologyEditor({
    clock,
    probe,
    random: random.fork('votes'),
    stamps,
    ring,
    peers,
    recoveryStatus,
    start,
    voteFile,
    vote,
  });
  const requests = new ReplicaStateChangeRequester({ clock, ring, peers, changes });
  const forks = new ForkReporter({ clock, probe, peers, ring, requests });
  const { engine } = parts;
  const progress = new LogProgressExchange({ peers, engine, stamps, peerBoots: files.peerBoots, bootId: start.bootId });
  const saved = {
    lostWrites: new LostWritesFile(opened.disk, probe),
    uncertainWrites: new LostWritesFile(opened.disk, probe, 'uncertain'),
  };
  const falseRing = falseRingCheckOf(opened, { ring, peers, recoveryStatus }, options.diskListener);
  exchangeTopologies({ clock, ring, peers, stamps }, falseRing);
  return { ring, peers, changes, recoveryStatus, falseRing, transport, deadlines, requests, forks, progress, ...saved };
}

function falseRingCheckOf(
  { node, parts, disk, files, listener }: OpenedMember,
  membership: Pick<RingParts, 'ring' | 'peers' | 'recoveryStatus'>,
  diskListener: DiskHistoryListener | undefined,
): FalseRingCheck {
  return new FalseRingCheck({
    ...membership,
    probe: parts.ports.probe,
    stamps: parts.stamps,
    node,
    disk,
    files,
    onSaved: (path, keys) => diskListener?.onFalseRingSaved(path, keys),
    onDiverged: (error) => {
      membership.peers.close();
      listener.stopped(error);
    },
  });
}

function startCheckOf(
  { node, parts, files: { peerBoots, ownBoots, marker }, start, isolation, listener, random }: OpenedMember,
  { ring, peers, recoveryStatus, falseRing, requests, forks, progress, lostWrites }: MembershipParts,
  leaders: () => ReplicationHost,
  diskListener: DiskHistoryListener | undefined,
): StaleDiskCheck {
  const { clock, probe } = parts.ports;
  const shared = { clock, probe, peers, recoveryStatus, start, ownBoots, peerBoots, progress, lostWrites, leaders };
  return new StaleDiskCheck({
    clock,
    history: new DiskHistoryCheck({ ...shared, ring, isolation, node: parts, random: random.fork('restamping') }),
    node,
    ring,
    peers,
    recoveryStatus,
    requests,
    forks,
    falseRing,
    peerBoots,
    ownBoots,
    marker,
    isolation,
    start,
    listener: diskListener,
    skipLostStamps: clockAdvancerAfterLoss(parts.stamps, parts.recordStore),
    markReplicasEmpty: () => leaders().recovery.markReplicasEmpty(),
    onSuperseded: (error) => {
      peers.close();
      listener.stopped(error);
    },
  });
}

function replicationOf(
  { node, parts, listener, random, files, start }: OpenedMember,
  { ring, peers, recoveryStatus, requests, forks, progress, lostWrites, uncertainWrites }: MembershipParts,
): ReplicationHost {
  const { broker, workMemory } = parts;
  const { clock, probe } = parts.ports;
  const leaders = new ReplicationHost({
    clock,
    probe,
    random: random.fork('trees'),
    node: parts,
    ring,
    peers,
    recoveryStatus,
    requests,
    progress,
    mayFollow: (replica, term) => check.mayFollow(replica, term),
    onLeaderLost: (replica) => check.onLeaderLost(replica),
    onDropped: (replica, next) => dropped.onDropped(replica, next),
    // The outcome of log batches goes first to the keyspace events that wait for them, and then to the replies.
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
  });
  const restarts = new PeerRestarts(files.peerBoots, parts.stamps, ring.actor, start);
  const saving = { file: lostWrites, uncertainFile: uncertainWrites, restarts, forks };
  const check: LeaderHistoryCheck = new LeaderHistoryCheck({ clock, probe, peers, ring, node, leaders, ...saving });
  leaders.store.merger.transactionMergerOf = (partition) =>
    new TransactionRecordMerger(parts, partition, () => leaders.partitions.rangesOf(partition));
  const fenced = new FencedReplicaCheck({ clock, probe, ring, leaders, history: check });
  const hasDropped = !leaders.store.dropped.isEmpty;
  const dropped = new DroppedReplicaCheck({ clock, probe, ring, history: check, fenced, hasDropped });
  leaders.store.dropped.check = dropped;
  ring.beforeRemoval = () => saveUndeliveredHints({ leaders, lostWrites });
  return leaders;
}

function routerOf(
  { parts, start: { bootId } }: OpenedMember,
  { ring, peers, deadlines, recoveryStatus }: MembershipParts,
  { leaders, affinity }: Pick<RingParts, 'leaders' | 'affinity'>,
  policy: HintPolicy,
): Router {
  return new Router({
    node: parts,
    ring,
    peers,
    deadlines,
    recoveryStatus,
    leaders,
    affinity,
    bootId,
    policy,
  });
}

function exchangesOf(
  { parts }: OpenedMember,
  { ring, peers }: Pick<RingParts, 'ring' | 'peers'>,
  { users, functions }: RingOptions,
): Pick<RingParts, 'uses' | 'levels' | 'users' | 'functions' | 'indexes'> {
  const deps = { clock: parts.ports.clock, engine: parts.engine, probe: parts.ports.probe, peers, ring };
  const indexes = exchangeInRing(deps, parts.indexes.document);
  parts.indexes.enterRing(indexes);
  return {
    indexes,
    uses: new MultiSlotUsageExchange(deps, parts.uses),
    levels: new RingLevels({ ...deps, node: parts }),
    users: users && exchangeInRing(deps, users),
    functions: functions && exchangeInRing(deps, functions),
  };
}

function transactionsOf(
  { node, parts, start }: OpenedMember,
  { ring, peers, leaders, router }: Pick<RingParts, 'ring' | 'peers' | 'leaders' | 'router'>,
): TransactionHost {
  return router.handleTransactions(
    ({ executor, run, destinationOf, pauseOf, runner }) =>
      new TransactionHost({
        node: parts,
        bootId: start.bootId,
        ring,
        peers,
        executor,
        run,
        destinationOf,
        pauseOf,
        runner,
        partitions: () => leaders.partitions,
        load: (keys) => node.load(keys),
      }),
  );
}

function relaysOf(
  { parts, start: { bootId } }: OpenedMember,
  { ring, peers, leaders, router }: Pick<RingParts, 'ring' | 'peers' | 'leaders' | 'router'>,
): { pubsubRelay: CrossNodePubSubRelay; keyChangeRelay: RingKeyChangeRelay; waitRelay: BlockingWaitRelay } {
  const { broker, stamps } = parts;
  const { clock, probe } = parts.ports;
  return {
    pubsubRelay: new CrossNodePubSubRelay({ clock, stamps, broker, ring, peers, bootId }),
    keyChangeRelay: new RingKeyChangeRelay({ clock, probe, node: parts, ring, peers, leaders, router, bootId }),
    waitRelay: new BlockingWaitRelay({ clock, node: parts, peers, ring, router, bootId }),
  };
}

function warnPeersOfStalls({ engine, recordStore }: NodeParts, { stallWarnings }: Peers): void {
  recordStore.warnOfStall = (bytes) => stallWarnings.announce(bytes);
  warnOfLargeRecords(engine, stallWarnings);
}

/** Restricts background expiry, the collector and eviction to the partitions that this node leads. */
function deleteAsLeader(
  parts: NodeParts,
  { ring, peers, leaders, router }: Pick<RingParts, 'ring' | 'peers' | 'leaders' | 'router'>,
): EvictionPeers {
  parts.backgroundWriter.enterRing(
    new LeaderWriteScope({ clock: parts.ports.clock, node: parts, ring, peers, leaders, router }),
  );
  parts.sweep.enterRing();
  const eviction = new EvictionPeers({ node: parts, ring, peers, leaders });
  parts.evictor.enterRing(eviction);
  return eviction;
}

function peerIdentity(
  { actor, self, topology }: RingView,
  { boot }: NodeBootCountAndBootId,
  { protocol, users, functions, hasReports }: RingOptions,
): PeerIdentity {
  const features = [...protocolFeatures(protocol), actorIdHandshakeFeature(actor)];
  if (users !== undefined) features.push(FEATURE_ACL_USERS);
  if (functions !== undefined) features.push(FEATURE_LUA_FUNCTIONS);
  if (hasReports === true) features.push(FEATURE_DASHBOARD_REPORTS);
  return { clusterId: topology.clusterId, node: self?.id ?? '', boot, formatNumber: NEWEST_FORMAT_NUMBER, features };
}

function slowMembersOf(parts: NodeParts, { ring, peers }: MembershipParts, gossip: () => GossipHost): SlowMembers {
  const { clock, probe } = parts.ports;
  const { log } = parts.engine;
  return new SlowMembers({ clock, probe, ring, peers, log, reportOf: (one) => gossip().factsIfAlive(one)?.slowness });
}

function gossipOf(
  { parts, start, random, disk }: OpenedMember,
  {
    ring,
    peers,
    leaders,
    router,
    slowMembers,
  }: Pick<RingParts, 'ring' | 'peers' | 'leaders' | 'router' | 'slowMembers'>,
  policy: HintPolicy,
  release: string | undefined,
): Pick<RingParts, 'gossip' | 'horizon'> {
  const { clock, probe } = parts.ports;
  const horizon = new TombstoneHorizon({
    node: parts,
    graceMs: policy.tombstoneGraceMs,
    leadership: () => leaders.trusted,
    oldestUnanswered: () => router.oldestSent,
    eraseForgottenHints: () => leaders.store.eraseForgottenHints(),
    hasUncheckedReplicas: () => leaders.store.dropped.check?.isPending() === true,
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
    slowMembers,
    formatNumber: NEWEST_FORMAT_NUMBER,
    release,
  });
  const gossip: GossipHost = new GossipHost({
    clock,
    probe,
    random: random.fork('gossip'),
    stamps: parts.stamps,
    ring,
    peers,
    boot: start.boot,
    facts: () => facts.read(),
    slowMembers,
  });
  parts.pacer.ringLoad = () => ringLoadOf(ring.topology.members.map(({ actor }) => gossip.factsIfAlive(actor)));
  return { gossip, horizon };
}

function recoveryStatusOf(
  { parts, files, start }: OpenedMember,
  ring: RingView,
  detector: PeerSilenceDetector,
  { expectsPeers = false }: RingOptions,
): RecoveryStatus {
  const { clock, probe } = parts.ports;
  const status = new RecoveryStatus({
    probe,
    wasAccepted: () => files.ownBoots.wasAccepted,
    hasCountedReplica: () => ring.hasCountedReplica,
    expectsPeers,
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
function ringView({ engine, feeds, identity, ports, recordStore, stamps }: NodeParts, files: ClusterFiles): RingView {
  const noteAnyLoss = createAdoptionNoter(engine);
  const save = (bytes: Uint8Array, next: Topology): Promise<void> => {
    markIfOldShardingLayoutKeysRemain(engine, ring.topology, next);
    if (feeds.any) noteAnyLoss(ring.topology, next);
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

function listingsOf(
  deps: PageDeps,
  random: Random,
): Pick<RingParts, 'scans' | 'names' | 'snapshots' | 'keyCounts' | 'searches' | 'feeds'> {
  const sources = new PageSources(deps);
  return {
    scans: new RingScan(deps, sources),
    names: new RingNames(deps, sources),
    snapshots: new RingSnapshots({ ...deps, random: random.fork('listings') }, sources),
    keyCounts: new RingCount(deps, sources),
    searches: new RingSearch(deps, sources, random.fork('searches')),
    feeds: new RingFeeds(deps, sources),
  };
}
