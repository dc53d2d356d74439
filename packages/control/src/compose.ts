/** Composes a member: the parts that serve the ring, and above them those that change and observe it. */
import { PROTOCOL } from '@torc/base/protocol';
import { isShardingRequested } from '@torc/cluster/layout/change-state';
import { isShardingRequestedByGrowth } from '@torc/cluster/layout/growth-label';
import { type OpenedMember, ringEntryOf } from '@torc/ring/member-startup';
import { composeRing } from '@torc/ring/compose';
import type { RingEntry } from '@torc/node/ring-entry';
import type { RingParts } from '@torc/ring/ring-parts';
import { HeatBalancer } from './balancing/heat-balancer.ts';
import { DatabaseSurvey } from './databases/database-survey.ts';
import { estimateReplicaBytes } from './databases/replica-size-estimate.ts';
import { ShardingLayoutChangeDriver } from './layout/change-driver.ts';
import { CollectionPageRelocator } from './layout/collection-page-relocator.ts';
import { ShardingLayoutSwitchParticipant } from './layout/switch-participant.ts';
import type { JoinRingOptions, RingMember } from './member.ts';
import { FormatUpgrader } from './formats/format-upgrader.ts';
import { DEFAULT_CLIENT_DRAIN_MS } from './moves/member-queries.ts';
import { DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS, ReplicaMover } from './moves/replica-mover.ts';
import { SentinelMaster } from './sentinel/sentinel-master.ts';

/** Returns the argument for `composeNode` or `TorcNode.prepareRing` that makes the node a member of a ring. */
export function joinRing(options: JoinRingOptions): RingEntry<RingMember> {
  return ringEntryOf(options, (opened) => composeMember(opened, options));
}

function composeMember(opened: OpenedMember, options: JoinRingOptions): RingMember {
  const { disk, start } = opened;
  const { engine, stamps } = opened.parts;
  const { clock, probe } = opened.parts.ports;
  const serving = composeRing(opened, options);
  const { ring, peers, changes, gossip, leaders, router, affinity, leaderPlacement, slowMembers } = serving.parts;
  const mover = moverOf(opened, { ring, peers, changes, gossip, leaders }, options);
  const upgrader = new FormatUpgrader({ clock, probe, ring, peers, changes, queries: mover.queries });
  const { databases, layouts, relocation } = layoutPartsOf(opened, { ring, peers, changes, leaders, router });
  leaders.recovery.fullDisk.estimateBytes = () => estimateReplicaBytes({ engine, ring, databases, leaders });
  const heat = new HeatBalancer({
    clock,
    disk,
    engine,
    stamps,
    ring,
    peers,
    changes,
    gossip,
    leaders,
    affinity,
    leaderPlacement,
  });
  const sentinelMaster = new SentinelMaster({ clock, probe, ring, peers, router, slowMembers, bootId: start.bootId });
  serving.connect();
  for (const driver of [mover, layouts]) driver.begin();
  // A simulated member of another release knows none of this release's upgrades.
  if ((options.protocol ?? PROTOCOL) === PROTOCOL) upgrader.begin();
  const leave = async (): Promise<void> => {
    for (const driver of [mover, layouts, relocation]) driver.close();
    await serving.handOver();
    heat.close();
    await serving.disconnect();
  };
  return { ...serving.parts, mover, databases, layouts, relocation, heat, sentinelMaster, leave };
}

function moverOf(
  { parts: { engine, pacer, ports }, disk, files: { peerBoots } }: OpenedMember,
  { ring, peers, changes, gossip, leaders }: Pick<RingParts, 'ring' | 'peers' | 'changes' | 'gossip' | 'leaders'>,
  {
    spareAfterMs = DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS,
    drainMs = DEFAULT_CLIENT_DRAIN_MS,
    repairsVoters = true,
  }: JoinRingOptions,
): ReplicaMover {
  return new ReplicaMover({
    ring,
    peers,
    changes,
    gossip,
    peerBoots,
    leaders,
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

function layoutPartsOf(
  { disk, node, parts }: OpenedMember,
  { ring, peers, changes, leaders, router }: Pick<RingParts, 'ring' | 'peers' | 'changes' | 'leaders' | 'router'>,
): Pick<RingMember, 'databases' | 'layouts' | 'relocation'> {
  const { engine } = parts;
  const { clock, probe } = parts.ports;
  const isPending = (db: number): boolean => isShardingRequested(ring.topology, db);
  const relocation = new CollectionPageRelocator({ node, parts, leaders, isPending });
  const shardingObstacle = (db: number): string | undefined =>
    isShardingRequestedByGrowth(ring.topology, db)
      ? `needs a confirmation, because an earlier release made this request by itself: run torc db shard ${db}, or torc db cancel ${db}`
      : relocation.advance(db);
  const participant = new ShardingLayoutSwitchParticipant({
    clock,
    engine,
    probe,
    ring,
    peers,
    leaders,
    router,
    shardingObstacle,
  });
  const databases = new DatabaseSurvey({ clock, disk, engine, ring, peers, leaders });
  const layouts = new ShardingLayoutChangeDriver({ clock, probe, ring, peers, changes, databases, participant });
  return { databases, layouts, relocation };
}
