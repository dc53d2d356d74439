/** Remembers the sets of replicas, or of slots, for which a request has just timed out. */
import { LEADER_WAIT_MS } from './partition-routing-table.ts';

export class RecentTimeouts {
  readonly #timedOutMs = new Map<string, number>();

  add(ids: readonly number[], nowMs: number): void {
    for (const [name, atMs] of this.#timedOutMs) if (nowMs - atMs >= LEADER_WAIT_MS) this.#timedOutMs.delete(name);
    if (ids.length > 0) this.#timedOutMs.set(nameOf(ids), nowMs);
  }

  has(ids: readonly number[], nowMs: number): boolean {
    return nowMs - (this.#timedOutMs.get(nameOf(ids)) ?? -Infinity) < LEADER_WAIT_MS;
  }
}

function nameOf(ids: readonly number[]): string {
  return [...new Set(ids)].sort((a, b) => a - b).join();
}
