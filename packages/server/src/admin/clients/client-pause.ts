/** CLIENT PAUSE: commands of all clients, or those that may write, wait until a moment or until CLIENT UNPAUSE. */
import type { Command } from '@torc/commands/command';

/** The longest delay of one timer. */
const MAX_TIMER_MS = 0x7fff_ffff;

export class ClientPause {
  isOn = false;
  #writesOnly = true;
  #endsMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #ended: Promise<undefined> = Promise.resolve(undefined);
  #end: () => void = () => {};
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  /** The pause that a command has to wait for; `undefined` when it may run. */
  waitFor(command: Command): Promise<undefined> | undefined {
    if (!this.isOn) return undefined;
    if (this.#writesOnly && !command.writes && command.runsQueue !== true) return undefined;
    return this.#ended;
  }

  /** The later end and the stricter kind of two pauses hold. */
  pause(forMs: number, writesOnly: boolean): void {
    const endsMs = this.#nowMs() + forMs;
    if (!this.isOn) {
      this.isOn = true;
      this.#writesOnly = writesOnly;
      this.#endsMs = endsMs;
      this.#ended = new Promise((resolve) => (this.#end = () => resolve(undefined)));
    } else {
      this.#writesOnly &&= writesOnly;
      this.#endsMs = Math.max(this.#endsMs, endsMs);
    }
    this.#arm();
  }

  unpause(): void {
    clearTimeout(this.#timer);
    this.isOn = false;
    this.#end();
  }

  #arm(): void {
    clearTimeout(this.#timer);
    const leftMs = this.#endsMs - this.#nowMs();
    if (leftMs <= 0) return this.unpause();
    this.#timer = setTimeout(() => this.#arm(), Math.min(Math.ceil(leftMs), MAX_TIMER_MS)).unref();
  }
}
