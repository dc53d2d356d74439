/**
 * A member of a cluster: a node whose requests go to the leaders of their keys, wherever those are.
 */
import { assert } from '@torc/base/assert';
import type { Transport } from '@torc/base/ports/transport';
import { SilenceDetector, type Detector } from '@torc/cluster/failure/detector';
import type { Topology } from '@torc/cluster/topology/topology';
import type { StartName } from '@torc/wire/peer/messages';
import { composeParts, type NodePorts } from '../compose.ts';
import { LeaderRing, type LeaderRingParts } from '../leader/leader-ring.ts';
import type { WithoutMajority } from '../leader/led-command.ts';
import type { RecordStore } from '../replica/record-store.ts';
import type { StampSource } from '../time/stamp-source.ts';
import { TorcNode, type NodeListener, type NodeParts } from '../node.ts';
import type { NodeOptions } from '../options.ts';
import { Deadlines } from '../time/deadlines.ts';
import { SKEW_MS } from '../peers/heard-message.ts';
import { peerListener } from '../peers/peer-listener.ts';
import { Peers } from '../peers/peers.ts';
import { RingView } from './ring-view.ts';
import { PlacementAuthority } from './authority.ts';
import { openClusterFiles, type ClusterFiles } from './cluster-files.ts';
import { Cursors } from '../scan/cursor.ts';
import { RingScan } from '../scan/ring-scan.ts';
import { PlacementRequests } from './placement-requests.ts';
import { StartCheck } from '../replica/starts/start-check.ts';
import type { HeardStarts } from '../replica/starts/heard-starts.ts';
import { RecoveryStatus } from '../replica/starts/recovery-status.ts';

export interface MemberPorts extends NodePorts {
  /** Opened for this boot of this node; `composeMember` closes it never. */
  transport(boot: number): Transport;
}

export interface Membership {
  readonly actor: number;
  /** The newest topology that is known at the start. */
  readonly topology: Topology;
  /** The number of this start is at least this: where it is also kept beside the engine. */
  readonly boot?: number;
  readonly withoutMajority?: WithoutMajority | undefined;
}

export interface Member {
  readonly node: TorcNode;
  readonly ring: RingView;
  readonly peers: Peers;
  readonly standing: RecoveryStatus;
  readonly heard: HeardStarts;
  /** Begins when a server gives it a runner for commands. */
  readonly leaders: LeaderRing;
  readonly scans: RingScan;
  /** Hands its partitions over, makes everything accepted durable and lets go of the disk. */
  close(): Promise<void>;
}

/** Opens the node on its disk and joins it to its peers. */
export async function composeMember(
  ports: MemberPorts,
  listener: NodeListener,
  options: NodeOptions,
  membership: Membership,
): Promise<Member> {
  const base = await openBase(ports, listener, options, membership);
  const { parts, files, ring, standing, start, detector } = base;
  const { clock, probe, random } = ports;
  const { replica, stamps } = parts;
  const transport = ports.transport(start.boot);
  const peerPorts = { clock, random: random.fork('peers'), transport };
  const deadlines = new Deadlines(clock);
  const peers = new Peers(peerPorts, {
    ring,
    stamps,
    detector,
    deadlines,
    boot: start.boot,
    ...peerListener(() => listening),
  });
  const shared = { clock, probe, ring, peers, deadlines, standing };
  const authority = new PlacementAuthority({ ...shared, stamps, start });
  const requests = new PlacementRequests({ clock, ring, peers, authority });
  const forgotDots = forgetting(stamps, replica);
  const forgetCopies = (): boolean => leaders.recovery.forgetCopies();
  const startCheck = new StartCheck({ ...shared, ...files, requests, start, forgotDots, forgetCopies });
  const { withoutMajority = 'serve' } = membership;
  const leaders = new LeaderRing(
    { ...shared, requests, life: start.life, withoutMajority, ...agreementOf(listener) },
    parts,
  );
  base.follow((event, batch) => leaders[event](batch));

  const node = new TorcNode(parts);
  const cursors = new Cursors(ring.topology.clusterId);
  const listening = { ...shared, stamps, node, cursors, authority, startCheck, leaders };
  peers.begin();
  startCheck.begin();
  return {
    scans: new RingScan(listening),
    node,
    ring,
    peers,
    standing,
    leaders,
    heard: files.heard,
    close: () => leaders.recovery.handOver().then(() => closeAll([leaders, startCheck, peers], transport, node)),
  };
}

