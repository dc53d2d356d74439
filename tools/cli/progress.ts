/** Periodically prints the progress of a long task, and its estimated finish time, to standard error. */
import process from 'node:process';

const EVERY_MS = 10_000;

export class Progress {
  readonly #what: string;
  readonly #total: number;
  readonly #beganMs = performance.now();
  #saidMs: number = this.#beganMs;

  constructor(what: string, total: number) {
    this.#what = what;
    this.#total = total;
    process.stderr.write(`${what}: started; progress is printed every ${EVERY_MS / 1000} s\n`);
  }

  /** Reports that `done` of the total units are complete. `done` may be fractional. */
  at(done: number): void {
    const nowMs = performance.now();
    if (nowMs - this.#saidMs < EVERY_MS) return;
    this.#saidMs = nowMs;
    process.stderr.write(`${this.#what}: ${progressText(done / this.#total, nowMs - this.#beganMs, new Date())}\n`);
  }
}

/** Formats progress, such as `25 %, about 3 min to go, until 14:05`. */
export function progressText(share: number, elapsedMs: number, now: Date): string {
  const percent = `${Math.floor(share * 100)} %`;
  if (share <= 0) return percent;
  const leftMs = elapsedMs / share - elapsedMs;
  const end = new Date(now.getTime() + leftMs);
  const clock = [end.getHours(), end.getMinutes()].map((part) => String(part).padStart(2, '0')).join(':');
  const left = leftMs < 60_000 ? 'less than a minute' : `about ${Math.round(leftMs / 60_000)} min`;
  return `${percent}, ${left} to go, until ${clock}`;
}
