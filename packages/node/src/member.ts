/** The replication of a node that is a member of a ring: its peers, the topology, leaders and followers. */
import type { Disk } from '@torc/base/ports/disk';
import type { Random } from '@torc/base/ports/random';
import { FEATURES, type PeerIdentity, type Transport, USERS } from '@torc/base/ports/transport';
import { SilenceDetector } from '@torc/cluster/failure/detector';
import type { Topology } from '@torc/cluster/topology/topology';
import type { StartName } from '@torc/wire/peer/messages';
import { LeaderScope } from './expiry/leader-scope.ts';
import { DEFAULT_HINT_POLICY, type HintPolicy } from './hints/hint-policy.ts';
import { MemberHeat } from './balancing/member-heat.ts';
import type { NodeListener, NodeParts } from './node-parts.ts';
import { HorizonKeeper } from './replication/horizon-keeper.ts';
import { SplitProposer } from './membership/split-proposer.ts';
import { LeaderRing } from './replication/leader-ring.ts';
import type { LeaderPlacement, WithoutMajority } from './request.ts';
import type { RecordStore } from './store/record-store.ts';
import type { StampSource } from './time/stamp-source.ts';
import type { TorcNode } from './node.ts';
import { Deadlines } from './time/deadlines.ts';
import { SKEW_MS } from './peers/receive-message.ts';
import { peerListener } from './peer-listener.ts';
import { Peers } from './peers/peers.ts';
import { actorFeature } from './peers/strangers.ts';
import { RingView } from './membership/ring-view.ts';
import type { ClusterFiles } from './membership/cluster-files.ts';
import { GossipHost } from './membership/gossip-host.ts';
import { DEFAULT_DRAIN_MS } from './moves/inquiries.ts';
import { DEFAULT_SPARE_AFTER_MS, Mover } from './moves/mover.ts';
import { OwnFacts } from './own-facts.ts';
import { Cursors } from './scan/cursor.ts';
import { RingScan } from './scan/ring-scan.ts';
import { PlacementRequests } from './membership/placement-requests.ts';
import { StartCheck } from './membership/start-check.ts';
import { TopologyMaker } from './membership/topology-maker.ts';
import { UsersExchange, type UsersReplica } from './membership/users-exchange.ts';
import type { HeardStarts } from './membership/heard-starts.ts';
import { RecoveryStatus } from './store/recovery-status.ts';

/** The newest format that this node reads and writes. */
const FORMAT_NUMBER = 4;

export interface Membership {
  readonly actor: number;
  /** The newest topology that is known at the start. */
  readonly topology: Topology;
  /** The number of this start is at least this: where it is also kept beside the engine. */
  readonly boot?: number;
  /** The version of the program, which gossip tells the other members. */
  readonly release?: string;
  readonly hintPolicy?: HintPolicy | undefined;
  readonly withoutMajority?: WithoutMajority | undefined;
  readonly leaderPlacement?: LeaderPlacement | undefined;
  /** So long a member is down before spares take its replicas. Infinite: they never do. */
  readonly spareAfterMs?: number | undefined;
  /** Partitions double while there are fewer for each member: 16 at most, and without it. */
  readonly partitionsPerMember?: number | undefined;
  /** So long it stays when it leaves and has no replica left, for its clients to go elsewhere. */
  readonly drainMs?: number | undefined;
  /** Of a node that clients log in to: kept the same as the other members'. */
  readonly users?: UsersReplica;
  /** Opens the connections of this start. The node closes them. */
  transport(identity: PeerIdentity): Transport;
}

export interface Member {
  readonly node: TorcNode;
  readonly ring: RingView;
  readonly changes: TopologyMaker;
  readonly peers: Peers;
  readonly gossip: GossipHost;
  readonly users: UsersExchange | undefined;
  readonly horizon: HorizonKeeper;
  readonly recoveryStatus: RecoveryStatus;
  readonly heard: HeardStarts;
  /** This is the first start of a directory that was restored from a backup. */
  readonly isRestored: boolean;
  /** Begins when a server gives it a runner for commands. */
  readonly leaders: LeaderRing;
  readonly scans: RingScan;
  readonly mover: Mover;
  readonly heat: MemberHeat;
  /** Hands its partitions over and ends its connections: the first step of `TorcNode.close`. */
  leave(): Promise<void>;
}

