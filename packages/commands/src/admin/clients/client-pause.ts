/** CLIENT PAUSE: suspends all commands, or only writes, until a timeout or CLIENT UNPAUSE. */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Command } from '../../command.ts';

export class ClientPause {
  isOn = false;
  #writesOnly = true;
  #endsMs = 0;
  #timer: Timer | undefined;
  #ended: Promise<undefined> = Promise.resolve(undefined);
  #end: () => void = () => {};
  readonly #clock: Clock;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a promise for the end of the pause, or `undefined` if the command may run now. */
  waitFor(command: Command): Promise<undefined> | undefined {
    if (!this.isOn) return undefined;
    if (this.#writesOnly && !command.writes && command.runsQueue !== true && command.publishes !== true)
      return undefined;
    return this.#ended;
  }

  /**
   * Pauses client commands. If a pause is already active, the later end time applies, and pausing all commands takes
   * precedence over pausing only writes.
   */
  pause(forMs: number, writesOnly: boolean): void {
    const endsMs = this.#clock.monotonicMs() + forMs;
    if (!this.isOn) {
      this.isOn = true;
      this.#writesOnly = writesOnly;
      this.#endsMs = endsMs;
      this.#ended = new Promise((resolve) => (this.#end = () => resolve(undefined)));
    } else {
      this.#writesOnly &&= writesOnly;
      this.#endsMs = Math.max(this.#endsMs, endsMs);
    }
    this.#timer?.cancel();
    const leftMs = this.#endsMs - this.#clock.monotonicMs();
    if (leftMs <= 0) return this.unpause();
    this.#timer = this.#clock.setTimer(leftMs, () => this.unpause());
  }

  unpause(): void {
    this.#timer?.cancel();
    this.isOn = false;
    this.#end();
  }
}
