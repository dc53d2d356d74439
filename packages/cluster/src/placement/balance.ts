/**
 * The second phase of planning: moves replicas between nodes until each node holds its target number (its quota), with
 * as few data transfers as possible.
 *
 * An *exchange* reassigns one replica of a partition to another node. The planner works in four steps:
 * 1. It makes the exchanges that need no data transfer.
 * 2. It moves replicas directly from overloaded to underloaded nodes.
 * 3. It uses chains of exchanges through intermediate nodes (`replica-exchange-chain-search.ts`).
 * 4. It undoes the moves that turn out to be unnecessary.
 *
 * If a node is over its quota, there is always a chain that takes a replica from it. The valid replica sets of a
 * partition are the bases of a matroid, and the claim follows from the basis exchange property.
 */
import { assert } from '@torc/base/assert';
import { mix32 } from '@torc/base/hash';
import { ReplicaExchangeChainSearch } from './replica-exchange-chain-search.ts';
import { UNASSIGNED_REPLICA, type ReplicaAssignmentGrid } from './grid.ts';
import { floorWithTolerance, ceilWithTolerance } from './shares.ts';

/** Maximum number of underloaded nodes to try for one partition before going on to the next partition. */
const MAX_RECEIVERS_TRIED = 64;

/**
 * Work limit for the search for unnecessary replica moves, as a number of candidate reassignments to examine. It
 * amounts to a few tenths of a second, and applies separately to each group of databases with the same replication
 * settings.
 */
const MAX_EXAMINED = 2_000_000;

/**
 * Moves replicas until each node holds its target number. Every partition must already have all of its replicas.
 * `shares` holds each node's ideal, fractional number of replicas, and `seeds` its tie-breaking value.
 */
export function balanceReplicas(grid: ReplicaAssignmentGrid, shares: Float64Array, seeds: Uint32Array): void {
  const search = new ReplicaExchangeChainSearch(grid);
  const lacks = (node: number): boolean => surplusOf(grid, node) < 0;
  for (let node = 0; node < grid.load.length; node += 1) {
    while (surplusOf(grid, node) > 0 && search.examinedCount < MAX_EXAMINED && search.shiftReplica(node, true, lacks));
  }
  giveDirectly(grid, seeds);
  for (let node = 0; node < grid.load.length; node += 1) {
    while (surplusOf(grid, node) > 0)
      assert(
        search.shiftReplica(node, false, lacks),
        `placement: no node can take the surplus replicas of node ${node}`,
      );
  }
  undoNeedlessMoves(grid, shares, search);
}

/**
 * Undoes unnecessary replica moves. Suppose that the plan moves a replica from node A to node B. A can keep that
 * replica if it gives up another one instead, in a way that causes no additional data transfer. The other replica must
 * go to B, or to a node that holds fewer replicas than its fair share, rounded up. Each such exchange saves one move.
 */
function undoNeedlessMoves(
  grid: ReplicaAssignmentGrid,
  shares: Float64Array,
  search: ReplicaExchangeChainSearch,
): void {
  const { load, before, replicas, width } = grid;
  const limit = search.examinedCount + MAX_EXAMINED;
  let spare = movesToSpare(grid, shares);
  for (let partition = 0; spare > 0 && partition < grid.partitions && search.examinedCount < limit; partition += 1) {
    for (const old of before[partition] as Int32Array) {
      for (let at = partition * width; at < (partition + 1) * width; at += 1) {
        const now = replicas[at] as number;
        if (old === UNASSIGNED_REPLICA || grid.heldBefore(partition, now) || !grid.maySwap(partition, now, old))
          continue;
        grid.swap(partition, now, old);
        const mayLack = (load[now] as number) >= floorWithTolerance(shares[now] as number);
        const isTaker = (node: number): boolean =>
          node === now || (mayLack && (load[node] as number) < ceilWithTolerance(shares[node] as number));
        const isDone =
          (mayLack && (load[old] as number) <= ceilWithTolerance(shares[old] as number)) ||
          search.shiftReplica(old, true, isTaker);
        if (isDone) spare -= 1;
        else grid.swap(partition, old, now);
        break;
      }
    }
  }
}

/**
 * Returns an upper bound on the number of unnecessary replica moves in the current plan. Every plan needs some minimum
 * number of moves to balance the nodes and replace lost replicas. The result is the number of planned moves beyond that
 * minimum.
 */
function movesToSpare({ before, replicas, width, partitions }: ReplicaAssignmentGrid, shares: Float64Array): number {
  const held = new Int32Array(shares.length);
  let moved = 0;
  let lost = 0;
  for (let partition = 0; partition < partitions; partition += 1) {
    const row = before[partition] as Int32Array;
    let left = width;
    for (const node of row) {
      if (node === UNASSIGNED_REPLICA) continue;
      held[node] = (held[node] as number) + 1;
      left -= 1;
    }
    lost += Math.max(0, left);
    for (let at = partition * width; at < (partition + 1) * width; at += 1)
      if (!row.includes(replicas[at] as number)) moved += 1;
  }
  let lacking = 0;
  for (const [node, share] of shares.entries())
    lacking += Math.max(0, floorWithTolerance(share) - (held[node] as number));
  return moved - Math.max(lacking, lost);
}

function surplusOf({ load, quotas }: ReplicaAssignmentGrid, node: number): number {
  return (load[node] as number) - (quotas[node] as number);
}

/**
 * Moves replicas from overloaded nodes directly to underloaded ones. Receivers are taken in round-robin order, so that
 * one node's excess replicas go to many different nodes.
 */
function giveDirectly(grid: ReplicaAssignmentGrid, seeds: Uint32Array): void {
  const { domains, load, held } = grid;
  let takers = domains.nodes.flatMap((_, node) => (surplusOf(grid, node) < 0 ? [node] : []));
  takers.sort((a, b) => (seeds[a] as number) - (seeds[b] as number));
  let turn = 0;
  for (let node = 0; node < load.length; node += 1) {
    if (surplusOf(grid, node) <= 0) continue;
    for (const partition of givingOrder(grid, node, seeds, [...(held[node] as number[])])) {
      if (takers.length === 0 || surplusOf(grid, node) <= 0) break;
      const asked = Math.min(takers.length, MAX_RECEIVERS_TRIED);
      for (let n = 0; n < asked; n += 1) {
        const taker = takers[(turn + n) % takers.length] as number;
        if (!grid.maySwap(partition, node, taker)) continue;
        grid.swap(partition, node, taker);
        turn = (turn + n + 1) % takers.length;
        if (surplusOf(grid, taker) >= 0) takers = takers.filter((one) => one !== taker);
        break;
      }
    }
  }
}

/** Orders the partitions that a node gives away: newly assigned ones first, then the rest in pseudo-random order. */
function givingOrder(grid: ReplicaAssignmentGrid, node: number, seeds: Uint32Array, partitions: number[]): number[] {
  const seed = seeds[node] as number;
  const rank = new Map(
    partitions.map((partition) => [
      partition,
      mix32(seed + partition) / 2 + (grid.heldBefore(partition, node) ? 2 ** 32 : 0),
    ]),
  );
  return partitions.sort((a, b) => (rank.get(a) as number) - (rank.get(b) as number));
}
