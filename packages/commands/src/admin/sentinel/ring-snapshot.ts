/**
 * The ring as this node sees it at one moment, and the choice of the node that Sentinel clients are sent to.
 *
 * Any node serves any command, so that "master" is only a recommendation. Nodes need not agree on it, and a client that
 * uses another node loses nothing but a forwarding hop.
 */
import type { MemberAddress } from '@torc/base/address';
import { assert } from '@torc/base/assert';
import type { AdminRingAccess } from '../admin-ring.ts';

export interface NodeSnapshot {
  readonly name: string;
  readonly address: MemberAddress;
  readonly isSelf: boolean;
  readonly isUp: boolean;
  /** Whether the node is up, and not quiesced, joining or leaving. */
  readonly isInService: boolean;
}

export interface RingSnapshot {
  /** The members whose addresses are known, the most suitable master first. */
  readonly nodes: readonly NodeSnapshot[];
  /** Whether more than half of the members are up. */
  readonly hasMajority: boolean;
}

const LAST_POSITION = 2 ** 32 - 1;

export function ringSnapshot(host: AdminRingAccess): RingSnapshot {
  const { ring } = host;
  const preferred = preferredActors(host);
  const rank = (actor: number): number => (preferred.includes(actor) ? preferred.indexOf(actor) : preferred.length);
  const members = ring.members.toSorted((a, b) => rank(a.actor) - rank(b.actor));
  const nodes = members.flatMap(({ id: name, actor, state }): NodeSnapshot[] => {
    const address = host.placeOf(name);
    const isSelf = actor === ring.actor;
    const isUp = !ring.isDown(actor);
    const isInService = isUp && state === 'active' && !ring.isQuiesced(actor) && (!isSelf || ring.isReady);
    return address === undefined ? [] : [{ name, address, isSelf, isUp, isInService }];
  });
  return { nodes, hasMajority: 2 * members.filter(({ actor }) => !ring.isDown(actor)).length > members.length };
}

/** The most suitable master, or `undefined` if this node has been removed and sees no member. */
export function chooseAdvertisedMaster({ nodes }: RingSnapshot): NodeSnapshot | undefined {
  const best = nodes.find(({ isInService }) => isInService) ?? nodes.find(({ isUp }) => isUp);
  assert(best !== undefined || !nodes.some(({ isSelf }) => isSelf), 'a node always sees itself as up');
  return best;
}

/**
 * The leader of database 0, and then its replicas. A sharded database has many leaders, which load balancing moves
 * around, so only the replicas of its first partition are used. The same applies on a node without a replica, whose
 * guess of the leader is corrected only when it forwards commands.
 */
function preferredActors({ leaders, ring }: AdminRingAccess): readonly number[] {
  const replicas = ring.replicasAt(0, 0).map(({ actor }) => actor);
  const partition = leaders.partitionAt(0, 0);
  const isUnsharded = partition !== undefined && partition === leaders.partitionAt(0, LAST_POSITION);
  const leader = isUnsharded && replicas.includes(ring.actor) ? leaders.leaderOf(partition) : undefined;
  return leader === undefined ? replicas : [leader, ...replicas];
}
