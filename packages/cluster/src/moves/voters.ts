/**
 * Chooses the voters after a membership change. The whole set can be replaced in one epoch, because the topology that
 * names the new voters is decided by the old voters alone.
 */
import { pickOddNumberOfVoters } from '../topology/edits.ts';
import { membersInService } from '../topology/out-of-service.ts';
import { replicationFactorOf } from '../topology/replication-factor.ts';
import type { Member, Topology } from '../topology/topology.ts';

/** With fewer hosts, no choice of voters survives the loss of each host. */
const MIN_HOSTS_TO_LOSE_ONE = 3;

/**
 * Picks voters among the active members, spread over hosts, data centres and racks. With three or more hosts, none has
 * two voters. Only a member that is `up` can become a voter; one that is down remains a voter only if there is no
 * replacement. The current voters are kept if no majority of the new ones would be up.
 */
export function chooseVoters(topology: Topology, up: ReadonlySet<number>): readonly number[] {
  const { voters } = topology;
  const left = membersInService(topology).filter(
    ({ actor, state }) => state === 'active' && (up.has(actor) || voters.includes(actor)),
  );
  const onePerHost = [...new Map(left.map((member) => [member.host, member])).values()];
  const isOnePerHost = onePerHost.length >= MIN_HOSTS_TO_LOSE_ONE;
  const count = pickOddNumberOfVoters((isOnePerHost ? onePerHost : left).map(({ actor }) => actor)).length;
  const chosen: Member[] = [];
  const isHostTaken = ({ host }: Member): boolean => isOnePerHost && chosen.some((one) => one.host === host);
  const inDc = ({ dc }: Member): number => chosen.filter((one) => one.dc === dc).length;
  const inRack = ({ dc, rack }: Member): number => chosen.filter((one) => one.dc === dc && one.rack === rack).length;
  // An odd voter goes to the data centre with the most replicas, so that both majorities survive the same losses.
  const { replicaCountByDc } = replicationFactorOf(topology);
  const replicasIn = ({ dc }: Member): number => replicaCountByDc.find((one) => one.dc === dc)?.replicaCount ?? 0;
  while (chosen.length < count) {
    left.sort(
      (a, b) =>
        Number(isHostTaken(a)) - Number(isHostTaken(b)) ||
        Number(up.has(b.actor)) - Number(up.has(a.actor)) ||
        inDc(a) - inDc(b) ||
        replicasIn(b) - replicasIn(a) ||
        inRack(a) - inRack(b) ||
        Number(voters.includes(b.actor)) - Number(voters.includes(a.actor)) ||
        a.actor - b.actor,
    );
    chosen.push(left.shift() as Member);
  }
  const actors = chosen.map(({ actor }) => actor).sort((a, b) => a - b);
  return 2 * actors.filter((actor) => up.has(actor)).length > count ? actors : voters;
}

/** The voters that are chosen if all members are up. A change of the replication factor ends with these. */
export function plannedVoters(topology: Topology): readonly number[] {
  return chooseVoters(topology, new Set(topology.members.map(({ actor }) => actor)));
}

/** Returns the members whose absence keeps the planned voters from taking over. */
export function awaitedVoters(topology: Topology, isUp: (actor: number) => boolean): readonly number[] {
  const planned = plannedVoters(topology);
  const absent = planned.filter((actor) => !isUp(actor));
  return 2 * absent.length < planned.length ? absent.filter((actor) => !topology.voters.includes(actor)) : absent;
}
