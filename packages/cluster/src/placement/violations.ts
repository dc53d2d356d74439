/**
 * Reports the placement constraints that a plan violates. The planner meets every constraint that can be met, so a
 * violation means that no placement on the current members could satisfy the constraint.
 *
 * The spread over racks is checked only if there are at least two racks, and likewise for data centres. With only one,
 * the operator did not ask for a spread.
 */
import { countWithNounText } from '@torc/base/quantity-text';
import type { ReplicaAssignmentGrid } from './grid.ts';
import type { PlacementClass } from '../topology/topology.ts';

/**
 * The kinds of violation:
 *
 * - `replicas`: there are too few hosts for the requested number of replicas.
 * - `dc-copies`: a data centre has too few hosts for its requested number of replicas.
 * - `rack`, `dc`: two replicas of a partition share a rack or a data centre.
 * - `spare-host`: every host holds a replica, so none can substitute for one that is down.
 * - `weight`: the spread over hosts, racks and data centres prevents a node from getting its weighted share.
 */
export type ViolationKind = 'replicas' | 'dc-copies' | 'rack' | 'dc' | 'spare-host' | 'weight';

export interface Violation {
  readonly kind: ViolationKind;
  readonly placementClass: string;
  /** The affected partitions in ascending order. Empty if the violation is not about particular partitions. */
  readonly partitions: readonly number[];
  /** A description for the operator. */
  readonly what: string;
}

export function violationsOf(
  wanted: PlacementClass,
  grid: ReplicaAssignmentGrid,
  shares: Float64Array,
): readonly Violation[] {
  const { domains } = grid;
  const of = (kind: ViolationKind, what: string, partitions: readonly number[] = []): Violation => {
    return { kind, placementClass: wanted.name, partitions, what };
  };
  const hosts = domains.all.filter(({ level }) => level === 'host').length;
  const everywhere = Array.from({ length: grid.partitions }, (_, partition) => partition);
  const found: Violation[] = [];
  if (domains.replicas < wanted.replicaCount)
    found.push(
      of(
        'replicas',
        `partitions have only ${domains.replicas} of ${wanted.replicaCount} replicas: there are ${hosts} eligible hosts, and each replica needs its own`,
        everywhere,
      ),
    );
  for (const { dc, replicaCount } of wanted.replicaCountByDc) {
    const has = domains.root.children.find((domain) => domain.name === dc)?.high ?? 0;
    if (has < replicaCount)
      found.push(
        of('dc-copies', `partitions have only ${has} of ${replicaCount} replicas in ${dc}: too few hosts`, everywhere),
      );
  }
  found.push(...shared(domains.rackOf, 'rack', grid, of));
  if (wanted.replicaCountByDc.length === 0) found.push(...shared(domains.dcOf, 'dc', grid, of));
  if (hosts <= domains.replicas)
    found.push(
      of(
        'spare-host',
        `no spare host can take over from a failed one: all ${hosts} hosts hold a replica of every partition`,
      ),
    );
  found.push(...offWeight(wanted, grid, shares, of));
  return found;
}

type Report = (kind: ViolationKind, what: string, partitions?: readonly number[]) => Violation;

/**
 * Reports the partitions that have two replicas in the same rack or data centre, depending on `kind`. Partitions whose
 * replicas span the same number of racks or data centres are reported together as one violation.
 */
function shared(
  domainOf: Int32Array,
  kind: 'rack' | 'dc',
  grid: ReplicaAssignmentGrid,
  of: Report,
): readonly Violation[] {
  const { domains, replicas, width, partitions } = grid;
  if (domains.all.filter(({ level }) => level === kind).length < 2) return [];
  const by = new Map<number, number[]>();
  for (let partition = 0; partition < partitions; partition += 1) {
    const row = replicas.subarray(partition * width, (partition + 1) * width);
    const distinct = new Set(Array.from(row, (node) => domainOf[node])).size;
    if (distinct === width) continue;
    by.getOrInsert(distinct, []).push(partition);
  }
  const names = kind === 'rack' ? 'racks' : 'data centres';
  return [...by]
    .sort(([a], [b]) => a - b)
    .map(([distinct, list]) => of(kind, `${width} replicas of a partition are in only ${distinct} ${names}`, list));
}

/**
 * Reports the nodes whose planned number of replicas differs by more than one from the number proportional to their
 * weight. One uneven host affects all nodes, so there is a single violation, which names the two extremes.
 */
function offWeight(
  wanted: PlacementClass,
  grid: ReplicaAssignmentGrid,
  shares: Float64Array,
  of: Report,
): readonly Violation[] {
  const { domains, partitions } = grid;
  const parts = wanted.replicaCountByDc.length > 0 ? domains.root.children : [domains.root];
  const deviations = parts.flatMap((part) => {
    const nodes = domains.nodes.slice(part.first, part.end);
    const weights = nodes.reduce((sum, { weight }) => sum + weight, 0);
    return nodes.flatMap(({ id, weight }, at) => {
      const plain = (part.high * partitions * weight) / weights;
      const share = shares[part.first + at] as number;
      if (Math.abs(plain - share) <= 1) return [];
      return { excess: share - plain, text: `${id} gets ${share.toFixed(1)} replicas instead of ${plain.toFixed(1)}` };
    });
  });
  if (deviations.length === 0) return [];
  const texts = deviations.sort((a, b) => a.excess - b.excess).map(({ text }) => text);
  const extremes = texts.filter((_, at) => at === 0 || at === texts.length - 1).join(', and ');
  const members = countWithNounText(deviations.length, 'member');
  return [
    of('weight', `the spread over hosts, racks and data centres overrides the weight of ${members}: ${extremes}`),
  ];
}
