/**
 * A node's entries about the other members, and which of them go into the next message.
 *
 * 1. A change of health or incarnation is news, and is passed on in 4 log2(n) messages.
 * 2. All other entries take turns, two in a message. They bring counters and facts, and any news that a node missed.
 */
import { mix32 } from '@torc/base/hash';
import { mergeEntries, unheardEntry } from './entries.ts';
import { type Entry, MAX_ENTRIES } from './messages.ts';

const REPEATS_PER_DOUBLING = 4;
const ENTRIES_IN_TURN = 2;

export class MemberList {
  readonly #self: number;
  readonly #entries = new Map<number, Entry>();
  /** By actor: in how many more messages its entry goes. The entry that has waited longest comes first. */
  readonly #news = new Map<number, number>();
  #successors: readonly number[] = [];
  #turn = 0;

  constructor(self: number) {
    this.#self = self;
  }

  /** The other members, in the order in which they follow this node on a circle that all nodes draw alike. */
  get successors(): readonly number[] {
    return this.#successors;
  }

  get(actor: number): Entry | undefined {
    return this.#entries.get(actor);
  }

  /** The topology alone says who is a member: gossip adds and removes nobody. */
  setMembers(actors: readonly number[]): void {
    const others = new Set(actors);
    others.delete(this.#self);
    for (const actor of this.#entries.keys()) {
      if (others.has(actor)) continue;
      this.#entries.delete(actor);
      this.#news.delete(actor);
    }
    for (const actor of others) if (!this.#entries.has(actor)) this.#entries.set(actor, unheardEntry(actor));
    // By hash, since members with neighbouring numbers often share a rack, and fail together.
    const distance = (actor: number): number => (mix32(actor) - mix32(this.#self)) >>> 0;
    this.#successors = [...others].sort((a, b) => distance(a) - distance(b));
  }

  /** Answers the entry as it is afterwards. */
  merge(known: Entry, told: Entry): Entry {
    const merged = mergeEntries(known, told);
    if (merged === known) return known;
    this.#entries.set(known.actor, merged);
    // A node that starts hears of every member for the first time, which is news to nobody else.
    const isReborn = known.incarnation > 0 && merged.incarnation > known.incarnation;
    if (isReborn || merged.health !== known.health || merged.accusers.length !== known.accusers.length) {
      this.#news.set(known.actor, REPEATS_PER_DOUBLING * Math.ceil(Math.log2(this.#entries.size + 1)));
    }
    return merged;
  }

  /** The entries of a message: `own`, those of `wanted`, news, and those whose turn it is. */
  select(own: Entry, wanted: readonly number[]): Entry[] {
    const chosen = new Set(wanted.slice(0, MAX_ENTRIES / 2));
    const sent: [number, number][] = [];
    for (const item of this.#news) {
      if (1 + chosen.size + ENTRIES_IN_TURN >= MAX_ENTRIES) break;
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
