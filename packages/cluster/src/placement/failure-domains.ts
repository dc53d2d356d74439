/**
 * Builds the tree of failure domains (cluster, data centres, racks, hosts, nodes), with bounds `low` and `high` on the
 * number of one partition's replicas in each domain.
 *
 * 1. `high - low` is 0 or 1 in every domain, so replicas are spread as evenly as the hosts allow: first over all racks,
 *    then over data centres as far as the racks permit, then over the racks within each data centre.
 * 2. The children's bounds allow every total that their parent's bounds allow. So each partition has a valid
 *    assignment, and all partitions together have one that is also balanced (`docs/internals/placement.md`).
 */
import type { Member, PlacementClass } from '../topology/topology.ts';

export interface FailureDomain {
  readonly level: 'cluster' | 'dc' | 'rack' | 'host';
  readonly index: number;
  readonly name: string;
  readonly children: FailureDomain[];
  /** The domain's nodes have the indexes from `first` up to, but excluding, `end`. */
  readonly first: number;
  end: number;
  low: number;
  high: number;
}

export interface FailureDomainTree {
  readonly root: FailureDomain;
  /** All domains by index. Parents precede their children. */
  readonly all: readonly FailureDomain[];
  /**
   * The nodes that may hold replicas, sorted by data centre, rack, host and name. The order of the members in the
   * topology therefore does not affect the plan.
   */
  readonly nodes: readonly Member[];
  /** The index of each node's data centre, rack and host domain. */
  readonly dcOf: Int32Array;
  readonly rackOf: Int32Array;
  readonly hostOf: Int32Array;
  /**
   * The minimum (`low`) and maximum (`high`) number of one partition's replicas in each failure domain, by domain
   * index.
   */
  readonly low: Int32Array;
  readonly high: Int32Array;
  /** The number of replicas per partition: the configured count, or fewer if there are too few hosts. */
  readonly replicas: number;
}

/** Builds the tree for the members that may receive replicas: those that are `active` and have a positive weight. */
export function failureDomainsOf(members: readonly Member[], wanted: PlacementClass): FailureDomainTree {
  const nodes = members.filter(({ state, weight }) => state === 'active' && weight > 0).sort(inTreeOrder);
  const all: FailureDomain[] = [];
  const dcOf = new Int32Array(nodes.length);
  const rackOf = new Int32Array(nodes.length);
  const hostOf = new Int32Array(nodes.length);
  const root = addDomain(all, undefined, 'cluster', '', 0);
  for (const [node, { dc, rack, host }] of nodes.entries()) {
    const inDc = childAt(all, root, 'dc', dc, node);
    const inRack = childAt(all, inDc, 'rack', rack, node);
    const inHost = childAt(all, inRack, 'host', host, node);
    for (const domain of [root, inDc, inRack, inHost]) domain.end = node + 1;
    dcOf[node] = inDc.index;
    rackOf[node] = inRack.index;
    hostOf[node] = inHost.index;
  }
  setBounds(root, wanted);
  const low = Int32Array.from(all, (domain) => domain.low);
  const high = Int32Array.from(all, (domain) => domain.high);
  return { root, all, nodes, dcOf, rackOf, hostOf, low, high, replicas: root.high };
}

function inTreeOrder(a: Member, b: Member): number {
  return compare(a.dc, b.dc) || compare(a.rack, b.rack) || compare(a.host, b.host) || compare(a.id, b.id);
}

function compare(a: string, b: string): number {
  return a < b ? -1 : a > b ? 1 : 0;
}

/** Finds or creates the named child. Only the last child is checked, because nodes arrive in sorted order. */
function childAt(
  all: FailureDomain[],
  parent: FailureDomain,
  level: FailureDomain['level'],
  name: string,
  node: number,
): FailureDomain {
  const last = parent.children.at(-1);
  return last?.name === name ? last : addDomain(all, parent, level, name, node);
}

function addDomain(
  all: FailureDomain[],
  parent: FailureDomain | undefined,
  level: FailureDomain['level'],
  name: string,
  first: number,
): FailureDomain {
  const domain: FailureDomain = { level, index: all.length, name, children: [], first, end: first, low: 0, high: 0 };
  all.push(domain);
  parent?.children.push(domain);
  return domain;
}

function setBounds(root: FailureDomain, { replicaCount, replicaCountByDc }: PlacementClass): void {
  if (replicaCountByDc.length > 0) {
    for (const dc of root.children) {
      const asked = replicaCountByDc.find((one) => one.dc === dc.name)?.replicaCount ?? 0;
      dc.low = Math.min(asked, hostCount(dc));
      dc.high = dc.low;
    }
    root.high = sum(root.children, (dc) => dc.high);
  } else {
    root.high = Math.min(replicaCount, hostCount(root));
    spreadOverDcs(root);
  }
  root.low = root.high;
  for (const dc of root.children) {
    const max = smallestLimitFor(dc.high, (each) => sum(dc.children, (rack) => Math.min(rack.children.length, each)));
    for (const rack of dc.children) {
      rack.high = Math.min(rack.children.length, max);
      rack.low = Math.min(rack.children.length, Math.max(0, max - 1));
      for (const host of rack.children) host.high = Math.min(1, rack.high);
    }
  }
}

/**
 * Sets the minimum and maximum number of a partition's replicas that each data centre may hold. An even spread over all
 * racks has priority. Within that constraint, replicas are spread as evenly as possible over data centres.
 */
function spreadOverDcs({ children: dcs, high: replicas }: FailureDomain): void {
  const inRacks = (dc: FailureDomain, each: number): number =>
    sum(dc.children, (rack) => Math.min(rack.children.length, each));
  const perRack = smallestLimitFor(replicas, (each) => sum(dcs, (dc) => inRacks(dc, each)));
  const within = (dc: FailureDomain, each: number): number =>
    Math.max(inRacks(dc, Math.max(0, perRack - 1)), Math.min(inRacks(dc, perRack), each));
  const perDc = smallestLimitFor(replicas, (each) => sum(dcs, (dc) => within(dc, each)));
  for (const dc of dcs) {
    dc.high = within(dc, perDc);
    dc.low = within(dc, Math.max(0, perDc - 1));
  }
}

/**
 * Returns the smallest limit on the replicas in each failure domain with which `count` replicas still fit in total.
 * `room(limit)` returns the number that fit under a given limit. The loop always ends, because `count` does not exceed
 * the number of hosts.
 */
function smallestLimitFor(count: number, room: (each: number) => number): number {
  let each = 0;
  while (room(each) < count) each += 1;
  return each;
}

function hostCount({ level, children }: FailureDomain): number {
  return level === 'rack' ? children.length : sum(children, hostCount);
}

function sum(domains: readonly FailureDomain[], of: (domain: FailureDomain) => number): number {
  let total = 0;
  for (const domain of domains) total += of(domain);
  return total;
}
