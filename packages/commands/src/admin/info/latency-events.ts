/** The latency monitor: keeps the recent spikes of each kind of event, with only the highest one in each second. */
import { type Stall, StallLog } from './stall-log.ts';

export interface LatencySample {
  readonly wallSeconds: number;
  readonly latencyMs: number;
}

export interface LatencySeries {
  readonly samples: LatencySample[];
  worstMs: number;
}

/** Spikes kept per event, as in Redis. */
const MAX_SAMPLES = 160;

export class LatencyEvents {
  /** The latency from which an event is recorded as a spike. 0 disables the latency monitor. */
  thresholdMs = 0;
  /** Stalls of the event loop, which are recorded even if the latency monitor is disabled. */
  readonly stalls: StallLog = new StallLog();
  readonly #series = new Map<string, LatencySeries>();

  get series(): ReadonlyMap<string, LatencySeries> {
    return this.#series;
  }

  /**
   * Records a latency spike. `event` must come from a small fixed set of names, because a history is kept for each
   * name.
   */
  add(event: string, latencyMs: number, wallMs: number): void {
    const wallSeconds = Math.floor(wallMs / 1000);
    const series = this.#series.getOrInsert(event, { samples: [], worstMs: 0 });
    series.worstMs = Math.max(series.worstMs, latencyMs);
    const last = series.samples.at(-1);
    if (last?.wallSeconds === wallSeconds) {
      if (latencyMs > last.latencyMs) series.samples[series.samples.length - 1] = { wallSeconds, latencyMs };
      return;
    }
    series.samples.push({ wallSeconds, latencyMs });
    if (series.samples.length > MAX_SAMPLES) series.samples.shift();
  }

  /** Records a stall. If it reaches the threshold, it is also a spike of the event `stall-<main cause>`. */
  addStall(stall: Stall): void {
    const { durationMs, parts, wallMs } = stall;
    this.stalls.add(stall);
    if (this.thresholdMs === 0 || durationMs < this.thresholdMs) return;
    this.add(`stall-${parts[0]?.[0]}`, Math.round(durationMs), wallMs);
  }

  /** Clears the given events, or all events and stalls if the list is empty. Returns the number of events cleared. */
  reset(events: readonly string[]): number {
    if (events.length === 0) this.stalls.reset();
    const names = events.length === 0 ? [...this.#series.keys()] : events;
    let forgotten = 0;
    for (const name of names) if (this.#series.delete(name)) forgotten += 1;
    return forgotten;
  }
}
