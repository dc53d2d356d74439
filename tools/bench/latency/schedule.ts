/**
 * The schedule of an open-loop load, and the latencies of its requests. It has no clock and does no I/O.
 *
 * Request `n` is scheduled for `n / rate` seconds after the start, whatever happened to earlier requests. Its latency
 * counts from the time at which it was due, so it includes any wait for a free connection.
 *
 * Node's timers have a resolution of 1 ms, which would add half a millisecond to every contender's latencies and bring
 * their ratios closer to 1. A request is therefore due at the first tick after its scheduled time, but at most
 * `TICK_MS` after it. Any further delay of the tick counts as latency, and is also reported as lateness.
 */
import { percentile } from '../statistics.ts';

export const TICK_MS = 1;

/** In ms. */
export type Percentiles = Readonly<Record<'p50' | 'p99' | 'p999' | 'max', number>>;

export interface Latencies {
  readonly requests: number;
  readonly set: Percentiles;
  readonly get: Percentiles;
  /** The generator's own delay in noticing that a request was due. */
  readonly lateness: Percentiles;
  /** Requests without a reply. Their latency counts until the end of the measurement. */
  readonly unanswered: number;
}

export class Schedule {
  readonly isSet: (request: number) => boolean;
  readonly #intervalMs: number;
  readonly #beganMs: number;
  readonly #dueMs: Float64Array;
  readonly #lateMs: Float64Array;
  /** The time of each reply, or NaN for a due request without one. */
  readonly #answeredMs: Float64Array;
  #total: number;
  #due = 0;
  #taken = 0;
  #answered = 0;

  constructor(rate: number, seconds: number, beganMs: number, choosesSet: (request: number) => boolean = isSet) {
    this.isSet = choosesSet;
    this.#intervalMs = 1000 / rate;
    this.#beganMs = beganMs;
    this.#total = Math.ceil(rate * seconds);
    this.#dueMs = new Float64Array(this.#total);
    this.#lateMs = new Float64Array(this.#total);
    this.#answeredMs = new Float64Array(this.#total);
  }

  /** Whether a request is due and has not been taken. */
  get hasWaiting(): boolean {
    return this.#taken < this.#due;
  }

  get isComplete(): boolean {
    return this.#answered === this.#total;
  }

  /** The scheduled time at which the load ends. */
  get endMs(): number {
    return this.#beganMs + this.#total * this.#intervalMs;
  }

  tick(nowMs: number): void {
    for (; this.#due < this.#total; this.#due += 1) {
      const scheduledMs = this.#beganMs + this.#due * this.#intervalMs;
      if (scheduledMs > nowMs) return;
      const dueMs = Math.min(nowMs, scheduledMs + TICK_MS);
      this.#dueMs[this.#due] = dueMs;
      this.#lateMs[this.#due] = nowMs - dueMs;
      this.#answeredMs[this.#due] = NaN;
    }
  }

  /** Returns the number of the oldest waiting request. Requires `hasWaiting`. */
  take(): number {
    return this.#taken++;
  }

  answer(request: number, nowMs: number): void {
    this.#answeredMs[request] = nowMs;
    this.#answered += 1;
  }

  /** Cancels the requests that are not yet due. */
  endEarly(): void {
    this.#total = this.#due;
  }

  latencies(nowMs: number): Latencies {
    const [set, get]: [number[], number[]] = [[], []];
    for (let request = 0; request < this.#due; request += 1) {
      const answeredMs = this.#answeredMs[request] as number;
      const tookMs = (Number.isNaN(answeredMs) ? nowMs : answeredMs) - (this.#dueMs[request] as number);
      (this.isSet(request) ? set : get).push(tookMs);
    }
    return {
      requests: this.#due,
      set: percentilesOf(set),
      get: percentilesOf(get),
      lateness: percentilesOf([...this.#lateMs.subarray(0, this.#due)]),
      unanswered: this.#due - this.#answered,
    };
  }
}

/**
 * Chooses half of the requests as SETs, by a hash. Strict alternation would pair each GET with a SET in the same tick,
 * and tie each connection to one command.
 */
export function isSet(request: number): boolean {
  const mixed = Math.imul(request, 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) < 0;
}

function percentilesOf(values: readonly number[]): Percentiles {
  const at = (fraction: number): number => (values.length === 0 ? 0 : percentile(values, fraction));
  return { p50: at(0.5), p99: at(0.99), p999: at(0.999), max: at(1) };
}
