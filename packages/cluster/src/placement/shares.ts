/**
 * Computes how many replicas each node should hold. The number is proportional to the node's weight, as far as the
 * limits of the failure domains (`failure-domains.ts`) allow.
 *
 * The method is water filling. A node's share is `weight * level`, where `level` is the same for all nodes that are not
 * constrained by a limit. If a domain's share would exceed its maximum, it gets the maximum, and the remainder is
 * spread over the other domains. Each share is then rounded up or down to an integer, the node's quota.
 */
import { assert } from '@torc/base/assert';
import { ReplicaSetBuilder } from './replica-set-builder.ts';
import type { FailureDomain, FailureDomainTree } from './failure-domains.ts';

/**
 * A node's fractional replica count that is this close to an integer is treated as that integer. The counts come from a
 * binary search whose error is below 1e-10, while a genuine fractional part is above 1e-8.
 */
const EPSILON = 1e-9;

/** Returns each node's fractional number of replicas. They add up to `partitions * replicas`. */
export function fairShares({ root, nodes, replicas }: FailureDomainTree, partitions: number): Float64Array {
  const shares = new Float64Array(nodes.length);
  const weights = Float64Array.from(nodes, ({ weight }) => weight);
  share(root, replicas * partitions);
  return shares;

  function share(domain: FailureDomain, total: number): void {
    const level = levelFor(domain, total);
    for (const child of domain.children) share(child, taken(child, level));
    if (domain.level !== 'host') return;
    for (let node = domain.first; node < domain.end; node += 1) shares[node] = (weights[node] as number) * level;
  }

  /**
   * Finds, by binary search, the water-filling level (replicas per unit of weight) at which the nodes in a failure
   * domain take `total` replicas.
   */
  function levelFor(domain: FailureDomain, total: number): number {
    let min = Infinity;
    for (let node = domain.first; node < domain.end; node += 1) min = Math.min(min, weights[node] as number);
    if (total === 0 || min === Infinity) return 0;
    let low = 0;
    let high = partitions / min;
    for (;;) {
      const middle = (low + high) / 2;
      if (middle <= low || middle >= high) return high;
      if (inside(domain, middle) < total) low = middle;
      else high = middle;
    }
  }

  /**
   * Returns the number of replicas that a failure domain would hold if each node were offered `level` replicas per unit
   * of weight. The bounds of its subdomains are applied, but not the domain's own.
   */
  function inside(domain: FailureDomain, level: number): number {
    let total = 0;
    for (const child of domain.children) total += taken(child, level);
    if (domain.level === 'host')
      for (let node = domain.first; node < domain.end; node += 1) total += (weights[node] as number) * level;
    return total;
  }

  function taken(domain: FailureDomain, level: number): number {
    return Math.max(domain.low * partitions, Math.min(domain.high * partitions, inside(domain, level)));
  }
}

/**
 * Returns each node's whole number of replicas, by rounding its fractional number (`shares`) up or down while
 * preserving the total. To avoid moving replicas, nodes that already hold more than their rounded-down share are
 * rounded up first. `held` has each node's current count, and `seeds` breaks ties.
 *
 * Choosing the nodes to round up means picking a fixed number of nodes within limits per failure domain. Choosing one
 * partition's replicas is the same problem, so this function reuses `ReplicaSetBuilder`, the class that solves it. A
 * greedy choice is optimal for this problem.
 */
export function replicaQuotasOf(
  domains: FailureDomainTree,
  partitions: number,
  shares: Float64Array,
  held: Int32Array,
  seeds: Uint32Array,
): Int32Array {
  const quotas = Int32Array.from(shares, floorWithTolerance);
  const excess = (node: number): number => Math.min(1, Math.max(0, (held[node] as number) - (quotas[node] as number)));
  const rest = shares.map((share, node) => Math.max(0, share - (quotas[node] as number)));
  const order = Array.from(quotas.keys()).filter((node) => (rest[node] as number) > EPSILON);
  order.sort(
    (a, b) =>
      excess(b) - excess(a) || (rest[b] as number) - (rest[a] as number) || (seeds[a] as number) - (seeds[b] as number),
  );
  const builder = new ReplicaSetBuilder(remainingBounds(domains, partitions, quotas));
  let left = domains.replicas * partitions;
  for (const quota of quotas) left -= quota;
  for (const node of order) {
    if (left === 0 || !builder.canAdd(node)) continue;
    builder.add(node);
    quotas[node] = (quotas[node] as number) + 1;
    left -= 1;
  }
  assert(left === 0, `placement: ${left} replicas could not be assigned to a node`);
  return quotas;
}

/** Rounds a share down, allowing for floating-point error. */
export function floorWithTolerance(share: number): number {
  const nearest = Math.round(share);
  return Math.abs(share - nearest) < EPSILON ? nearest : Math.floor(share);
}

/** Rounds a share up, allowing for floating-point error. */
export function ceilWithTolerance(share: number): number {
  const nearest = Math.round(share);
  return Math.abs(share - nearest) < EPSILON ? nearest : Math.ceil(share);
}

/**
 * Returns a copy of `domains` with new bounds: the minimum and maximum number of replicas still to be assigned to each
 * failure domain. `quotas` holds the number already assigned to each node, which is its ideal count rounded down. A new
 * bound is the per-partition bound times `partitions`, minus the quotas of the domain's nodes, and a minimum is never
 * below 0.
 */
function remainingBounds(domains: FailureDomainTree, partitions: number, quotas: Int32Array): FailureDomainTree {
  const { all } = domains;
  const used = all.map(({ first, end }) => quotas.subarray(first, end).reduce((sum, quota) => sum + quota, 0));
  const low = Int32Array.from(all, (domain, at) => Math.max(0, domain.low * partitions - (used[at] as number)));
  const high = Int32Array.from(all, (domain, at) => domain.high * partitions - (used[at] as number));
  return { ...domains, low, high, replicas: high[0] as number };
}
