/**
 * Checks a plan independently of the planner. Spread and order are checked by counting. Balance holds if no node could
 * take a replica from a more heavily loaded one.
 */
import type { PlacementClassPlan, Plan } from '../../src/placement/plan.ts';
import { plannedReplicasOf } from '../../src/placement/moves.ts';
import type { Member, PlacementClass, Topology } from '../../src/topology/topology.ts';

const EPSILON = 1e-6;

/** The members that may hold replicas. */
export function eligibleMembersOf(topology: Topology): readonly Member[] {
  return topology.members.filter(({ state, weight }) => state === 'active' && weight > 0);
}

/** Describes each problem with a plan. Empty if there is none. */
export function planErrors(topology: Topology, plan: Plan): readonly string[] {
  return topology.classes.flatMap((placed) => {
    const planned = plan.classes.find(({ name }) => name === placed.name);
    if (planned === undefined) return [`no plan for class ${placed.name}`];
    const faults = [
      ...spreadErrors(topology, placed, planned),
      ...balanceErrors(topology, planned),
      ...fairnessErrors(topology, placed, planned),
      ...preferenceOrderErrors(topology, planned),
      ...violationReportErrors(topology, placed, planned, plan),
    ];
    return faults.map((fault) => `${placed.name}: ${fault}`);
  });
}

function distinct<T>(list: readonly T[]): number {
  return new Set(list).size;
}

const rackName = ({ dc, rack }: Member): string => `${dc}/${rack}`;

/** Returns the maximum number of replicas that a partition can have on these members. */
function roomOf(candidates: readonly Member[], wanted: PlacementClass): number {
  const hosts = (members: readonly Member[]): number => distinct(members.map(({ host }) => host));
  if (wanted.replicaCountByDc.length === 0) return Math.min(wanted.replicaCount, hosts(candidates));
  return wanted.replicaCountByDc.reduce(
    (sum, { dc, replicaCount }) => sum + Math.min(replicaCount, hosts(candidates.filter((one) => one.dc === dc))),
    0,
  );
}

/**
 * Checks the spread of each partition's replicas. They must be on distinct hosts, and in as many racks and data centres
 * as possible. Within a data centre, no rack may have two more replicas than a rack with an unused host.
 */
export function spreadErrors(
  topology: Topology,
  wanted: PlacementClass,
  planned: PlacementClassPlan,
): readonly string[] {
  const candidates = eligibleMembersOf(topology);
  const byActor = new Map(candidates.map((one) => [one.actor, one]));
  const places = placesOf(candidates);
  const faults = new Set<string>();
  const width = roomOf(candidates, wanted);
  if (planned.width !== width) faults.add(`${planned.width} replicas a partition, not ${width}`);
  for (let partition = 0; partition < 2 ** topology.partitionBits; partition += 1) {
    const row = plannedReplicasOf(planned, partition).map((actor) => byActor.get(actor));
    const replicas = row.filter((one) => one !== undefined);
    if (replicas.length !== width) faults.add(`partition ${partition}: a replica of nobody`);
    if (distinct(replicas.map(({ host }) => host)) !== replicas.length)
      faults.add(`partition ${partition}: two replicas on a host`);
    for (const fault of unevenDomains(places, wanted, replicas)) faults.add(fault);
  }
  return [...faults];
}

/** The failure domains that replicas can be spread over. */
interface Places {
  readonly racks: number;
  readonly dcs: readonly { readonly dc: string; readonly hosts: number; readonly racks: ReadonlyMap<string, number> }[];
}

function placesOf(candidates: readonly Member[]): Places {
  const dcs = [...new Set(candidates.map(({ dc }) => dc))].map((dc) => {
    const inDc = candidates.filter((one) => one.dc === dc);
    const hostsIn = (rack: string): number => distinct(inDc.filter((one) => one.rack === rack).map(({ host }) => host));
    const racks = new Map([...new Set(inDc.map(({ rack }) => rack))].map((rack) => [rack, hostsIn(rack)]));
    return { dc, hosts: distinct(inDc.map(({ host }) => host)), racks };
  });
  return { racks: distinct(candidates.map(rackName)), dcs };
}

function unevenDomains(places: Places, wanted: PlacementClass, replicas: readonly Member[]): readonly string[] {
  const faults: string[] = [];
  if (wanted.replicaCountByDc.length === 0) {
    const racks = Math.min(replicas.length, places.racks);
    if (distinct(replicas.map(rackName)) < racks) faults.push(`fewer than ${racks} racks`);
    const dcs = Math.min(replicas.length, places.dcs.length);
    if (distinct(replicas.map(({ dc }) => dc)) < dcs) faults.push(`fewer than ${dcs} data centres`);
  }
  for (const { dc, hosts, racks } of places.dcs) {
    const here = replicas.filter((one) => one.dc === dc);
    const asked = wanted.replicaCountByDc.find((one) => one.dc === dc)?.replicaCount ?? 0;
    if (wanted.replicaCountByDc.length > 0 && here.length !== Math.min(asked, hosts))
      faults.push(`${here.length} replicas in ${dc}`);
    const counts = new Map<string, number>();
    for (const { rack } of here) counts.set(rack, (counts.get(rack) ?? 0) + 1);
    const max = Math.max(0, ...counts.values());
    for (const [rack, room] of max < 2 ? [] : racks) {
      const count = counts.get(rack) ?? 0;
      if (count < room && count + 1 < max) faults.push(`racks of ${dc} are filled unevenly`);
    }
  }
  return faults;
}

