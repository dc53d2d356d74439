/**
 * Gossip and failure detection on one node (`docs/internals/gossip.md`). The caller must invoke `round` every
 * `ROUND_MS`, and `receive` for each message. Messages may be lost, delayed, duplicated and reordered.
 *
 * 1. Each node monitors three other members. In each round it increments its heartbeat counter, and pings those three
 *    and two random members. Every member is therefore monitored, and a node's work does not grow with the ring.
 * 2. Only a node that monitors a member may mark it as suspect or down. That node's pings tell the member of the
 *    suspicion, so a live member refutes it within one round trip. The time allowed for refuting therefore need not
 *    grow with the ring.
 * 3. Every message to a suspect or down member tells it that status. Members that are down are still pinged.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import type { Random } from '@torc/base/ports/random';
import { LocalHealth } from '../failure/local-health.ts';
import { HeartbeatMonitor } from '../failure/heartbeat-monitor.ts';
import { downgradeUnconfirmedDownToSuspect, hasLaterHeartbeat, initialGossipEntry } from './entries.ts';
import { MemberList } from './member-list.ts';
import {
  SUSPICIONS_TO_MARK_DOWN,
  type GossipEntry,
  type GossipedMemberStatus,
  type GossipMessage,
} from './messages.ts';

export const ROUND_MS = 250;

const MONITORED = 3;
/**
 * Maximum number of members that one node monitors for failure. A node monitors the members that follow it in a fixed
 * order, taking as many as it needs to include three that are not suspected. Going past the suspected ones lets it
 * detect that several consecutive members have failed together.
 */
const MAX_MONITORED = 6;
const RANDOM_PINGS = 2;
const HELPERS = 3;
/**
 * `MAX_PROBES` is the maximum number of indirect probes that this node requests per gossip round. `MAX_RELAYED_PROBES`
 * is the maximum number that it performs for other nodes per round.
 */
const MAX_PROBES = 2;
const MAX_RELAYED_PROBES = 8;
/**
 * Maximum number of random draws per member to be selected. Without this limit, selection could take a long time when
 * most members are unsuitable.
 */
const DRAWS = 4;
/**
 * The number of incarnation numbers reserved for each start of a node. A node raises its incarnation to refute a
 * suspicion. Each start begins a new, higher range, so the incarnation after a restart exceeds any used before it.
 */
const INCARNATIONS_PER_BOOT = 2 ** 16;

export interface GossipDeps {
  readonly actor: number;
  /** The node's start count, read from disk. */
  readonly boot: number;
  readonly clock: Pick<Clock, 'monotonicMs' | 'wallMs'>;
  readonly random: Random;
  readonly probe: TestInstrumentationProbe;
  send(to: number, message: GossipMessage): void;
  /** Called when this node's gossip state about another member changes. */
  onChange(entry: GossipEntry, before: GossipEntry): void;
}

export class Gossip {
  readonly #deps: GossipDeps;
  readonly #list: MemberList;
  readonly #health: LocalHealth;
  readonly #nowMs: () => number;
  readonly #neverRefutes: boolean;
  #monitors = new Map<number, HeartbeatMonitor>();
  #own: GossipEntry;
  #relayedProbes = 0;
  /** The number of suspicions that this node has refuted since it started. */
  denials = 0;

  constructor(deps: GossipDeps) {
    const { actor, boot, clock, probe } = deps;
    this.#deps = deps;
    this.#list = new MemberList(actor);
    this.#nowMs = probe.planted('detector-on-wall-clock') ? () => clock.wallMs() : () => clock.monotonicMs();
    this.#neverRefutes = probe.planted('accusation-undeniable');
    this.#health = new LocalHealth(this.#nowMs(), ROUND_MS);
    this.#own = { ...initialGossipEntry(actor), incarnation: boot * INCARNATIONS_PER_BOOT };
  }

  /** The multiplier for this node's timeouts, which rises when its own event loop is delayed. */
  get stretch(): number {
    return this.#health.timeoutMultiplier;
  }

  /** Returns the gossip entry of the node with the id `actor`, or `undefined` if it is not a member. */
  entryOf(actor: number): GossipEntry | undefined {
    return actor === this.#own.actor ? this.#own : this.#list.get(actor);
  }

  setMembers(actors: readonly number[]): void {
    this.#list.setMembers(actors);
  }

