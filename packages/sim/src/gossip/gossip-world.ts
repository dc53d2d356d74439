/**
 * Simulates gossip alone, without data, disks or connections, so that a thousand nodes fit in one process. Messages go
 * through the real codec, take 0.2 to 5 ms, and may be reordered or lost. Nodes are numbered from 1.
 */
import type { PlantedBug } from '@torc/base/ports/probe';
import { decodeGossip, encodeGossip } from '@torc/cluster/gossip/codec';
import { Gossip, ROUND_MS } from '@torc/cluster/gossip/gossip';
import type { GossipEntry, GossipedMemberStatus, GossipMessage, Health } from '@torc/cluster/gossip/messages';
import { EventQueue } from '../event-queue.ts';
import { SimCoverageAndFaultProbe } from '../probe.ts';
import { SimRandom } from '../random.ts';

/**
 * The status that each simulated node gossips about itself. The values are typical of a busy node, so that the measured
 * message sizes are realistic.
 */
const FACTS: GossipedMemberStatus = {
  epoch: 12,
  formatNumber: 1,
  release: '0.1.0',
  commandsPerSecond: 50_000,
  freeMiB: 500_000,
  hints: 0,
  oldestStamp: 2 ** 47,
  horizon: 2 ** 47,
  throttlePercent: 0,
};

export interface GossipWorldOptions {
  readonly seed: number;
  readonly nodes: number;
  /** The fraction of messages that are lost. */
  readonly loss?: number;
  readonly planted?: readonly PlantedBug[];
}

export interface GossipNode {
  readonly actor: number;
  /** Undefined while the node is down. */
  gossip: Gossip | undefined;
  /** The boot counter, as stored on the node's disk. */
  boot: number;
  facts: GossipedMemberStatus;
  wallOffsetMs: number;
  stalledUntilMs: number;
  sentBytes: number;
  sentMessages: number;
}

export class GossipWorld {
  readonly nodes: readonly GossipNode[];
  readonly random: SimRandom;
  nowMs = 0;
  /** Whether messages from one node to another are dropped. */
  isCut: (from: number, to: number) => boolean = () => false;
  /** Called when a node's view of a member's health changes. */
  onHealth: (at: number, entry: GossipEntry) => void = () => {};
  onSend: (from: number, to: number, message: GossipMessage) => void = () => {};
  readonly #loss: number;
  readonly #probe: SimCoverageAndFaultProbe;
  readonly #events = new EventQueue();
  #sequence = 0;

  constructor({ seed, nodes, loss = 0, planted = [] }: GossipWorldOptions) {
    this.random = new SimRandom(seed).fork('gossip');
    this.#loss = loss;
    this.#probe = new SimCoverageAndFaultProbe({ random: this.random.fork('probe'), cruelty: 0, planted });
    const idle = { gossip: undefined, boot: 0, wallOffsetMs: 0, stalledUntilMs: 0, sentBytes: 0, sentMessages: 0 };
    this.nodes = Array.from({ length: nodes }, (_, at) => ({ ...idle, actor: at + 1, facts: FACTS }));
    for (const node of this.nodes) this.start(node);
  }

  get running(): GossipNode[] {
    return this.nodes.filter(({ gossip }) => gossip !== undefined);
  }

  node(actor: number): GossipNode {
    return this.nodes[actor - 1] as GossipNode;
  }

  start(node: GossipNode): void {
    const { actor } = node;
    node.boot += 1;
    const gossip = new Gossip({
      actor,
      boot: node.boot,
      clock: { monotonicMs: () => this.nowMs, wallMs: () => this.nowMs + node.wallOffsetMs },
      random: this.random.fork(`node ${actor} at ${this.nowMs}`),
      probe: this.#probe,
      send: (to, message) => this.#send(node, this.node(to), message),
      onChange: (entry, before) => {
        if (entry.health !== before.health) this.onHealth(actor, entry);
      },
    });
    gossip.setMembers(this.nodes.map((member) => member.actor));
    node.gossip = gossip;
    const round = (): void => {
      if (node.gossip !== gossip) return;
      gossip.round(node.facts);
      this.#at(node, this.nowMs + ROUND_MS, round);
    };
    this.#at(node, this.nowMs + this.random.fraction() * ROUND_MS, round);
  }

  crash(node: GossipNode): void {
    node.gossip = undefined;
  }

  /** Delays the node's timers and incoming messages for `ms`. */
  stall(node: GossipNode, ms: number): void {
    node.stalledUntilMs = this.nowMs + ms;
  }

  pass(ms: number): void {
    const endMs = this.nowMs + ms;
    for (let next = this.#events.peek(); next !== undefined && next.dueMs <= endMs; next = this.#events.peek()) {
      this.#events.pop();
      this.nowMs = next.dueMs;
      next.run?.();
    }
    this.nowMs = endMs;
  }

  /**
   * Advances simulated time until the condition `holds` is true. Returns the elapsed time, or Infinity if the condition
   * is still false after `maxMs`.
   */
  until(holds: () => boolean, maxMs: number): number {
    const beganMs = this.nowMs;
    while (!holds()) {
      if (this.nowMs - beganMs >= maxMs) return Number.POSITIVE_INFINITY;
      this.pass(ROUND_MS / 5);
    }
    return this.nowMs - beganMs;
  }

  /** Whether every running node sees each of these members in the given state. */
  allSeeAs(members: readonly GossipNode[], health: Health): boolean {
    return this.running.every(({ gossip }) => members.every(({ actor }) => gossip?.entryOf(actor)?.health === health));
  }

  #send(from: GossipNode, to: GossipNode, message: GossipMessage): void {
    const bytes = encodeGossip(message);
    from.sentBytes += bytes.length;
    from.sentMessages += 1;
    this.onSend(from.actor, to.actor, message);
    if (this.isCut(from.actor, to.actor) || this.random.chance(this.#loss)) return;
    const dueMs = this.nowMs + 0.2 + 4.8 * this.random.fraction();
    this.#at(to, dueMs, () => to.gossip?.receive(from.actor, decodeGossip(bytes)));
  }

  #at(node: GossipNode, dueMs: number, action: () => void): void {
    const run = (): void => (this.nowMs < node.stalledUntilMs ? this.#at(node, node.stalledUntilMs, action) : action());
    this.#sequence += 1;
    this.#events.push({ dueMs, sequence: this.#sequence, run });
  }
}
