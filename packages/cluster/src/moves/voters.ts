/**
 * Chooses voters that keep their majority through every failure that the data survives. The whole set can be replaced
 * in one epoch, because the topology that names the new voters is decided by the old voters alone.
 */
import { countedRows, faultToleranceOf, type Groups, lossesFatalToVoters } from '../placement/fault-tolerance.ts';
import { pickOddNumberOfVoters } from '../topology/edits.ts';
import { TOPOLOGY_LIMITS } from '../topology/limits.ts';
import { membersInService } from '../topology/out-of-service.ts';
import { replicationFactorOf } from '../topology/replication-factor.ts';
import { holdsReplicas, type Member, type Topology } from '../topology/topology.ts';

/** With fewer hosts, no choice of voters survives the loss of each host. */
const MIN_HOSTS_TO_LOSE_ONE = 3;

const MAX_LOST_VOTERS = (TOPOLOGY_LIMITS.voters - 1) / 2;

/**
 * Picks the voters for the target placement. Spreading as many as possible is usually best, but five hosts in the racks
 * a, a, a, b and c would give rack a the majority. The voters then come from the replicas of one partition, which
 * survive whatever all partitions survive.
 */
export function chooseVoters(topology: Topology, up: ReadonlySet<number>): readonly number[] {
  const rows = topology.classes.flatMap((placed) => placed.homes ?? countedRows({ classes: [placed] }));
  const spread = spreadVoters(topology, up);
  const isTolerant = toleranceCheckOf(topology, rows);
  if (isTolerant(spread)) return spread;
  const row = rows.find((actors) => actors.length > 0 && actors.every((actor) => up.has(actor)));
  const holders = candidatesOf(topology)
    .map(({ actor }) => actor)
    .filter((actor) => row?.includes(actor));
  const choices = subsetsOf(holders, pickOddNumberOfVoters(holders).length);
  return choices.find((voters) => voters.length > 0 && isTolerant(voters)) ?? spread;
}

/**
 * Returns new voters if the current ones would lose their majority in a failure that the data survives. A voter that is
 * not `up` and has no replicas, as after a move to spares, counts as lost already, because the data no longer needs it.
 * The new voters must all be `up` and survive every such failure, so that one repair never triggers another.
 */
export function repairedVoters(topology: Topology, up: ReadonlySet<number>): readonly number[] | undefined {
  const isTolerant = toleranceCheckOf(topology, countedRows(topology));
  const left = topology.voters.filter((actor) => up.has(actor) || holdsReplicas(topology, actor));
  if (isTolerant(topology.voters, left)) return undefined;
  const voters = chooseVoters({ ...topology, voters: left }, up);
  return voters.length > 0 && voters.every((actor) => up.has(actor)) && isTolerant(voters) ? voters : undefined;
}

/**
 * Picks voters among the active members, spread over hosts, data centres and racks. With three or more hosts, none has
 * two voters. Only a member that is `up` can become a voter; one that is down remains a voter only if there is no
 * replacement. The current voters are kept if no majority of the new ones would be up.
 *
 * A ring's first topology uses this function, so its result must not change between releases.
 */
export function spreadVoters(topology: Topology, up: ReadonlySet<number>): readonly number[] {
  const { voters } = topology;
  const left = candidatesOf(topology).filter(({ actor }) => up.has(actor) || voters.includes(actor));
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

function candidatesOf(topology: Topology): Member[] {
  return membersInService(topology).filter(({ state }) => state === 'active');
}

/** Returns a check that voters survive the same failures as the replicas in `rows`, within the limit on voters. */
function toleranceCheckOf(
  { members }: Topology,
  rows: Groups,
): (voters: readonly number[], available?: readonly number[]) => boolean {
  const survives = faultToleranceOf(
    members,
    rows.filter(({ length }) => length > 0),
  );
  const required = { ...survives, hosts: Math.min(survives.hosts, MAX_LOST_VOTERS) };
  return (voters, available) => lossesFatalToVoters({ members, voters }, required, available).length === 0;
}

/** The limits of 15 replicas and 5 voters allow 3,003 subsets at most. */
function subsetsOf(actors: readonly number[], size: number): number[][] {
  if (size === 0) return [[]];
  return actors.flatMap((first, at) => subsetsOf(actors.slice(at + 1), size - 1).map((rest) => [first, ...rest]));
}
