/**
 * Shares reads at level `one` among the replicas of their key, so that a hot key is read from all of them.
 *
 * For a second after this client has written to a slot, its reads there stay with the node that took the write. The
 * level does not promise that a client reads its own write, but a program that does so at once expects it.
 */
import { positionOf, SLOT_COUNT, slotOf } from '@torc/base/position';

const STAY_MS = 1000;

export class ReadTurns {
  /** By slot. */
  readonly #stayUntilMs = new Float64Array(SLOT_COUNT);
  readonly #fraction: () => number;

  constructor(fraction: () => number) {
    this.#fraction = fraction;
  }

  wrote(key: Uint8Array, nowMs: number): void {
    this.#stayUntilMs[slotOf(positionOf(key, 0, key.length))] = nowMs + STAY_MS;
  }

  /** The replica to ask first; undefined: the leader. It is drawn, since a counter could keep step with the keys. */
  pick(key: Uint8Array, replicas: readonly string[], nowMs: number): string | undefined {
    if (nowMs < (this.#stayUntilMs[slotOf(positionOf(key, 0, key.length))] as number)) return undefined;
    return replicas[Math.floor(this.#fraction() * replicas.length)];
  }
}
