/**
 * How long each member has been up or down, as one node has seen it.
 *
 * 1. Time counts only while this node sees a majority up. A node that was cut off holds nobody to be away afterwards.
 * 2. Any change begins the count anew, so a member that comes and goes is neither away nor steady.
 */

/** A member that is back gets replicas after so long, or after the wait for a spare if that is shorter. */
const STEADY_MS = 30_000;

/** One look counts for no more: this node may have stood still, and seen nothing. */
const MAX_STEP_MS = 2000;

export interface Presence {
  readonly down: ReadonlySet<number>;
  /** Down for the whole wait: spares take their replicas. */
  readonly away: ReadonlySet<number>;
  /** Up for long enough to be given replicas. */
  readonly steady: ReadonlySet<number>;
}

export class PresenceWatch {
  readonly #spareAfterMs: number;
  readonly #seen = new Map<number, { readonly isDown: boolean; forMs: number }>();
  #lookedMs: number | undefined;

  /** An infinite wait makes no member away. */
  constructor(spareAfterMs: number) {
    this.#spareAfterMs = spareAfterMs;
  }

  look(members: readonly number[], isDown: (actor: number) => boolean, nowMs: number): Presence {
    const down = new Set(members.filter(isDown));
    const stepMs = Math.min(nowMs - (this.#lookedMs ?? nowMs), MAX_STEP_MS);
    this.#lookedMs = nowMs;
    if (2 * down.size >= members.length) this.#seen.clear();
    const [away, steady] = [new Set<number>(), new Set<number>()];
    for (const actor of members) {
      const seen = this.#seen.get(actor);
      if (seen?.isDown !== down.has(actor)) {
        this.#seen.set(actor, { isDown: down.has(actor), forMs: 0 });
        continue;
      }
      seen.forMs += stepMs;
      if (seen.isDown && seen.forMs >= this.#spareAfterMs) away.add(actor);
      if (!seen.isDown && seen.forMs >= Math.min(this.#spareAfterMs, STEADY_MS)) steady.add(actor);
    }
    return { down, away, steady };
  }
}
