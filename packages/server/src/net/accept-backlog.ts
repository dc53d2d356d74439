/**
 * Keeps the kernel's queue of new connections short. Node.js accepts one connection each time that it polls for events.
 * With long turns the others would wait in that queue, where their clients can send commands and give up unnoticed.
 */
import type { Clock } from '@torc/base/ports/clock';

/** Accepting this many takes about as long as a turn's budget for commands. */
const ACCEPTS_PER_TURN = 32;

export class AcceptBacklog {
  readonly #clock: Clock;
  #acceptedInTurn = 0;
  #isTurnEndSet = false;
  /** The time since which every turn has left connections in the queue. */
  #sinceMs: number | undefined = undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** An upper bound on the time for which a connection has been queued, not counting the last turn. */
  get maxWaitMs(): number {
    return this.#sinceMs === undefined ? 0 : this.#clock.monotonicMs() - this.#sinceMs;
  }

  onAccepted(): void {
    this.#acceptedInTurn += 1;
    if (this.#acceptedInTurn < ACCEPTS_PER_TURN) this.#clock.prolongTurn?.();
    this.#awaitTurnEnd();
  }

  #awaitTurnEnd(): void {
    if (this.#isTurnEndSet) return;
    this.#isTurnEndSet = true;
    this.#clock.onTurnEnd(() => {
      const isDrained = this.#acceptedInTurn < ACCEPTS_PER_TURN;
      this.#isTurnEndSet = false;
      this.#acceptedInTurn = 0;
      this.#sinceMs = isDrained ? undefined : (this.#sinceMs ?? this.#clock.monotonicMs());
      if (!isDrained) this.#awaitTurnEnd();
    });
  }
}
