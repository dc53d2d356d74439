/** Counts, for each pair of nodes, the partitions that the first leads and the second follows. */
import { UNASSIGNED_REPLICA } from '../grid.ts';

export class FollowerCounts {
  readonly #nodeCount: number;
  readonly #counts: Int32Array;

  /** Each row has the replicas of one partition, with its leader first. */
  constructor(nodeCount: number, rows: readonly Int32Array[]) {
    this.#nodeCount = nodeCount;
    this.#counts = new Int32Array(nodeCount * nodeCount);
    for (const row of rows) {
      const [leader = UNASSIGNED_REPLICA] = row;
      if (leader === UNASSIGNED_REPLICA) continue;
      for (const node of row) if (node !== UNASSIGNED_REPLICA) this.add(leader, node, 1);
    }
  }

  of(leader: number, follower: number): number {
    return this.#counts[leader * this.#nodeCount + follower] as number;
  }

  ledBy(leader: number): number {
    return this.of(leader, leader);
  }

  add(leader: number, follower: number, count: number): void {
    this.#counts[leader * this.#nodeCount + follower] = this.of(leader, follower) + count;
  }
}

/** Returns the average number of nodes to which a leader replicates. Each row has a partition's leader first. */
export function followersPerLeader(rows: readonly Iterable<number>[]): number {
  const followers = new Map<number | undefined, Set<number>>();
  for (const [leader, ...others] of rows) {
    const known = followers.getOrInsert(leader, new Set());
    for (const node of others) known.add(node);
  }
  return [...followers.values()].reduce((sum, { size }) => sum + size, 0) / Math.max(followers.size, 1);
}

/** Returns `followersPerLeader` if it is high enough to recommend a rebalance: about twice the necessary number. */
export function excessiveFollowersOf(rows: readonly (readonly number[])[]): number | undefined {
  const followers = followersPerLeader(rows);
  return followers > 2 * Math.max((rows[0]?.length ?? 0) - 1, 2) ? followers : undefined;
}
