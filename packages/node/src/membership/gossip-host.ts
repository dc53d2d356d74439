/** Gossip on a member: the state machine of `@torc/cluster/gossip` with the node's connections, clock and topology. */
import { decodeGossip, encodeGossip } from '@torc/cluster/gossip/codec';
import { isLater, unheardEntry } from '@torc/cluster/gossip/entries';
import { Gossip } from '@torc/cluster/gossip/gossip';
import type { Entry, Facts, GossipMessage, Health } from '@torc/cluster/gossip/messages';
import { decoded } from '../peers/receive-message.ts';
import type { Needs } from '../shared-parts.ts';

export interface GossipHostParts extends Needs<'clock' | 'random' | 'probe' | 'ring' | 'peers' | 'stamps'> {
  readonly boot: number;
  facts(): Facts;
}

/** A member as gossip shows it. The names of the fields are published, in `torc status --json`. */
export interface GossipStatus {
  readonly health: Health;
  /** Always true. The field is published. */
  readonly gossips: boolean;
  /** The names of the members that saw its heartbeat counter stand still. */
  readonly accusers: readonly string[];
  readonly incarnation: number;
  readonly heartbeat: number;
  /** Since this node saw that counter rise; if it never did, since this node started. */
  readonly silentMs: number;
  /** The member's latest facts. Absent if none have arrived since this node started. */
  readonly facts?: Facts;
}

/** Counts are since the start. */
export interface GossipFigures {
  readonly sentBytes: number;
  readonly denials: number;
  readonly stretch: number;
}

export class GossipHost {
  readonly #parts: GossipHostParts;
  readonly #gossip: Gossip;
  readonly #beganMs: number;
  /** By actor: when its counter last rose here. */
  readonly #roseMs = new Map<number, number>();
  #sentBytes = 0;

  constructor(parts: GossipHostParts) {
    const { clock, peers, ring } = parts;
    this.#parts = parts;
    this.#beganMs = clock.monotonicMs();
    this.#gossip = new Gossip({
      ...parts,
      actor: ring.actor,
      send: (to, message) => this.#send(to, message),
      onChange: (entry, before) => this.#changed(entry, before),
    });
    const meetMembers = (): void => this.#gossip.setMembers(ring.topology.members.map(({ actor }) => actor));
    meetMembers();
    ring.onChange(meetMembers);
    peers.handlers.onMessage('gossip', (from, { body }) => this.#receive(from, body));
    peers.handlers.onRound(() => this.#gossip.round(parts.facts()));
  }

  statusOf(actor: number): GossipStatus {
    const { clock, ring } = this.#parts;
    const isSelf = actor === ring.actor;
    const entry = this.#gossip.entryOf(actor) ?? unheardEntry(actor);
    return {
      health: entry.health,
      gossips: true,
      accusers: entry.accusers.map((accuser) => ring.nameOf(accuser)).sort(),
      incarnation: entry.incarnation,
      heartbeat: entry.counter,
      silentMs: isSelf ? 0 : Math.round(clock.monotonicMs() - (this.#roseMs.get(actor) ?? this.#beganMs)),
      ...(entry.counter > 0 ? { facts: entry.facts } : {}),
    };
  }

  figures(): GossipFigures {
    const { denials, stretch } = this.#gossip;
    return { sentBytes: this.#sentBytes, denials, stretch };
  }

  #receive(from: number, body: Uint8Array): boolean {
    const { peers, ring, stamps } = this.#parts;
    const message = decoded(() => decodeGossip(body));
    if (message === undefined) return false;
    this.#gossip.receive(from, message);
    if ((message.entries[0]?.facts.epoch ?? 0) > ring.epoch) {
      peers.send(from, { kind: 'want-topology', stamp: stamps.last, epoch: ring.epoch });
    }
    return true;
  }

  #send(to: number, message: GossipMessage): void {
    const { peers } = this.#parts;
    if (!peers.isConnected(to)) return;
    const body = encodeGossip(message);
    this.#sentBytes += body.length;
    peers.gossip(to, body, message.type === 'ping');
  }

  #changed(entry: Entry, before: Entry): void {
    const { clock, peers } = this.#parts;
    if (isLater(entry, before) && entry.health === 'alive') this.#roseMs.set(entry.actor, clock.monotonicMs());
    // Gossip alone removes no member from the routes: this node probes it directly.
    if (entry.health !== before.health) peers.check(entry.actor);
  }
}
