/**
 * Chooses the node that Redis Cluster clients see as the master of each slot. This is the leader if it is known and in
 * service, and otherwise the first replica that is in service. Any replica can act as the master, because replicas
 * forward commands to the leader.
 */
import type { SlotRange } from '@torc/control/ring-api';
import type { RingAccess } from '../ring-access.ts';

export const RING_POSITIONS_PER_SLOT: number = 2 ** 18;

type SlotHost = Pick<RingAccess, 'leaders' | 'ring'>;

/**
 * Returns a database's Redis Cluster slot ranges with their replicas, the master first. Adjacent slots with the same
 * replicas form one range.
 */
export function slotRangesOf(ringHost: SlotHost, db: number): readonly SlotRange[] {
  const found: SlotRange[] = [];
  for (const { from, to, replicas, partition } of partitionsOf(ringHost, db)) {
    const master = masterOf(ringHost, partition, replicas);
    const ordered = master === undefined ? [] : [master, ...replicas.filter((actor) => actor !== master)];
    const last = found.at(-1);
    if (last?.replicas.join() === ordered.join()) found[found.length - 1] = { ...last, to };
    else found.push({ from, to, replicas: ordered });
  }
  return found;
}

/** Whether this node is advertised to Redis Cluster clients as the master of the keys at a hash position. */
export function isAdvertisedMasterOfPosition(ringHost: SlotHost, db: number, position: number): boolean {
  const { leaders, ring } = ringHost;
  const partition = leaders.partitionAt(db, position);
  if (partition === undefined) return false;
  const replicas = ring.replicasAt(db, position).filter(({ counted }) => counted);
  const actors = replicas.map(({ actor }) => actor);
  return masterOf(ringHost, partition, actors) === ring.actor;
}

/**
 * Counts the slots that have a leader, as far as this node can tell. If this node has no replica of a slot, it assumes
 * that the slot has a leader whenever a majority of the slot's replicas is up.
 */
export function servedSlots(ringHost: SlotHost, db: number): number {
  const { leaders, ring } = ringHost;
  let served = 0;
  for (const { from, to, replicas, partition } of partitionsOf(ringHost, db)) {
    const up = replicas.filter((actor) => !ring.isDown(actor));
    const leader = leaders.leaderOf(partition);
    const isForwarded = !replicas.includes(ring.actor) || (leader !== undefined && !ring.isDown(leader));
    if (isForwarded && 2 * up.length > replicas.length) served += to - from + 1;
  }
  return served;
}

function masterOf({ leaders, ring }: SlotHost, partition: number, replicas: readonly number[]): number | undefined {
  const isUp = (actor: number): boolean => !ring.isDown(actor);
  const isInService = (actor: number): boolean => isUp(actor) && !ring.isQuiesced(actor);
  const leader = leaders.leaderOf(partition);
  // `colocatedAt` is a node that was given extra partitions to lead because most clients connect to it. Do not
  // advertise that node as a master, because clients would stay connected to it and the imbalance would persist.
  // Advertising other replicas spreads the clients out. Load balancing then moves leadership to the nodes that the
  // clients use.
  const isNamed = leader !== undefined && leader !== leaders.colocatedAt && replicas.includes(leader);
  if (isNamed && isInService(leader)) return leader;
  const isFit = (actor: number): boolean => isInService(actor) && !ring.isSlow(actor);
  return replicas.find(isFit) ?? replicas.find(isInService) ?? replicas.find(isUp) ?? replicas[0];
}

/** Yields a database's Redis Cluster slot ranges, split so that each range lies within one partition. */
function* partitionsOf({ leaders, ring }: SlotHost, db: number): Iterable<SlotRange & { readonly partition: number }> {
  for (const { from, to, replicas } of ring.slots(db)) {
    for (let first = from; first <= to;) {
      const partition = leaders.partitionAt(db, first * RING_POSITIONS_PER_SLOT);
      let next = first + 1;
      while (next <= to && leaders.partitionAt(db, next * RING_POSITIONS_PER_SLOT) === partition) next += 1;
      if (partition !== undefined) yield { from: first, to: next - 1, replicas, partition };
      first = next;
    }
  }
}