  round(facts: GossipedMemberStatus): void {
    this.#health.tick(this.#nowMs());
    this.#own = { ...this.#own, counter: this.#own.counter + 1, facts };
    this.#relayedProbes = 0;
    this.#chooseMonitored();
    this.#evaluateMonitors();
    const others = this.#pickRandom(RANDOM_PINGS, ({ actor }) => !this.#monitors.has(actor));
    for (const actor of [...this.#monitors.keys(), ...others]) this.#send(actor, 'ping', 0);
  }

  receive(from: number, { type, third, entries }: GossipMessage): void {
    if (this.#list.get(from) === undefined) return;
    const outdated = entries.filter((received) => this.#receiveEntry(received, from)).map(({ actor }) => actor);
    if (type === 'ping') this.#send(from, 'ack', third, outdated);
    if (type === 'report' || this.#list.get(third) === undefined) return;
    if (type === 'ack') this.#send(third, 'report', from, [from]);
    if (type === 'probe' && this.#relayedProbes < MAX_RELAYED_PROBES) {
      this.#relayedProbes += 1;
      this.#send(third, 'ping', from);
    }
  }

  /**
   * Merges a received gossip entry. Returns true if the entry was outdated, in which case the sender should be sent the
   * newer one.
   */
  #receiveEntry(received: GossipEntry, from: number): boolean {
    if (received.actor === this.#own.actor) this.#refuteIfWrong(received);
    const known = this.#list.get(received.actor);
    if (known === undefined) return false;
    this.#merge(known, downgradeUnconfirmedDownToSuspect(received));
    // Return true if this node has a newer gossip entry than the one received. That can happen even for the sender's
    // entry about itself, if the sender restarted from an outdated disk.
    return received.actor === from ? hasLaterHeartbeat(known, received) : known.incarnation > received.incarnation;
  }

  /**
   * Raises this node's incarnation to refute a suspicion. It also does so if the received entry about this node is
   * newer than the local one, which happens after a restart from a lost or outdated disk.
   */
  #refuteIfWrong(received: GossipEntry): void {
    const own = this.#own;
    const isAccused = received.health !== 'alive' && received.incarnation >= own.incarnation;
    if (this.#neverRefutes || !(isAccused || hasLaterHeartbeat(received, own))) return;
    this.#own = { ...own, incarnation: received.incarnation + 1 };
    if (isAccused) this.denials += 1;
    this.#deps.probe.reached(isAccused ? 'gossip: denied' : 'gossip: incarnation caught up');
  }

  #merge(known: GossipEntry, received: GossipEntry): void {
    const entry = this.#list.merge(known, received);
    if (entry === known) return;
    const hasRisen =
      entry.incarnation > known.incarnation || (entry.health === 'alive' && hasLaterHeartbeat(entry, known));
    if (hasRisen) this.#monitors.get(entry.actor)?.onHeartbeat(this.#awakeMs());
    this.#deps.onChange(entry, known);
  }

  #chooseMonitored(): void {
    const watches = new Map<number, HeartbeatMonitor>();
    let alive = 0;
    for (const actor of this.#list.successors) {
      if (alive === MONITORED || watches.size === MAX_MONITORED) break;
      const { health } = this.#list.get(actor) as GossipEntry;
      if (health === 'down') continue;
      if (health === 'alive') alive += 1;
      watches.set(actor, this.#monitors.get(actor) ?? new HeartbeatMonitor(this.#awakeMs(), ROUND_MS));
    }
    this.#monitors = watches;
  }

  #evaluateMonitors(): void {
    const self = this.#own.actor;
    let probes = 0;
    for (const [actor, watch] of this.#monitors) {
      const known = this.#list.get(actor) as GossipEntry;
      const isConfirmed = known.accusers.filter((accuser) => accuser !== self).length >= SUSPICIONS_TO_MARK_DOWN - 1;
      const judgement = watch.evaluate(this.#awakeMs(), this.#health.timeoutMultiplier, isConfirmed);
      if (judgement === 'probe' && probes < MAX_PROBES) {
        probes += 1;
        const helpers = this.#pickRandom(HELPERS, (entry) => entry.actor !== actor && entry.health === 'alive');
        for (const helper of helpers) this.#send(helper, 'probe', actor);
      } else if (judgement === 'accuse' || judgement === 'convict') {
        if (judgement === 'convict') this.#deps.probe.reached('gossip: convicted');
        this.#merge(known, { ...known, health: judgement === 'accuse' ? 'suspect' : 'down', accusers: [self] });
      }
    }
  }

  /** Picks up to `count` random members that satisfy `fits`. A small ring is searched exhaustively. */
  #pickRandom(count: number, fits: (entry: GossipEntry) => boolean): number[] {
    const { successors } = this.#list;
    const drawn = new Set<number>();
    const isSmall = successors.length <= count * DRAWS;
    const first = isSmall && successors.length > 0 ? this.#deps.random.below(successors.length) : 0;
    for (let draw = 0; draw < Math.min(count * DRAWS, successors.length) && drawn.size < count; draw += 1) {
      const at = isSmall ? (first + draw) % successors.length : this.#deps.random.below(successors.length);
      const actor = successors[at] as number;
      if (fits(this.#list.get(actor) as GossipEntry)) drawn.add(actor);
    }
    return [...drawn];
  }

  #send(to: number, type: GossipMessage['type'], third: number, wanted: readonly number[] = []): void {
    const isAccused = this.#list.get(to)?.health !== 'alive';
    this.#deps.send(to, { type, third, entries: this.#list.select(this.#own, isAccused ? [to, ...wanted] : wanted) });
  }

  #awakeMs(): number {
    return this.#health.awakeMs(this.#nowMs());
  }
}
