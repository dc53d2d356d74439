/**
 * Collects the cuts of feeds that nodes report to their operator. A reader may lose only the entries that they name.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { FeedSpaceGuard } from '@torc/node/feed/feed-space-guard';
import type { ClusterWorld } from '../cluster-world.ts';

/** A node runs for longer than this before its first cut, so none goes unseen. */
const POLL_MS = 1000;

export class ReportedCuts {
  readonly #world: ClusterWorld;
  readonly #beforeMs = new Map<number, number>();
  /** The guards at the last poll. Their nodes may have crashed since. */
  #guards: readonly FeedSpaceGuard[] = [];
  #timer: Timer | undefined;

  constructor(world: ClusterWorld) {
    this.#world = world;
    this.#repeat();
  }

  /** Returns the time before which a node has asked to delete the entries, or 0. */
  beforeMs(db: number): number {
    this.#poll();
    return this.#beforeMs.get(db) ?? 0;
  }

  close(): void {
    this.#timer?.cancel();
  }

  #repeat(): void {
    this.#poll();
    this.#timer = this.#world.clock.setTimer(POLL_MS, () => this.#repeat());
  }

  #poll(): void {
    for (const { db, beforeMs } of this.#guards.flatMap(({ cuts }) => [...cuts.values()]))
      this.#beforeMs.set(db, Math.max(beforeMs, this.#beforeMs.get(db) ?? 0));
    this.#guards = this.#world.members.flatMap(({ member }) => member?.node.feeds.spaceGuard ?? []);
  }
}
