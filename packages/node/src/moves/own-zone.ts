/**
 * Records a member's zone as its rack. A scheduler such as Kubernetes chooses the zone when it starts the node, so the
 * list of founders cannot contain it.
 *
 * 1. Recording a zone moves no replica. Otherwise the first member of a rolling restart to leave the default rack
 *    would receive a replica of every partition.
 * 2. Once no member is in the default rack, a rebalance spreads the replicas over the zones. Each start checks whether
 *    that is still necessary, so a crash between the two steps only delays it.
 */
import type { Clock } from '@torc/base/ports/clock';
import { replicaSpreadPenalty, targetPlacementOf } from '@torc/cluster/placement/target-placement';
import { withNextEpoch } from '@torc/cluster/topology/edits';
import { memberOf, type Topology } from '@torc/cluster/topology/topology';
import type { RingMember } from '../member.ts';
import type { RefusedTopologyChange } from '../membership/change-results.ts';
import { DEFAULT_RACK } from '../membership/first-topology.ts';
import { sleep } from '../time/sleep.ts';
import { MembershipApi } from './membership-api.ts';

const RETRY_MS = 1000;

/** Retries while the ring is unavailable. Resolves to any other refusal, such as a lack of disk space. */
export async function adoptZone(
  member: RingMember,
  clock: Clock,
  zone: string,
): Promise<RefusedTopologyChange | undefined> {
  const membership = new MembershipApi(member, clock);
  while (!membership.isRemoved) {
    if (member.recoveryStatus.state === 'sound') {
      const refusal = await attempt(member, membership, zone);
      if (refusal?.refused !== 'unavailable') return refusal;
    }
    await sleep(clock, RETRY_MS);
  }
  return undefined;
}

async function attempt(
  { ring }: RingMember,
  membership: MembershipApi,
  zone: string,
): Promise<RefusedTopologyChange | undefined> {
  const refusal =
    ring.self?.rack === zone ? undefined : await membership.edit((now) => withRack(now, ring.actor, zone));
  if (refusal !== undefined || !needsRebalance(ring.topology)) return refusal;
  const notes = ['started automatically, to spread the replicas over the zones'];
  const change = await membership.apply({ kind: 'rebalance', goal: 'few-moves' }, { notes });
  return 'refused' in change ? change : undefined;
}

/** Changes all members on the host of `actor`, because a host is in one rack. */
function withRack(topology: Topology, actor: number, rack: string): Topology | undefined {
  const own = memberOf(topology, actor);
  if (own === undefined || own.rack === rack) return undefined;
  const members = topology.members.map((one) => (one.host === own.host ? { ...one, rack } : one));
  return withNextEpoch(topology, { members });
}

function needsRebalance(topology: Topology): boolean {
  if (topology.members.some(({ rack, state }) => rack === DEFAULT_RACK && state === 'active')) return false;
  return [...targetPlacementOf(topology).values()].some((targets) =>
    targets.replicas.some((actors) => {
      const holders = actors.flatMap((actor) => memberOf(topology, actor) ?? []);
      return replicaSpreadPenalty(targets, holders) > 0;
    }),
  );
}
