/**
 * Stores a node's gossip entries about the other members, and selects the entries for the next message.
 *
 * 1. A change of health or incarnation is *news*, and is included in the next 4 log2(n) messages, where n is the number
 *    of members.
 * 2. The other entries are sent round-robin, two per message. They spread heartbeat counters, the members' published
 *    status, and any missed news.
 */
import { mix32 } from '@torc/base/hash';
import { mergeEntries, initialGossipEntry } from './entries.ts';
import { type GossipEntry, MAX_ENTRIES_PER_MESSAGE } from './messages.ts';

const REPEATS_PER_DOUBLING = 4;
const ENTRIES_IN_TURN = 2;

export class MemberList {
  readonly #self: number;
  readonly #entries = new Map<number, GossipEntry>();
  /**
   * Maps the id of each member whose status recently changed to the number of messages that must still include its
   * entry. Least recently sent first.
   */
  readonly #news = new Map<number, number>();
  #successors: readonly number[] = [];
  #turn = 0;

  constructor(self: number) {
    this.#self = self;
  }

  /**
   * The other members, in the order in which they follow this node on a circle. The circle orders all members by a hash
   * of their ids, and is the same on every node.
   */
  get successors(): readonly number[] {
    return this.#successors;
  }

  get(actor: number): GossipEntry | undefined {
    return this.#entries.get(actor);
  }

  /** Membership comes only from the topology: gossip never adds or removes a member. */
  setMembers(actors: readonly number[]): void {
    const others = new Set(actors);
    others.delete(this.#self);
    for (const actor of this.#entries.keys()) {
      if (others.has(actor)) continue;
      this.#entries.delete(actor);
      this.#news.delete(actor);
    }
    for (const actor of others) if (!this.#entries.has(actor)) this.#entries.set(actor, initialGossipEntry(actor));
    // Each node monitors the members that follow it in this order. Sort by a hash of the id, because members with
    // consecutive ids often share a rack and would fail together with their monitors.
    const distance = (actor: number): number => (mix32(actor) - mix32(this.#self)) >>> 0;
    this.#successors = [...others].sort((a, b) => distance(a) - distance(b));
  }

  /** Merges the received entry `received` into the stored entry `known`, and returns the result. */
  merge(known: GossipEntry, received: GossipEntry): GossipEntry {
    const merged = mergeEntries(known, received);
    if (merged === known) return known;
    this.#entries.set(known.actor, merged);
    // A higher incarnation number is worth broadcasting only if this node already knew an earlier incarnation of the
    // member. Otherwise a node that has just started, and is learning every member's incarnation for the first time,
    // would broadcast them all.
    const isReborn = known.incarnation > 0 && merged.incarnation > known.incarnation;
    if (isReborn || merged.health !== known.health || merged.accusers.length !== known.accusers.length) {
      this.#news.set(known.actor, REPEATS_PER_DOUBLING * Math.ceil(Math.log2(this.#entries.size + 1)));
    }
    return merged;
  }

  /**
   * Selects the entries for a message: this node's own, those of the `wanted` members, recently changed ones, and the
   * next ones in round-robin order.
   */
  select(own: GossipEntry, wanted: readonly number[]): GossipEntry[] {
    const chosen = new Set(wanted.slice(0, MAX_ENTRIES_PER_MESSAGE / 2));
    const sent: [number, number][] = [];
    for (const item of this.#news) {
      if (1 + chosen.size + ENTRIES_IN_TURN >= MAX_ENTRIES_PER_MESSAGE) break;
      chosen.add(item[0]);
      sent.push(item);
    }
    for (const [actor, left] of sent) {
      this.#news.delete(actor);
      if (left > 1) this.#news.set(actor, left - 1);
    }
    for (let count = Math.min(ENTRIES_IN_TURN, this.#successors.length); count > 0; count -= 1) {
      this.#turn = (this.#turn + 1) % this.#successors.length;
      chosen.add(this.#successors[this.#turn] as number);
    }
    const entries = [own];
    for (const actor of chosen) {
      const entry = this.#entries.get(actor);
      if (entry !== undefined) entries.push(entry);
    }
    return entries;
  }
}
