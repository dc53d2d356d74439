/**
 * Finds chains of exchanges. An *exchange* reassigns one replica to another node. In a chain, node s gives its replica
 * of one partition to node t, t gives its replica of another partition to u, and so on. The chain ends at a node that
 * can accept one more replica. Only the first and the last node change their replica counts. A breadth-first search
 * finds the shortest chain.
 *
 * An exchange is *free* if it adds no data transfer. That is the case if the giving node had no replica of the
 * partition before planning began, or if the receiving node had one.
 */
import { UNASSIGNED_REPLICA, type ReplicaAssignmentGrid } from './grid.ts';

export class ReplicaExchangeChainSearch {
  readonly #grid: ReplicaAssignmentGrid;
  readonly #queue: Int32Array;
  /**
   * A list of nodes whose first `#unreachedCount` entries are those that the search has not reached yet. `#indexOf`
   * gives a node's index in this list.
   */
  readonly #unreached: Int32Array;
  readonly #indexOf: Int32Array;
  #unreachedCount = 0;
  /**
   * The links of the chain, indexed by each node that the search has reached. `#giver` is the node that would give it a
   * replica, and `#given` is the partition of that replica.
   */
  readonly #giver: Int32Array;
  readonly #given: Int32Array;
  /**
   * Caches, for each rack, whether the replica being examined may move into that rack (the result of `mayEnter`).
   * `#generation` is the cache's generation number, and incrementing it invalidates all entries. `#generationOf[rack]`
   * is the generation in which that rack's entry was computed.
   */
  readonly #mayEnterCache: Uint8Array;
  readonly #generationOf: Int32Array;
  #generation = 0;
  /** The total work done by all searches so far, counted in candidate replica reassignments examined. */
  examinedCount = 0;

  constructor(grid: ReplicaAssignmentGrid) {
    const count = grid.load.length;
    this.#grid = grid;
    this.#queue = new Int32Array(count);
    this.#unreached = new Int32Array(count);
    this.#indexOf = new Int32Array(count);
    this.#giver = new Int32Array(count);
    this.#given = new Int32Array(count);
    this.#mayEnterCache = new Uint8Array(grid.domains.all.length);
    this.#generationOf = new Int32Array(grid.domains.all.length);
  }

  /**
   * Shifts one replica's worth of load from the node `source` to a node that satisfies `isTaker`. This may take a chain
   * of moves, in which each intermediate node receives one replica and gives up another. If no such chain exists,
   * changes nothing and returns false.
   */
  shiftReplica(source: number, freeOnly: boolean, isTaker: (node: number) => boolean): boolean {
    const taker = this.#search(source, freeOnly, isTaker);
    return taker !== UNASSIGNED_REPLICA && this.#apply(source, taker);
  }

  /**
   * Applies a chain of replica reassignments, starting from its end. If the same partition occurs twice, applying one
   * reassignment may invalidate the other. In that case, undoes the whole chain and returns false.
   */
  #apply(source: number, taker: number): boolean {
    for (let to = taker; to !== source; to = this.#giver[to] as number) {
      const from = this.#giver[to] as number;
      const partition = this.#given[to] as number;
      if (!this.#grid.maySwap(partition, from, to)) {
        this.#undo(taker, to);
        return false;
      }
      this.#grid.swap(partition, from, to);
    }
    return true;
  }

  #undo(taker: number, end: number): void {
    const done: number[] = [];
    for (let to = taker; to !== end; to = this.#giver[to] as number) done.push(to);
    for (const to of done.reverse()) this.#grid.swap(this.#given[to] as number, to, this.#giver[to] as number);
  }

  #search(source: number, freeOnly: boolean, isTaker: (node: number) => boolean): number {
    const { held } = this.#grid;
    const count = this.#queue.length;
    for (let node = 0; node < count; node += 1) {
      this.#unreached[node] = node;
      this.#indexOf[node] = node;
    }
    this.#unreachedCount = count;
    let end = 0;
    const enqueue = (node: number): void => {
      this.#markReached(node);
      this.#queue[end] = node;
      end += 1;
    };
    enqueue(source);
    for (let at = 0; at < end; at += 1) {
      const from = this.#queue[at] as number;
      for (const partition of held[from] as number[]) {
        const first = end;
        this.#reach(from, partition, freeOnly, enqueue);
        for (let reached = first; reached < end; reached += 1)
          if (isTaker(this.#queue[reached] as number)) return this.#queue[reached] as number;
      }
    }
    return UNASSIGNED_REPLICA;
  }

  /**
   * One step of the breadth-first search: enqueues each unvisited node that could take over the replica of `partition`
   * from the node `from`.
   */
  #reach(from: number, partition: number, freeOnly: boolean, enqueue: (node: number) => void): void {
    if (freeOnly && this.#grid.heldBefore(partition, from)) {
      for (const to of this.#grid.before[partition] as Int32Array)
        if (to !== UNASSIGNED_REPLICA && (this.#indexOf[to] as number) < this.#unreachedCount)
          this.#try(from, partition, to, enqueue);
      return;
    }
    const { rackOf } = this.#grid.domains;
    const fromRack = rackOf[from] as number;
    this.#generation += 1;
    // Charge the loop below to `examinedCount`, the counter of the search's total work. Eight iterations of the loop
    // count as one unit.
    this.examinedCount += this.#unreachedCount >>> 3;
    // Iterate backwards, because the loop removes nodes from `#unreached`, and each removal moves the list's last node
    // into the vacated position.
    for (let at = this.#unreachedCount - 1; at >= 0; at -= 1) {
      const to = this.#unreached[at] as number;
      const rack = rackOf[to] as number;
      if (rack !== fromRack && !this.#admits(partition, from, to, rack)) continue;
      this.#try(from, partition, to, enqueue);
    }
  }

  /** Whether the partition's replica may move into this rack. Calls `mayEnter` once per rack and caches the result. */
  #admits(partition: number, from: number, to: number, rack: number): boolean {
    if (this.#generationOf[rack] !== this.#generation) {
      this.#generationOf[rack] = this.#generation;
      this.#mayEnterCache[rack] = this.#grid.mayEnter(partition, from, to) ? 1 : 0;
      this.examinedCount += 1;
    }
    return this.#mayEnterCache[rack] === 1;
  }

  #try(from: number, partition: number, to: number, enqueue: (node: number) => void): void {
    this.examinedCount += 1;
    if (!this.#grid.maySwap(partition, from, to)) return;
    this.#giver[to] = from;
    this.#given[to] = partition;
    enqueue(to);
  }

  #markReached(node: number): void {
    this.#unreachedCount -= 1;
    const at = this.#indexOf[node] as number;
    const last = this.#unreached[this.#unreachedCount] as number;
    this.#unreached[at] = last;
    this.#indexOf[last] = at;
    this.#unreached[this.#unreachedCount] = node;
    this.#indexOf[node] = this.#unreachedCount;
  }
}