/** A node whose disk is open, and has this start recorded. */
interface Opened {
  readonly node: TorcNode;
  readonly parts: NodeParts;
  readonly files: ClusterFiles;
  readonly start: StartName;
  readonly listener: NodeListener;
  readonly random: Random;
  readonly disk: Disk;
}

/** Begins to look for the node's peers. */
export function joinRing(opened: Opened, membership: Membership): Member {
  const { node, parts, files, start, listener, random } = opened;
  const { recordStore, stamps } = parts;
  const { clock, probe } = parts.ports;
  const ring = ringView(parts, files);
  const detector = new SilenceDetector();
  const recoveryStatus = recoveryStatusOf(opened, ring, detector);
  const { boot, life } = start;
  const { clusterId } = ring.topology;
  const name = ring.self?.id ?? '';
  const transport = membership.transport({
    clusterId,
    node: name,
    boot,
    formatNumber: FORMAT_NUMBER,
    features: [...FEATURES, actorFeature(ring.actor), ...(membership.users === undefined ? [] : [USERS])],
  });
  const peerPorts = { clock, random: random.fork('peers'), transport };
  const deadlines = new Deadlines(clock);
  const peers = new Peers(peerPorts, { ring, stamps, detector, deadlines, boot, ...peerListener(() => listening) });
  const shared = { clock, probe, ring, peers, deadlines, recoveryStatus };
  const changes = new TopologyMaker({ ...shared, ...files, stamps, start, random: random.fork('votes') });
  const requests = new PlacementRequests({ clock, ring, peers, changes });
  const forgotDots = forgetting(stamps, recordStore);
  const forgetCopies = (): boolean => leaders.recovery.forgetCopies();
  const onSuperseded = (error: Error): void => {
    peers.close();
    listener.stopped(error);
  };
  const startCheck = new StartCheck({ ...shared, ...files, requests, start, forgotDots, forgetCopies, onSuperseded });
  const { withoutMajority = 'serve', leaderPlacement = 'follow-clients' } = membership;
  const policy = membership.hintPolicy ?? DEFAULT_HINT_POLICY;
  const agreed = (batch: number): void => listener.durable(batch);
  const abandoned = (above: number): void => listener.abandoned?.(above);
  const leading = { requests, life, withoutMajority, leaderPlacement, policy, agreed, abandoned };
  const leaders = new LeaderRing({ ...shared, ...leading, random: random.fork('trees') }, parts);
  const cursors = new Cursors(clusterId);
  const { gossip, horizon } = gossipOf(opened, { ring, peers, leaders }, policy, membership.release);
  const others = (): number[] => ring.topology.members.map(({ actor }) => actor).filter((one) => one !== ring.actor);
  const users = membership.users && new UsersExchange({ clock, peers, others, replica: membership.users });
  const mover = moverOf(opened, { ring, peers, changes, gossip, leaders }, membership);
  const heat = new MemberHeat({ ...parts, ...shared, disk: opened.disk, changes, gossip, leaders, leaderPlacement });
  const splitProposer = new SplitProposer({ ...shared, changes, perMember: membership.partitionsPerMember });
  const serving = { heat, splitProposer, gossip, mover, users, changes, startCheck, leaders };
  const listening = { ...shared, ...serving, stamps, node, cursors };
  parts.sweep.use(new LeaderScope({ ...shared, leaders }));
  peers.begin();
  startCheck.begin();
  mover.begin();
  const leave = async (): Promise<void> => {
    mover.close();
    await leaders.recovery.handOver();
    for (const sender of [heat, leaders, startCheck, users, peers]) sender?.close();
    await transport.close();
    leaders.noteStop();
  };
  const scans = new RingScan(listening);
  const own = { scans, heat, horizon, users, heard: files.heard, isRestored: files.restored !== undefined, leave };
  return { ...own, node, ring, changes, peers, gossip, recoveryStatus, leaders, mover };
}