/** Counts, for each eligible member, its replicas at index `place` or later in the partitions' preference order. */
export function replicaCountsFromRank(
  topology: Topology,
  planned: PlacementClassPlan,
  place: number,
): ReadonlyMap<number, number> {
  const counts = new Map(eligibleMembersOf(topology).map(({ actor }) => [actor, 0]));
  for (const [at, actor] of planned.replicas.entries())
    if (at % planned.width >= place) counts.set(actor, (counts.get(actor) ?? 0) + 1);
  return counts;
}

/** Checks that every node holds its share of the replicas, rounded up or down. */
export function balanceErrors(topology: Topology, planned: PlacementClassPlan): readonly string[] {
  return [...replicaCountsFromRank(topology, planned, 0)].flatMap(([actor, count]) => {
    const share = planned.shares.get(actor) ?? 0;
    return Math.abs(count - share) < 1 - EPSILON || Math.abs(count - share) < EPSILON
      ? []
      : [`actor ${actor} has ${count} replicas, its share is ${share}`];
  });
}

/**
 * Checks that shares are fair: a node may have a smaller share per unit of weight than another only if a limit on a
 * failure domain forces it. The limits are inferred from the plan. A domain is at its limit if every partition has the
 * maximum, or the minimum, number of replicas there.
 */
export function fairnessErrors(
  topology: Topology,
  wanted: PlacementClass,
  planned: PlacementClassPlan,
): readonly string[] {
  const candidates = eligibleMembersOf(topology);
  const partitions = 2 ** topology.partitionBits;
  const domainsOf = (one: Member): readonly string[] => [one.dc, rackName(one), one.host];
  const share = new Map<string, number>();
  let total = 0;
  for (const one of candidates) {
    const own = planned.shares.get(one.actor) ?? -1;
    if (own < -EPSILON || own > partitions + EPSILON) return [`a share of ${own} for ${one.id}`];
    total += own;
    for (const domain of domainsOf(one)) share.set(domain, (share.get(domain) ?? 0) + own);
  }
  if (Math.abs(total - planned.width * partitions) > EPSILON) return [`shares of ${total} in all`];
  // A domain counts as being at its upper or lower limit if its share is a whole number of replicas per partition.
  const isWhole = (domain: string): boolean => {
    const each = (share.get(domain) ?? 0) / partitions;
    return Math.abs(each - Math.round(each)) < EPSILON;
  };
  const level = (one: Member): number => (planned.shares.get(one.actor) ?? 0) / one.weight;
  const sorted = [...candidates].sort((a, b) => level(a) - level(b));
  for (let at = 1; at < sorted.length; at += 1) {
    const less = sorted[at - 1] as Member;
    const more = sorted[at] as Member;
    if (level(more) - level(less) <= EPSILON * level(more)) continue;
    const between = [
      ...domainsOf(less).filter((domain) => !domainsOf(more).includes(domain)),
      ...domainsOf(more).filter((domain) => !domainsOf(less).includes(domain)),
    ];
    if (!between.some(isWhole)) return [`${more.id} has more for its weight than ${less.id} (${wanted.name})`];
  }
  return [];
}

/**
 * Checks that preference ranks are balanced. For each rank, a node's replicas of that rank must be an even share of its
 * replicas of that rank or later.
 */
export function preferenceOrderErrors(topology: Topology, planned: PlacementClassPlan): readonly string[] {
  const faults: string[] = [];
  for (let place = 0; place + 1 < planned.width; place += 1) {
    const candidates = replicaCountsFromRank(topology, planned, place);
    const behind = replicaCountsFromRank(topology, planned, place + 1);
    for (const [actor, count] of candidates) {
      const has = count - (behind.get(actor) ?? 0);
      const even = count / (planned.width - place);
      if (has < Math.floor(even) || has > Math.ceil(even))
        faults.push(`actor ${actor}: ${has} times place ${place}, not ${even}`);
    }
  }
  return faults;
}

/** Checks that exactly the unmet constraints are reported, each with all affected partitions. */
export function violationReportErrors(
  topology: Topology,
  wanted: PlacementClass,
  planned: PlacementClassPlan,
  { violations }: Plan,
): readonly string[] {
  const candidates = eligibleMembersOf(topology);
  const byActor = new Map(candidates.map((one) => [one.actor, one]));
  const reported = (kind: string): string =>
    violations
      .filter((one) => one.placementClass === wanted.name && one.kind === kind)
      .flatMap(({ partitions }) => partitions)
      .sort((a, b) => a - b)
      .join(' ');
  const seen = (sees: (replicas: readonly Member[]) => boolean): string =>
    Array.from({ length: 2 ** topology.partitionBits }, (_, partition) => partition)
      .filter((partition) => sees(plannedReplicasOf(planned, partition).map((actor) => byActor.get(actor) as Member)))
      .join(' ');
  const shares = (nameOf: (one: Member) => string): ((replicas: readonly Member[]) => boolean) => {
    const isSpread = distinct(candidates.map(nameOf)) > 1;
    return (replicas) => isSpread && distinct(replicas.map(nameOf)) < replicas.length;
  };
  const faults: string[] = [];
  if (reported('replicas') !== seen((replicas) => replicas.length < wanted.replicaCount))
    faults.push('missing replicas are not told');
  if (reported('rack') !== seen(shares(rackName))) faults.push('shared racks are not told');
  if (wanted.replicaCountByDc.length === 0 && reported('dc') !== seen(shares(({ dc }) => dc)))
    faults.push('shared data centres are not told');
  const hasSpare = distinct(candidates.map(({ host }) => host)) > planned.width;
  if (
    hasSpare === violations.some(({ kind, placementClass }) => kind === 'spare-host' && placementClass === wanted.name)
  )
    faults.push('a missing spare host is not told, or told wrongly');
  return faults;
}
