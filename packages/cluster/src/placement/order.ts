/**
 * Balances the order in which each partition lists its replicas. The first replica is the preferred leader, and the
 * later ones succeed it. A balanced order spreads the leaders evenly, and also the load that moves when a leader fails.
 *
 * The positions in the list (ranks) are balanced one at a time. With N replicas per partition, each node is put first
 * in 1/N of its partitions, rounded up or down. The same is then done for the second rank among the remaining replicas,
 * and so on.
 *
 * Such an order always exists. Giving each replica 1/N of the rank is a fractional solution, and since the bounds are
 * integers, an integer solution exists too. It is found by chains of exchanges, as in `balance.ts`. Ranks that are
 * already valid are kept.
 */
import { assert } from '@torc/base/assert';
import { UNASSIGNED_REPLICA, type ReplicaAssignmentGrid } from './grid.ts';

export function orderReplicas(grid: ReplicaAssignmentGrid): void {
  for (let place = 0; place + 1 < grid.width; place += 1) new RankBalancer(grid, place).balance();
}

class RankBalancer {
  readonly #grid: ReplicaAssignmentGrid;
  readonly #place: number;
  /** For each node, the partitions whose ordered list of replicas has that node at index `#place`. */
  readonly #partitionsByNode: number[][];
  readonly #min: Int32Array;
  readonly #max: Int32Array;
  readonly #seen: Int32Array;
  #searches = 0;
  readonly #giver: Int32Array;
  readonly #given: Int32Array;

  constructor(grid: ReplicaAssignmentGrid, place: number) {
    const nodes = grid.load.length;
    this.#grid = grid;
    this.#place = place;
    this.#partitionsByNode = Array.from({ length: nodes }, () => []);
    this.#seen = new Int32Array(nodes);
    this.#giver = new Int32Array(nodes);
    this.#given = new Int32Array(nodes);
    const candidates = new Int32Array(nodes);
    const { replicas, width } = grid;
    for (let at = 0; at < replicas.length; at += 1)
      if (at % width >= place) candidates[replicas[at] as number] = (candidates[replicas[at] as number] as number) + 1;
    this.#min = candidates.map((count) => Math.floor(count / (width - place)));
    this.#max = candidates.map((count) => Math.ceil(count / (width - place)));
  }

  balance(): void {
    this.#choose();
    for (let node = 0; node < this.#partitionsByNode.length; node += 1) {
      while (this.#countOf(node) > (this.#max[node] as number))
        this.#pass(node, (to) => this.#countOf(to) < (this.#max[to] as number));
    }
    // Each node must hold this rank in the replica order (first, second, and so on) in a minimum number of partitions.
    // Pass the rank from nodes that are above their minimum to nodes that are still below theirs.
    for (let node = 0; node < this.#partitionsByNode.length; node += 1) {
      while (this.#countOf(node) > (this.#min[node] as number) && this.#countBelowMin > 0) {
        if (!this.#tryPass(node, (to) => this.#countOf(to) < (this.#min[to] as number))) break;
      }
    }
    assert(this.#countBelowMin === 0, `placement: place ${this.#place} cannot be balanced`);
  }

  get #countBelowMin(): number {
    let count = 0;
    for (let node = 0; node < this.#partitionsByNode.length; node += 1) {
      if (this.#countOf(node) < (this.#min[node] as number)) count += 1;
    }
    return count;
  }

  #countOf(node: number): number {
    return (this.#partitionsByNode[node] as number[]).length;
  }

  /**
   * Makes an initial choice, in every partition, of the node that gets the rank being balanced. A rank is a position in
   * the partition's ordered list of replicas. A node that had this rank before keeps it. Otherwise the rank goes to the
   * candidate that is furthest below the number of partitions in which it should have it.
   */
  #choose(): void {
    const { replicas, width, before, partitions } = this.#grid;
    const open: number[] = [];
    for (let partition = 0; partition < partitions; partition += 1) {
      const node = replicas[partition * width + this.#place] as number;
      if ((before[partition] as Int32Array)[this.#place] === node)
        (this.#partitionsByNode[node] as number[]).push(partition);
      else open.push(partition);
    }
    for (const partition of open) {
      const start = partition * width;
      let best = start + this.#place;
      for (let at = best + 1; at < start + width; at += 1)
        if (this.#roomOf(replicas[at] as number) > this.#roomOf(replicas[best] as number)) best = at;
      this.#exchange(start + this.#place, best);
      (this.#partitionsByNode[replicas[start + this.#place] as number] as number[]).push(partition);
    }
  }

  #roomOf(node: number): number {
    const max = this.#max[node] as number;
    return (max - this.#countOf(node)) / max;
  }

  #exchange(a: number, b: number): void {
    const { replicas } = this.#grid;
    const kept = replicas[a] as number;
    replicas[a] = replicas[b] as number;
    replicas[b] = kept;
  }

  #pass(node: number, isTaker: (node: number) => boolean): void {
    assert(this.#tryPass(node, isTaker), `placement: place ${this.#place} cannot be passed on`);
  }

  /**
   * Makes `node` hold the rank being balanced in one partition fewer, and a node that satisfies `isTaker` hold it in
   * one more. A rank is a position in a partition's ordered list of replicas: first, second, and so on. The rank is
   * passed along the shortest possible chain of nodes. Returns false if there is no such chain.
   */
  #tryPass(node: number, isTaker: (node: number) => boolean): boolean {
    const taker = this.#search(node, isTaker);
    if (taker === UNASSIGNED_REPLICA) return false;
    const { width } = this.#grid;
    for (let to = taker; to !== node; to = this.#giver[to] as number) {
      const partition = this.#given[to] as number;
      const having = this.#partitionsByNode[this.#giver[to] as number] as number[];
      having[having.indexOf(partition)] = having.at(-1) as number;
      having.pop();
      (this.#partitionsByNode[to] as number[]).push(partition);
      this.#exchange(partition * width + this.#place, partition * width + this.#grid.placeOf(partition, to));
    }
    return true;
  }

  #search(source: number, isTaker: (node: number) => boolean): number {
    const { replicas, width } = this.#grid;
    this.#searches += 1;
    this.#seen[source] = this.#searches;
    const queue = [source];
    for (const from of queue) {
      for (const partition of this.#partitionsByNode[from] as number[]) {
        const start = partition * width;
        for (let at = start + this.#place + 1; at < start + width; at += 1) {
          const to = replicas[at] as number;
          if (this.#seen[to] === this.#searches) continue;
          this.#seen[to] = this.#searches;
          this.#giver[to] = from;
          this.#given[to] = partition;
          if (isTaker(to)) return to;
          queue.push(to);
        }
      }
    }
    return UNASSIGNED_REPLICA;
  }
}
