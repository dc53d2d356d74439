/**
 * How much the servers of a node do in one turn of the event loop. A turn takes what has arrived for all connections,
 * and that may be any amount: so a server asks before each command, and what is left when the turn has had its time
 * waits for the next.
 *
 * All servers of a node share one of these, because they share the turn. A single command is not cut: it runs to its
 * end. A turn that is over stays so until its end, when syncs begin and replies leave; then the next begins with the
 * first command. The rest of long pipelines goes on at a turn's end, and has a share of its own: commands that
 * arrive behind it do not wait for that.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Probe } from '@torc/base/ports/probe';

/** Several of these pass before a stall of 20 ms: there are syncs, reads and the runtime's own collections beside them. */
export const TURN_WORK_MS = 4;

/** Looking at the clock costs a small part of a small command, so it is done once in so many of them … */
const LOOK_EVERY = 8;

/** … or bytes of them. */
const LOOK_BYTES = 4096;

export class TurnWork {
  readonly #clock: Clock;
  readonly #probe: Probe;
  readonly #onServed: ((sinceMs: number) => void) | undefined;
  readonly #turnEnded = (): void => {
    if (this.#began) this.#onServed?.(this.#beganMs);
    this.#began = false;
    this.#over = false;
  };
  #began = false;
  #over = false;
  #beganMs = 0;
  #steps = 0;
  #bytes = 0;

  /** `onServed` is told at the end of a turn when its first command began. */
  constructor(clock: Clock, probe: Probe, onServed?: (sinceMs: number) => void) {
    this.#onServed = onServed;
    this.#clock = clock;
    this.#probe = probe;
  }

  /** Whether the turn has had its time, as far as was looked. */
  get isOver(): boolean {
    return this.#over;
  }

  /** Asked before a command; `lastBytes` is what the one before it was about. `false`: it is for the next turn. */
  mayGoOn(lastBytes: number): boolean {
    if (this.#over) return false;
    if (!this.#began) {
      this.#begin();
      return true;
    }
    this.#steps += 1;
    this.#bytes += lastBytes;
    if (this.#steps >= LOOK_EVERY || this.#bytes >= LOOK_BYTES) this.#look();
    if (this.#over || this.#probe.cruel('turn-is-over')) this.#end();
    return !this.#over;
  }

  /** Those that had to go on have had their share: others have as much. */
  beginShare(): void {
    this.#began = false;
    this.#over = false;
  }

  #look(): void {
    this.#steps = 0;
    this.#bytes = 0;
    this.#over = this.#clock.monotonicMs() - this.#beganMs >= TURN_WORK_MS;
  }

  #end(): void {
    this.#over = true;
    this.#probe.reached('turn-had-its-time');
  }

  /** The first command of a turn always runs. */
  #begin(): void {
    this.#began = true;
    this.#beganMs = this.#clock.monotonicMs();
    this.#steps = 0;
    this.#bytes = 0;
    this.#clock.onTurnEnd(this.#turnEnded);
  }
}