/**
 * Dots that this node gave may be unknown to its disk, and to its ceiling of stamps. So the ceiling is durable above all of them before the
 * node is sound again: the next start begins there, and would otherwise extend an interval over what was forgotten.
 */
function forgetting(stamps: StampSource, replica: RecordStore): () => boolean {
  let hasLeapt = false;
  return () => {
    if (!hasLeapt) stamps.leap(SKEW_MS);
    hasLeapt = true;
    replica.raiseLineageFloor();
    if (!stamps.secure()) return false;
    hasLeapt = false;
    return true;
  };
}

/**
 * The frame of a batch leaves before this node's own disk has it. When the disk refuses the batch, others may have it all the same, so nobody may be told that
 * nothing was written.
 */
function ledListener(listener: NodeListener, followers: readonly BatchFollower[]): NodeListener {
  return {
    stopped: (error) => listener.stopped(error),
    durable: (batch) => {
      for (const follower of followers) follower('durable', batch);
    },
    refused: (batch) => {
      for (const follower of followers) follower('refused', batch);
      listener.abandoned?.(batch - 1);
      listener.refused(batch);
    },
  };
}

/** Clients' answers wait for what others have, too. */
function agreementOf(listener: NodeListener): Pick<LeaderRingParts, 'agreed' | 'abandoned'> {
  return { agreed: (batch) => listener.durable(batch), abandoned: (above) => listener.abandoned?.(above) };
}

/** What talks first, then the connections, then the disk. */
async function closeAll(talkers: readonly { close(): void }[], transport: Transport, node: TorcNode): Promise<void> {
  for (const talker of talkers) talker.close();
  await transport.close();
  await node.close();
}

type BatchEvent = 'durable' | 'refused';
type BatchFollower = (event: BatchEvent, batch: number) => void;

/** What a member has before it knows of its peers. */
interface MemberBase {
  readonly parts: NodeParts;
  readonly files: ClusterFiles;
  readonly ring: RingView;
  readonly standing: RecoveryStatus;
  readonly detector: Detector;
  readonly start: StartName;
  /** Tells what becomes of batches, before those hear it who wait for one. */
  follow(follower: BatchFollower): void;
}

async function openBase(
  ports: MemberPorts,
  listener: NodeListener,
  options: NodeOptions,
  { actor, topology, boot = 1 }: Membership,
): Promise<MemberBase> {
  const { clock, probe } = ports;
  const followers: BatchFollower[] = [];
  const files = await openClusterFiles(ports.disk, topology, { actor, salvage: options.engine.salvage });
  const parts = await composeParts(ports, ledListener(listener, followers), options, { actor, isAlone: false, boot });
  const { engine, replica, identity } = parts;
  // Until somebody has read what leaders and followers wrote down, nobody knows which of the log they need.
  engine.keptLog.keepFrom(() => 0);
  assert(identity.actor === actor, 'this disk belongs to another member');
  const start = { boot: identity.boot, life: ports.random.fork('life').uint32() };
  await files.starts.add(start);
  const ring = new RingView(actor, files.topology, (bytes) => files.topologyFile.save(bytes));
  const detector = new SilenceDetector();
  const standing = new RecoveryStatus({
    probe,
    hasMet: () => files.starts.hasMet,
    others: () => ring.topology.members.map((member) => member.actor).filter((other) => other !== actor),
    isDown: (other) => detector.isDown(other, clock.monotonicMs()),
  });
  const { stamps } = parts;
  stamps.believeAll(ring.isFillingAnywhere);
  ring.onChange(() => stamps.believeAll(ring.isFillingAnywhere));
  let held = ring.heldSeats;
  // What is acquired was written elsewhere meanwhile; what is dropped may come back, and others know more of it by then.
  ring.onChange(() => {
    if (ring.heldSeats === held) return;
    held = ring.heldSeats;
    replica.raiseLineageFloor();
  });
  const isFirst = identity.boot === 1;
  if (!isFirst && (files.isMarked || engine.recovery.gaps.length > 0)) standing.suspect('marked');
  else files.marker.remove();
  const follow = (follower: BatchFollower): void => void followers.push(follower);
  return { parts, files, ring, standing, detector, start, follow };
}
