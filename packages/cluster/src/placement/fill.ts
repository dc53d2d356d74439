/**
 * The first phase of planning: gives every partition all of its replicas, within the bounds of the failure domains.
 *
 * Existing replicas stay where the bounds permit. The rest are assigned by Dynamo's ring walk. Each node gets one
 * virtual node (vnode) on a ring for every replica that it lacks. For each partition in turn, the walk continues
 * clockwise and takes the next eligible vnodes. A skipped vnode is the first candidate for the following partitions.
 */
import { assert } from '@torc/base/assert';
import { ringOfVnodes } from '../ring/vnodes.ts';
import { ReplicaSetBuilder } from './replica-set-builder.ts';
import { UNASSIGNED_REPLICA, type ReplicaAssignmentGrid } from './grid.ts';

/**
 * Maximum number of virtual nodes to examine when looking for a node to hold one replica. If none of them fits, any
 * eligible node is used, and `balance.ts` later corrects the resulting imbalance.
 */
const MAX_LOOK_AHEAD = 512;

/**
 * Assigns a node to every replica that has none. Afterwards each partition has all its replicas, but a node may hold
 * more or fewer replicas than its target number. `seeds` holds a pseudo-random seed for each node.
 */
export function assignMissingReplicas(grid: ReplicaAssignmentGrid, seeds: Uint32Array): void {
  const builder = new ReplicaSetBuilder(grid.domains);
  keepReplicas(grid, builder);
  const lacking = grid.load.map((load, node) => Math.max(0, (grid.quotas[node] as number) - load));
  const walk = new Walk(ringOfVnodes(lacking, seeds));
  const open: number[] = [];
  for (let partition = 0; partition < grid.partitions; partition += 1) {
    builder.clear();
    open.length = 0;
    for (let place = 0; place < grid.width; place += 1) {
      const node = grid.replicas[partition * grid.width + place] as number;
      if (node === UNASSIGNED_REPLICA) open.push(place);
      else builder.add(node);
    }
    for (const place of open) {
      const node = walk.next(builder) ?? anyEligibleNode(grid, builder, partition);
      builder.add(node);
      grid.put(partition, place, node);
    }
  }
}

/**
 * Keeps every existing replica that the failure domains' limits allow. If a partition has to lose a replica, it loses
 * the one on the most overloaded node.
 */
function keepReplicas(grid: ReplicaAssignmentGrid, builder: ReplicaSetBuilder): void {
  const { before, quotas, width } = grid;
  const now = new Int32Array(quotas.length);
  for (const replicas of before)
    for (const node of replicas) if (node !== UNASSIGNED_REPLICA) now[node] = (now[node] as number) + 1;
  const surplus = (node: number): number => (now[node] as number) - (quotas[node] as number);
  for (let partition = 0; partition < grid.partitions; partition += 1) {
    const replicas = before[partition] as Int32Array;
    builder.clear();
    const stays: number[] = [];
    const bySurplus = [...replicas]
      .filter((node) => node !== UNASSIGNED_REPLICA)
      .sort((a, b) => surplus(a) - surplus(b));
    for (const node of bySurplus) {
      if (builder.canAdd(node)) {
        builder.add(node);
        stays.push(node);
      } else now[node] = (now[node] as number) - 1;
    }
    placeKept(grid, partition, replicas, stays, width);
  }
}

/**
 * Assigns the replicas that stay on their nodes, each at its former rank in the preference order. If the replica count
 * has shrunk and that rank no longer exists, the replica takes the first free rank.
 */
function placeKept(
  grid: ReplicaAssignmentGrid,
  partition: number,
  replicas: Int32Array,
  stays: readonly number[],
  width: number,
): void {
  const late: number[] = [];
  for (const [place, node] of replicas.entries()) {
    if (node === UNASSIGNED_REPLICA || !stays.includes(node)) continue;
    if (place < width) grid.put(partition, place, node);
    else late.push(node);
  }
  for (const node of late) grid.put(partition, grid.placeOf(partition, UNASSIGNED_REPLICA), node);
}

class Walk {
  readonly #vnodes: Uint16Array;
  readonly #isTaken: Uint8Array;
  /** Where the search for an unused virtual node starts. All virtual nodes before this index are in use. */
  #start = 0;

  constructor(vnodes: Uint16Array) {
    this.#vnodes = vnodes;
    this.#isTaken = new Uint8Array(vnodes.length);
  }

  /**
   * Finds the next unused virtual node on the ring whose physical node may hold a replica of this partition. Marks the
   * virtual node as used, and returns the physical node.
   */
  next(builder: ReplicaSetBuilder): number | undefined {
    while (this.#start < this.#vnodes.length && this.#isTaken[this.#start] === 1) this.#start += 1;
    const end = Math.min(this.#vnodes.length, this.#start + MAX_LOOK_AHEAD);
    for (let at = this.#start; at < end; at += 1) {
      if (this.#isTaken[at] === 1) continue;
      const node = this.#vnodes[at] as number;
      if (!builder.canAdd(node)) continue;
      this.#isTaken[at] = 1;
      return node;
    }
    return undefined;
  }
}

/**
 * Picks a node that may take a replica of the partition. It prefers one that held the partition before, and otherwise
 * takes the node furthest below its target number of replicas.
 */
function anyEligibleNode(
  { before, quotas, load }: ReplicaAssignmentGrid,
  builder: ReplicaSetBuilder,
  partition: number,
): number {
  for (const node of before[partition] as Int32Array)
    if (node !== UNASSIGNED_REPLICA && builder.canAdd(node)) return node;
  let best = UNASSIGNED_REPLICA;
  let max = -Infinity;
  for (let node = 0; node < quotas.length; node += 1) {
    const lacks = (quotas[node] as number) - (load[node] as number);
    if (lacks <= max || !builder.canAdd(node)) continue;
    best = node;
    max = lacks;
  }
  assert(best !== UNASSIGNED_REPLICA, `placement: partition ${partition} cannot be completed`);
  return best;
}