function moverOf(
  { parts: { engine, ports }, disk }: Opened,
  member: Pick<Member, 'ring' | 'peers' | 'changes' | 'gossip' | 'leaders'>,
  { spareAfterMs = DEFAULT_SPARE_AFTER_MS, drainMs = DEFAULT_DRAIN_MS }: Membership,
): Mover {
  return new Mover({ ...member, clock: ports.clock, probe: ports.probe, disk, engine, spareAfterMs, drainMs });
}

/** Gossip, and the horizon that rests on it. */
function gossipOf(
  { parts, start, random, disk }: Opened,
  { ring, peers, leaders }: Pick<Member, 'ring' | 'peers' | 'leaders'>,
  policy: HintPolicy,
  release: string | undefined,
): Pick<Member, 'gossip' | 'horizon'> {
  const { clock, probe } = parts.ports;
  const horizon = new HorizonKeeper({
    node: parts,
    graceMs: policy.tombstoneGraceMs,
    leadership: () => leaders.trusted,
    oldestUnanswered: () => leaders.router.oldestSent,
    others: () =>
      ring.topology.members
        .filter(({ actor }) => actor !== ring.actor)
        .map(({ actor }) => gossip.statusOf(actor).facts)
        // A newer topology may have a member whose promise is missing here.
        .map((facts) => (facts !== undefined && facts.epoch > ring.epoch ? { ...facts, oldestStamp: 0 } : facts)),
  });
  const facts = new OwnFacts({ clock, disk, ring, leaders, horizon, formatNumber: FORMAT_NUMBER, release });
  const ports = { clock, probe, random: random.fork('gossip'), stamps: parts.stamps };
  const gossip: GossipHost = new GossipHost({ ...ports, ring, peers, boot: start.boot, facts: () => facts.read() });
  return { gossip, horizon };
}

function recoveryStatusOf({ parts, files, start }: Opened, ring: RingView, detector: SilenceDetector): RecoveryStatus {
  const { clock, probe } = parts.ports;
  const status = new RecoveryStatus({
    probe,
    hasMet: () => files.starts.hasMet,
    others: () => ring.topology.members.map(({ actor }) => actor).filter((other) => other !== ring.actor),
    isDown: (other) => detector.isDown(other, clock.monotonicMs()),
  });
  if (start.boot > 1 && (files.isMarked || parts.engine.recovery.gaps.length > 0)) status.suspect('marked');
  else files.marker.remove();
  return status;
}

/**
 * Dots that this node gave may be unknown to its disk, and to its ceiling of stamps. So the ceiling is durable above all of them before the
 * node is sound again: the next start begins there, and would otherwise extend an interval over what was forgotten.
 */
function forgetting(stamps: StampSource, recordStore: RecordStore): () => boolean {
  let hasLeapt = false;
  return () => {
    if (!hasLeapt) stamps.leap(SKEW_MS);
    hasLeapt = true;
    recordStore.raiseLineageFloor();
    if (!stamps.secure()) return false;
    hasLeapt = false;
    return true;
  };
}

/** The topology of the disk, with the effects of its changes on stamps and version vectors. */
function ringView({ identity, ports, recordStore, stamps }: NodeParts, files: ClusterFiles): RingView {
  const ring = new RingView(identity.actor, files.topology, (bytes) => files.topologyFile.save(bytes), ports.probe);
  stamps.believeAll(ring.isRebuildingAnywhere);
  ring.onChange(() => stamps.believeAll(ring.isRebuildingAnywhere));
  let held = ring.heldReplicas;
  // What is acquired was written elsewhere meanwhile; what is dropped may come back, and others know more of it by then.
  ring.onChange(() => {
    if (ring.heldReplicas === held) return;
    held = ring.heldReplicas;
    recordStore.raiseLineageFloor();
  });
  return ring;
}
