/**
 * Groups the replicas of a ring that has as many failure domains as replicas, such as three zones. Each domain then
 * stores every partition once, and equal domains form disjoint groups with one node from each.
 *
 * Overlapping groups (`replica-groups.ts`) would need up to three times the minimum moves after a removal. Disjoint
 * groups need at most twice: when a group loses a node, its other nodes replace those that later leave other groups.
 */
import type { ReplicaAssignmentGrid } from '../grid.ts';
import { ceilWithTolerance, floorWithTolerance } from '../shares.ts';

/** The nodes of one failure domain. */
type Domain = readonly number[];

/** Returns the nodes of each data centre, rack or host, if each holds exactly one replica of every partition. */
export function fullCopyDomainsOf({ domains, load, rows, width }: ReplicaAssignmentGrid): Domain[] | undefined {
  for (const domainOf of [domains.dcOf, domains.rackOf, domains.hostOf]) {
    const nodes = Map.groupBy(load.keys(), (node) => domainOf[node]);
    const isSpread = (row: Int32Array): boolean => new Set(Array.from(row, (node) => domainOf[node])).size === width;
    if (nodes.size === width && rows.every(isSpread)) return [...nodes.values()];
  }
  return undefined;
}

/**
 * Improves `fewMoves`, a complete plan, one domain at a time: partitions that share their nodes in the earlier domains
 * also share a node in the next. A domain is left unchanged if the total number of moves would exceed `maxMoves`.
 */
export function disjointGroups(
  fewMoves: ReplicaAssignmentGrid,
  domains: readonly Domain[],
  shares: Float64Array,
  maxMoves: number,
): ReplicaAssignmentGrid {
  const grid = fewMoves.copy();
  const moveCountOf = (holders: readonly number[]): number =>
    holders.filter((node, partition) => !grid.heldBefore(partition, node)).length;
  const plans = domains
    .map((nodes) => ({ nodes, holders: grid.rows.map((row) => row.find((node) => nodes.includes(node)) as number) }))
    .sort((a, b) => a.nodes.length - b.nodes.length || moveCountOf(a.holders) - moveCountOf(b.holders));
  let groups = [[...grid.before.keys()]];
  for (const [at, { nodes, holders }] of plans.entries()) {
    const aligned = at === 0 ? holders : alignedHolders(grid, groups, nodes, shares);
    const chosen = grid.moveCount - moveCountOf(holders) + moveCountOf(aligned) <= maxMoves ? aligned : holders;
    for (const [partition, node] of chosen.entries()) grid.swap(partition, holders[partition] as number, node);
    groups = groups.flatMap((group) => [...Map.groupBy(group, (partition) => chosen[partition]).values()]);
  }
  return grid;
}

/**
 * Returns each partition's node within one domain. The node that already stores the most partitions of a group takes
 * as many of them as its share allows.
 */
function alignedHolders(
  grid: ReplicaAssignmentGrid,
  groups: readonly (readonly number[])[],
  nodes: Domain,
  shares: Float64Array,
): number[] {
  const quotas = nodes.map((node) => {
    const share = shares[node] as number;
    return { node, count: 0, min: floorWithTolerance(share), max: ceilWithTolerance(share) };
  });
  const pairs = groups.flatMap((group) =>
    quotas.map((quota) => ({ group, quota, stored: group.filter((one) => grid.heldBefore(one, quota.node)) })),
  );
  let roundUpsLeft = quotas.reduce((left, { min }) => left - min, grid.partitions);
  const holders: number[] = [];
  for (const { group, quota, stored } of pairs.sort((a, b) => b.stored.length - a.stored.length)) {
    for (const partition of [...stored, ...group]) {
      if (quota.count >= (roundUpsLeft > 0 ? quota.max : quota.min)) break;
      if (holders[partition] !== undefined) continue;
      holders[partition] = quota.node;
      quota.count += 1;
      if (quota.count > quota.min) roundUpsLeft -= 1;
    }
  }
  return holders;
}
