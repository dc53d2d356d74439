/** Connects the gossip state machine (`@torc/cluster/gossip`) to the node's connections, clock and topology. */
import { decodeGossip, encodeGossip } from '@torc/cluster/gossip/codec';
import { hasLaterHeartbeat, initialGossipEntry } from '@torc/cluster/gossip/entries';
import { Gossip } from '@torc/cluster/gossip/gossip';
import type { GossipEntry, GossipedMemberStatus, GossipMessage, Health } from '@torc/cluster/gossip/messages';
import { tryDecode } from '../peers/receive-message.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { SlowMembers } from './slow-members.ts';

export interface GossipHostDeps
  extends PickNodeDependencies<'clock' | 'random' | 'probe' | 'ring' | 'peers' | 'stamps'> {
  readonly boot: number;
  facts(): GossipedMemberStatus;
  readonly slowMembers: Pick<SlowMembers, 'onPing' | 'onAnswer'>;
}

/** The number of rounds whose start is remembered, which limits the round trips that can be measured. */
const TIMED_ROUNDS = 16;

/** A member's state according to gossip. The field names are public: they appear in `torc status --json`. */
export interface GossipStatus {
  readonly health: Health;
  /**
   * The names of the members that suspect this member of being down, because they saw its heartbeat counter stop
   * increasing.
   */
  readonly accusers: readonly string[];
  readonly incarnation: number;
  readonly heartbeat: number;
  /** Time since this node last saw the heartbeat counter increase, or since this node started if it never has. */
  readonly silentMs: number;
  /** The data that the member last gossiped about itself. Absent if none has arrived since this node started. */
  readonly facts?: GossipedMemberStatus;
}

/** Gossip statistics. The counters are totals since the node started. */
export interface GossipStats {
  readonly sentBytes: number;
  readonly denials: number;
  readonly stretch: number;
}

export class GossipHost {
  readonly #deps: GossipHostDeps;
  readonly #gossip: Gossip;
  readonly #beganMs: number;
  /** The time at which each member's heartbeat counter was last seen to increase. */
  readonly #heartbeatMs = new Map<number, number>();
  /** When each member was first heard of, or last became alive again. */
  readonly #aliveSinceMs = new Map<number, number>();
  /** The start of each recent round, by heartbeat counter. */
  readonly #roundMs = new Map<number, number>();
  #sentBytes = 0;

  constructor(deps: GossipHostDeps) {
    const { boot, clock, peers, probe, random, ring } = deps;
    this.#deps = deps;
    this.#beganMs = clock.monotonicMs();
    this.#gossip = new Gossip({
      clock,
      probe,
      random,
      boot,
      actor: ring.actor,
      send: (to, message) => this.#send(to, message),
      onChange: (entry, before) => this.#changed(entry, before),
    });
    const meetMembers = (): void => this.#gossip.setMembers(ring.topology.members.map(({ actor }) => actor));
    meetMembers();
    ring.onChange(meetMembers);
    peers.handlers.onMessage('gossip', (from, { body }) => this.#receive(from, body));
    peers.handlers.onRound(() => this.#round());
  }

  statusOf(actor: number): GossipStatus {
    const { clock, ring } = this.#deps;
    const isSelf = actor === ring.actor;
    const entry = this.#gossip.entryOf(actor) ?? initialGossipEntry(actor);
    return {
      health: entry.health,
      accusers: entry.accusers.map((accuser) => ring.nameOf(accuser)).sort(),
      incarnation: entry.incarnation,
      heartbeat: entry.counter,
      silentMs: isSelf ? 0 : Math.round(clock.monotonicMs() - (this.#heartbeatMs.get(actor) ?? this.#beganMs)),
      ...(entry.counter > 0 ? { facts: entry.facts } : {}),
    };
  }

  /** How long the member has been known to be alive without interruption. 0 if it is not. */
  aliveMs(actor: number): number {
    const nowMs = this.#deps.clock.monotonicMs();
    return nowMs - (this.#aliveSinceMs.get(actor) ?? nowMs);
  }

  factsIfAlive(actor: number): GossipedMemberStatus | undefined {
    const entry = this.#gossip.entryOf(actor);
    return entry?.health === 'down' ? undefined : entry?.facts;
  }

  figures(): GossipStats {
    const { denials, stretch } = this.#gossip;
    return { sentBytes: this.#sentBytes, denials, stretch };
  }

  #round(): void {
    const { clock, ring } = this.#deps;
    this.#gossip.round(this.#deps.facts());
    const { counter } = this.#gossip.entryOf(ring.actor) as GossipEntry;
    this.#roundMs.set(counter, clock.monotonicMs());
    this.#roundMs.delete(counter - TIMED_ROUNDS);
  }

  /** An answer is matched with its ping by this node's own entry. In a large ring, only some answers include that. */
  #roundTripMsOf({ entries }: GossipMessage): number | undefined {
    const { clock, ring } = this.#deps;
    const echo = entries.find(({ actor }) => actor === ring.actor);
    if (echo === undefined || echo.incarnation !== this.#gossip.entryOf(ring.actor)?.incarnation) return undefined;
    const beganMs = this.#roundMs.get(echo.counter);
    return beganMs === undefined ? undefined : clock.monotonicMs() - beganMs;
  }

  #receive(from: number, body: Uint8Array): boolean {
    const { peers, ring, slowMembers, stamps } = this.#deps;
    const message = tryDecode(() => decodeGossip(body));
    if (message === undefined) return false;
    if (message.type === 'ack' && message.third === 0) slowMembers.onAnswer(from, this.#roundTripMsOf(message));
    this.#gossip.receive(from, message);
    if ((message.entries[0]?.facts.epoch ?? 0) > ring.epoch) {
      peers.send(from, { kind: 'want-topology', stamp: stamps.last, epoch: ring.epoch });
    }
    return true;
  }

  #send(to: number, message: GossipMessage): void {
    const { peers, slowMembers } = this.#deps;
    if (!peers.isConnected(to)) return;
    if (message.type === 'ping' && message.third === 0) slowMembers.onPing(to);
    const body = encodeGossip(message);
    this.#sentBytes += body.length;
    peers.gossip(to, body, message.type === 'ping');
  }

  #changed(entry: GossipEntry, before: GossipEntry): void {
    const { clock, peers } = this.#deps;
    if (hasLaterHeartbeat(entry, before) && entry.health === 'alive')
      this.#heartbeatMs.set(entry.actor, clock.monotonicMs());
    if (entry.health !== 'alive') this.#aliveSinceMs.delete(entry.actor);
    else if (!this.#aliveSinceMs.has(entry.actor)) this.#aliveSinceMs.set(entry.actor, clock.monotonicMs());
    // Probe a member directly when gossip reports a change in its health. Command routing relies on such direct checks:
    // a gossip report alone never excludes a member.
    if (entry.health !== before.health) peers.check(entry.actor);
  }
}
