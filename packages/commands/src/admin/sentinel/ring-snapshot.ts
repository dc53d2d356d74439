/** The members and their master, as this node describes them to Sentinel clients at one moment. */
import type { MemberAddress } from '@torc/base/address';
import type { AdminRingAccess } from '../admin-ring.ts';

/**
 * The answer of a node that reaches no majority:
 * - `down`: the last agreed master and all replicas are down, so that clients ask another node.
 * - `serve`: a node on this side is a healthy master.
 */
export type SentinelMinorityPolicy = 'down' | 'serve';

/** The answer to ROLE on a replica. `auto` is `slave` once a client has asked for the replicas. */
export type SentinelReplicaRole = 'auto' | 'master' | 'slave';

export interface NodeSnapshot {
  readonly name: string;
  readonly address: MemberAddress;
  readonly isSelf: boolean;
  readonly isReachable: boolean;
  /** Whether clients should avoid the node. A replica in maintenance is down, but a master only once it is replaced. */
  readonly isDown: boolean;
}

export interface RingSnapshot {
  /** The members whose addresses are known, the preferred master first. */
  readonly nodes: readonly NodeSnapshot[];
  /** Absent if this node has not heard of a master since its start, or if that master is no longer a member. */
  readonly master: NodeSnapshot | undefined;
  /** Whether this node has chosen the master by itself, under the policy `serve`. */
  readonly isMinorityChoice: boolean;
}

export function ringSnapshot(host: AdminRingAccess, policy: SentinelMinorityPolicy): RingSnapshot {
  const { ring } = host;
  const { sentinelMaster } = ring;
  const isMinorityChoice = policy === 'serve' && !sentinelMaster.hasMajority;
  const master = isMinorityChoice ? sentinelMaster.localChoice : sentinelMaster.actor;
  const nodes = new Map<number, NodeSnapshot>();
  for (const actor of sentinelMaster.members) {
    const name = ring.nameOf(actor);
    const address = host.placeOf(name);
    const isReachable = sentinelMaster.isReachable(actor);
    const fitness = sentinelMaster.fitnessOf(actor);
    const isFit = fitness !== 'unavailable' && (fitness !== 'maintenance' || actor === master);
    const isDown = isMinorityChoice ? !isReachable : !isFit;
    if (address !== undefined) nodes.set(actor, { name, address, isSelf: actor === ring.actor, isReachable, isDown });
  }
  return { nodes: [...nodes.values()], master: nodes.get(master), isMinorityChoice };
}
