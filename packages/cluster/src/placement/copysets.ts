/**
 * A replica layout in which each node has few *partners*. A node's partners are the nodes with which it shares a
 * partition. With few partners, a node replicates to only a few followers, so its replication batches stay large as the
 * ring grows.
 *
 * A *copyset* is the set of nodes that hold one partition. A node's *quota* is the number of replicas that it should
 * hold. The partitions are divided into two *layers* of Q partitions each. For each layer, the nodes are laid end to
 * end along a line, and each node covers a length of half its quota. Partition p gets the nodes that cover the offsets
 * p, p + Q, p + 2Q, and so on. The two layers order the nodes differently.
 *
 * 1. Every node gets exactly its quota.
 * 2. A failure domain covers a contiguous part of the line. Each partition's number of replicas in the domain is
 *    therefore the length of that part divided by Q, rounded up or down. This respects the domain's limits, because the
 *    quotas were computed within those limits.
 * 3. A node's part of the line, shifted by a multiple of Q, overlaps at most two nodes of the same length.
 *    With equal quotas, a node therefore has at most `2 * LAYERS * (width - 1)` partners. A node with a larger quota
 *    has proportionally more.
 * 4. The copysets depend only on the members and quotas. The current replicas determine which partition gets which
 *    copyset.
 */
import { assert } from '@torc/base/assert';
import { mix32 } from '@torc/base/hash';
import { seedFromNodeName } from '../ring/vnodes.ts';
import type { FailureDomain } from './failure-domains.ts';
import { ReplicaAssignmentGrid, UNASSIGNED_REPLICA } from './grid.ts';

/**
 * The number of independent node orderings that the layout uses. With only one, a node could share all its partitions
 * with the same few nodes, which would take all its load when it fails.
 */
const LAYERS = 2;

interface Copyset {
  readonly nodes: readonly number[];
  /** The number of partitions that this set of nodes still has to receive. */
  room: number;
}

/**
 * Returns an upper bound on a node's number of partners in the copyset layout. Partners are the other nodes with which
 * it shares a partition. The bound assumes equal node weights and `width` replicas per partition. It is at least 8, so
 * a ring of up to nine nodes never exceeds it.
 */
export function maxReplicaPartnersPerNode(width: number): number {
  return 2 * LAYERS * Math.max(2, width - 1);
}

/**
 * Counts, for each node, the other nodes with which it shares a partition. Each element of `rows` lists the nodes of
 * one partition.
 */
export function replicaPartnerCountsByNode(rows: Iterable<Iterable<number>>): ReadonlyMap<number, number> {
  const partners = new Map<number, Set<number>>();
  for (const row of rows) {
    for (const node of row) {
      const known = partners.get(node) ?? new Set<number>();
      for (const other of row) known.add(other);
      partners.set(node, known);
    }
  }
  return new Map([...partners].map(([node, known]) => [node, known.size - 1]));
}

/**
 * Rearranges the placement `balanced` so that each node shares partitions with few other nodes, called its partners.
 * The number of replicas on each node is preserved. The caller must still balance the order of each partition's
 * replicas.
 *
 * The placement is rearranged only if some node has more partners than `maxReplicaPartnersPerNode` allows, and would
 * get fewer. Otherwise `balanced` is returned unchanged.
 */
export function regroupIntoCopysets(balanced: ReplicaAssignmentGrid): ReplicaAssignmentGrid {
  const { domains, partitions, width, before, load } = balanced;
  if (partitions < LAYERS) return balanced;
  const copysets = Array.from({ length: LAYERS }, (_, layer) => copysetsOf(balanced, layer)).flat();
  const inLayout = replicaPartnerCountsByNode(copysets.map(({ nodes }) => nodes));
  const present = replicaPartnerCountsByNode(
    before.map((_, at) => balanced.replicas.subarray(at * width, (at + 1) * width)),
  );
  if (
    [...present].every(([node, count]) => count <= Math.max(maxReplicaPartnersPerNode(width), inLayout.get(node) ?? 0))
  )
    return balanced;
  const grid = new ReplicaAssignmentGrid(domains, before, load);
  assignPartitions(grid, copysets);
  assert(
    grid.load.every((count, node) => count === load[node]),
    'placement: the copysets give every node its quota',
  );
  return grid;
}

