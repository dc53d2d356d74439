/**
 * Records a member's zone as its rack. A scheduler such as Kubernetes chooses the zone when it starts the node, so the
 * list of founders cannot contain it.
 *
 * 1. Recording a zone moves no replica. Otherwise the first member of a rolling restart to leave the default rack
 *    would receive a replica of every partition.
 * 2. Once no member is in the default rack, a rebalance spreads the replicas over the zones. Each start checks whether
 *    that is still necessary, so a crash between the two steps only delays it.
 * 3. A restart does not repeat a rebalance that an operator has cancelled, unless the member's zone has changed.
 */
import type { Clock } from '@torc/base/ports/clock';
import { replicaSpreadPenalty, targetPlacementOf } from '@torc/cluster/placement/target-placement';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { replicationFactorOf } from '@torc/cluster/topology/replication-factor';
import { memberOf, type Topology } from '@torc/cluster/topology/topology';
import type { RefusedTopologyChange } from '@torc/ring/membership/change-results';
import { DEFAULT_RACK } from '@torc/ring/membership/first-topology';
import { sleep } from '@torc/node/time/sleep';
import type { RingMember } from '../member.ts';
import { MembershipApi } from './membership-api.ts';
import { isNearlyEmpty } from './new-ring.ts';

const RETRY_MS = 1000;
const REBALANCE_NOTE = 'started automatically, to spread the replicas over the zones';

/** Retries while the ring is unavailable. Resolves to any other refusal, such as a lack of disk space. */
export async function adoptZone(
  member: RingMember,
  clock: Clock,
  zone: string,
): Promise<RefusedTopologyChange | undefined> {
  const { ring } = member;
  const membership = new MembershipApi(member, clock);
  // A member on a new disk must first learn the current topology.
  while (member.recoveryStatus.state !== 'sound') await sleep(clock, RETRY_MS);
  const isNew = ring.self?.rack !== zone;
  const attempt = async (): Promise<RefusedTopologyChange | undefined> => {
    const refusal = isNew ? await membership.edit((now) => withRack(now, ring.actor, zone)) : undefined;
    if (refusal !== undefined || !needsRebalance(ring.topology, isNew)) return refusal;
    const goal = (await isNearlyEmpty(member)) === true ? 'regroup' : 'few-moves';
    const change = await membership.apply({ kind: 'rebalance', goal }, { notes: [REBALANCE_NOTE] });
    return 'refused' in change ? change : undefined;
  };
  while (!membership.isRemoved) {
    const refusal = await attempt();
    if (refusal?.refused !== 'unavailable') return refusal;
    await sleep(clock, RETRY_MS);
  }
  return undefined;
}

/** Changes all members on the host of `actor`, because a host is in one rack. */
function withRack(topology: Topology, actor: number, rack: string): Topology | undefined {
  const own = memberOf(topology, actor);
  if (own === undefined || own.rack === rack) return undefined;
  const members = topology.members.map((one) => (one.host === own.host ? { ...one, rack } : one));
  return withNextEpoch(topology, { members });
}

function needsRebalance(topology: Topology, hasRackChanged: boolean): boolean {
  if (topology.members.some(({ rack, state }) => rack === DEFAULT_RACK && state === 'active')) return false;
  // Replicas that were placed for the former racks may be well spread, but still uneven.
  if (hasRackChanged) return topology.members.length > replicationFactorOf(topology).replicaCount;
  const state = topology.changes?.findLast(({ kind }) => kind === 'rebalance')?.state;
  if (state === 'cancelling' || state === 'cancelled') return false;
  return [...targetPlacementOf(topology).values()].some((targets) =>
    targets.replicas.some((actors) => {
      const holders = actors.flatMap((actor) => memberOf(topology, actor) ?? []);
      return replicaSpreadPenalty(targets, holders) > 0;
    }),
  );
}
