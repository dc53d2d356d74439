/**
 * Simulates the gossip that tells nodes which tombstones they can purge. Each node announces a timestamp, and promises
 * to send no more writes older than that. The simulation delays, reorders and drops these announcements.
 */
import type { SimRandom } from '../random.ts';
import type { ReplicationNode } from './replication-node.ts';

interface Announcement {
  readonly from: number;
  readonly to: number;
  readonly stamp: number;
}

export class SimTombstoneHorizonGossip {
  readonly #random: SimRandom;
  readonly #nodes: readonly ReplicationNode[];
  readonly #unansweredOf: (node: ReplicationNode) => number | undefined;
  /**
   * For each node, the timestamps that its peers have gossiped to it since it started, by peer id. A peer sends no more
   * writes older than its timestamp, so these determine which tombstones can be purged.
   */
  readonly #stampsByPeer: Map<number, number>[];
  #inFlight: Announcement[] = [];

  /**
   * The callback `unansweredOf` looks at the writes that a node has forwarded to a leader and that have no reply yet.
   * It returns the timestamp of the oldest one.
   */
  constructor(
    random: SimRandom,
    nodes: readonly ReplicationNode[],
    unansweredOf: (node: ReplicationNode) => number | undefined,
  ) {
    this.#random = random;
    this.#unansweredOf = unansweredOf;
    this.#nodes = nodes;
    this.#stampsByPeer = nodes.map(() => new Map<number, number>());
  }

  /**
   * Makes the node `speaker` announce a timestamp to its peers, as a promise to send no more writes older than that.
   * The peers use it to decide which tombstones they can purge. Then picks pending announcements at random, at most as
   * many as there are nodes, and delivers or drops each.
   */
  announce(speaker: ReplicationNode): void {
    const stamp = speaker.leadership.hints.smallestStamp(this.#unansweredOf(speaker));
    for (const { node } of this.#nodes)
      if (node !== speaker.node) this.#inFlight.push({ from: speaker.node, to: node, stamp });
    for (let word = 0; word < this.#nodes.length && this.#inFlight.length > 0; word += 1) {
      const [next] = this.#inFlight.splice(this.#random.below(this.#inFlight.length), 1);
      if (next !== undefined && !this.#random.chance(0.1)) this.#arrive(next);
    }
  }

  restarted(node: number): void {
    this.#stampsByPeer[node]?.clear();
  }

  #arrive({ from, to, stamp }: Announcement): void {
    const heard = this.#stampsByPeer[to] as Map<number, number>;
    heard.set(from, Math.max(heard.get(from) ?? 0, stamp));
    const node = this.#nodes[to] as ReplicationNode;
    node.observe(stamp);
    if (heard.size === this.#nodes.length - 1) node.leadership.observeSmallest(Math.min(...heard.values()));
  }
}
