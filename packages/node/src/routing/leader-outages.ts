/**
 * Remembers the replica sets in which a request has just timed out for lack of a leader. Partitions with the same
 * replicas usually lose their leaders together, so one timeout is evidence for all of them.
 */
import { LEADER_WAIT_MS } from './partition-routing-table.ts';

export class LeaderOutages {
  readonly #timedOutMs = new Map<string, number>();

  add(replicas: readonly number[], nowMs: number): void {
    for (const [name, atMs] of this.#timedOutMs) if (nowMs - atMs >= LEADER_WAIT_MS) this.#timedOutMs.delete(name);
    this.#timedOutMs.set(nameOf(replicas), nowMs);
  }

  has(replicas: readonly number[], nowMs: number): boolean {
    return nowMs - (this.#timedOutMs.get(nameOf(replicas)) ?? -Infinity) < LEADER_WAIT_MS;
  }
}

function nameOf(replicas: readonly number[]): string {
  return replicas.toSorted((a, b) => a - b).join();
}