function copysetsOf({ domains, partitions, width, load }: ReplicaAssignmentGrid, layer: number): readonly Copyset[] {
  const quotas = layerQuotas(load, layer);
  const line = shuffledNodes(domains.root, layer).flatMap((node) =>
    Array.from({ length: quotas[node] as number }, () => node),
  );
  const count = partitions / LAYERS;
  const copysets: Copyset[] = [];
  for (let at = 0; at < count; at += 1) {
    const nodes = Array.from({ length: width }, (_, offset) => line[at + offset * count] as number);
    const last = copysets.at(-1);
    if (last?.nodes.every((node, offset) => node === nodes[offset]) === true) last.room += 1;
    else copysets.push({ nodes, room: 1 });
  }
  return copysets;
}

/**
 * Returns the number of replicas that each node holds in one layer. A layer is one of two equal halves of the
 * partitions, so each node gets half of its total in `quotas`. For nodes with an odd total, the extra replica goes
 * alternately to one layer and the other. Nodes are ordered by failure domain, so this also splits each failure domain
 * evenly.
 */
function layerQuotas(quotas: Int32Array, layer: number): Int32Array {
  const inLayer = (replicas: number): number => Math.floor((replicas + layer) / LAYERS);
  let dealt = 0;
  return quotas.map((quota) => {
    dealt += quota;
    return inLayer(dealt) - inLayer(dealt - quota);
  });
}

/**
 * Returns a failure domain's nodes in a pseudo-random order that keeps each subdomain together. The order comes from
 * hashes of the domains' names, so it does not depend on the replication settings and is stable when members change.
 */
function shuffledNodes({ level, children, first, end }: FailureDomain, layer: number): number[] {
  const rank = (name: string): number => mix32(seedFromNodeName(name) + layer);
  if (level === 'host') return Array.from({ length: end - first }, (_, index) => first + index);
  return children.toSorted((a, b) => rank(a.name) - rank(b.name)).flatMap((child) => shuffledNodes(child, layer));
}

/**
 * Assigns each partition to a copyset (a set of nodes), greedily minimizing data movement. Partitions that can keep all
 * their current replicas go first, then those that can keep all but one, and so on.
 */
function assignPartitions(grid: ReplicaAssignmentGrid, copysets: readonly Copyset[]): void {
  const byNode = grid.domains.nodes.map((): Copyset[] => []);
  for (const copyset of copysets) for (const node of copyset.nodes) byNode[node]?.push(copyset);
  let waiting = [...grid.before.keys()];
  for (let kept = grid.width; kept > 0; kept -= 1) {
    const unmatched: number[] = [];
    for (const partition of waiting) {
      const copyset = roomiestKeeping(kept, grid.before[partition] as Int32Array, byNode);
      if (copyset === undefined) unmatched.push(partition);
      else assign(grid, partition, copyset);
    }
    waiting = unmatched;
  }
  for (const copyset of copysets) while (copyset.room > 0) assign(grid, waiting.pop() as number, copyset);
}

/**
 * Returns the copyset (set of nodes) with the most remaining capacity for partitions, among those that include at least
 * `kept` of the nodes in `former`.
 */
function roomiestKeeping(kept: number, former: Int32Array, byNode: readonly Copyset[][]): Copyset | undefined {
  let best: Copyset | undefined;
  for (const holder of former) {
    for (const copyset of byNode[holder] ?? []) {
      if (copyset.room <= (best?.room ?? 0)) continue;
      if (copyset.nodes.filter((node) => former.includes(node)).length >= kept) best = copyset;
    }
  }
  return best;
}

/**
 * Assigns the partition to the copyset's nodes. A node that was already a replica keeps its rank in the preference
 * order.
 */
function assign(grid: ReplicaAssignmentGrid, partition: number, copyset: Copyset): void {
  const former = (grid.before[partition] as Int32Array).subarray(0, grid.width);
  for (const node of copyset.nodes) if (former.includes(node)) grid.put(partition, former.indexOf(node), node);
  for (const node of copyset.nodes)
    if (!former.includes(node)) grid.put(partition, grid.placeOf(partition, UNASSIGNED_REPLICA), node);
  copyset.room -= 1;
}
