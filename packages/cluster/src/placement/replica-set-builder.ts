/**
 * Tracks one partition's replicas while they are chosen one by one, and decides which nodes may still be added. Every
 * failure domain must end up with between `low` and `high` replicas.
 *
 * Failure domains form a tree. Because of that, a partial replica set can be completed if and only if both of these
 * hold:
 * - No domain has more than `high` replicas.
 * - Each domain has room for the replicas that its subdomains still need in order to reach their `low`.
 */
import type { FailureDomainTree } from './failure-domains.ts';

export class ReplicaSetBuilder {
  readonly #domains: FailureDomainTree;
  readonly #inHost: Int32Array;
  readonly #inRack: Int32Array;
  /**
   * The minimum number of this partition's replicas that each data centre will end up with, indexed by failure domain.
   * It is the number already placed there, plus the number that its racks still need in order to reach their own
   * minimums.
   */
  readonly #need: Int32Array;
  #needAll = 0;
  readonly #taken: number[] = [];

  constructor(domains: FailureDomainTree) {
    this.#domains = domains;
    this.#inHost = new Int32Array(domains.all.length);
    this.#inRack = new Int32Array(domains.all.length);
    this.#need = new Int32Array(domains.all.length);
    const { low } = domains;
    for (const dc of domains.root.children) {
      let need = 0;
      for (const rack of dc.children) need += low[rack.index] as number;
      this.#need[dc.index] = need;
      this.#needAll += Math.max(low[dc.index] as number, need);
    }
  }

  /**
   * Whether the node can take a replica of this partition while leaving a way to place the remaining replicas within
   * the limits of all failure domains.
   */
  canAdd(node: number): boolean {
    const { hostOf, rackOf, dcOf, low, high, replicas } = this.#domains;
    const host = hostOf[node] as number;
    if ((this.#inHost[host] as number) >= (high[host] as number)) return false;
    const rack = rackOf[node] as number;
    const inRack = this.#inRack[rack] as number;
    if (inRack >= (high[rack] as number)) return false;
    // If the rack has fewer replicas than its minimum, accept the node without checking the limits of its data centre
    // or the cluster. `#need` and `#needAll` have already reserved room there for the rack's minimum.
    if (inRack < (low[rack] as number)) return true;
    const dc = dcOf[node] as number;
    const need = this.#need[dc] as number;
    if (need >= (high[dc] as number)) return false;
    return need < (low[dc] as number) || this.#needAll < replicas;
  }

  add(node: number): void {
    this.#taken.push(node);
    this.#count(node, 1);
  }

  /** Resets the state for the next partition. */
  clear(): void {
    for (let node = this.#taken.pop(); node !== undefined; node = this.#taken.pop()) this.#count(node, -1);
  }

  /** Adds a replica if `by` is 1, or removes the last one if it is -1. */
  #count(node: number, by: 1 | -1): void {
    const { hostOf, rackOf, dcOf, low } = this.#domains;
    const host = hostOf[node] as number;
    const rack = rackOf[node] as number;
    const dc = dcOf[node] as number;
    this.#inHost[host] = (this.#inHost[host] as number) + by;
    const inRack = this.#inRack[rack] as number;
    this.#inRack[rack] = inRack + by;
    if (Math.min(inRack, inRack + by) < (low[rack] as number)) return;
    const need = this.#need[dc] as number;
    this.#need[dc] = need + by;
    if (Math.min(need, need + by) >= (low[dc] as number)) this.#needAll += by;
  }
}
