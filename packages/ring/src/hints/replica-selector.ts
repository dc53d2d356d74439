/** Orders the replicas for a read that needs only one of them, by their distance and their response times. */
import { HedgeTimer } from '@torc/base/hedge-timer';
import type { RingView } from '../membership/ring-view.ts';

export type ReplicaDistance = 'same-zone' | 'other-zone' | 'other-dc';

type Locations = Pick<RingView, 'member' | 'self'>;

const RANKS: Readonly<Record<ReplicaDistance, number>> = { 'same-zone': 0, 'other-zone': 1, 'other-dc': 2 };

export class ReplicaSelector {
  readonly #ring: Locations;
  readonly #counts: Record<ReplicaDistance, number>;
  readonly #timers = new Map<number, HedgeTimer>();

  /** Each fetch is added to `counts`. */
  constructor(ring: Locations, counts: Record<ReplicaDistance, number>) {
    this.#ring = ring;
    this.#counts = counts;
  }

  /** Nodes with an overdue reply come last. Of nodes at the same distance, the faster comes first. */
  nearestFirst(nodes: readonly number[], nowMs: number): number[] {
    const ranked = nodes.map((node) => {
      const timer = this.#timerOf(node);
      const rank = RANKS[distanceTo(this.#ring, node)];
      return { node, isOverdue: timer.isOverdue(nowMs), rank, delayMs: timer.delayMs(nowMs) };
    });
    ranked.sort((a, b) => Number(a.isOverdue) - Number(b.isOverdue) || a.rank - b.rank || a.delayMs - b.delayMs);
    return ranked.map(({ node }) => node);
  }

  /** Records the fetch with the sequence number `count`. Returns the time at which to ask the next replica. */
  onSent(node: number, count: number, nowMs: number): number {
    const timer = this.#timerOf(node);
    timer.onSent(count, nowMs);
    this.#counts[distanceTo(this.#ring, node)] += 1;
    return nowMs + timer.delayMs(nowMs);
  }

  onAnswered(node: number, count: number, nowMs: number): void {
    this.#timers.get(node)?.onAnswered(count, nowMs);
  }

  /** Call when the connection to a node has closed. */
  lost(node: number): void {
    this.#timers.delete(node);
  }

  #timerOf(node: number): HedgeTimer {
    let timer = this.#timers.get(node);
    if (timer === undefined) this.#timers.set(node, (timer = new HedgeTimer()));
    return timer;
  }
}

/** Sorts nodes by their distance from this one. Nodes at the same distance keep their order. */
export function sortedByDistance(ring: Locations, nodes: readonly number[]): number[] {
  return nodes.toSorted((a, b) => RANKS[distanceTo(ring, a)] - RANKS[distanceTo(ring, b)]);
}

function distanceTo(ring: Locations, node: number): ReplicaDistance {
  const [own, other] = [ring.self, ring.member(node)];
  if (own?.dc !== other?.dc) return 'other-dc';
  return own?.rack === other?.rack ? 'same-zone' : 'other-zone';
}
