/** Computes the fields of INFO that need periodic samples: the current rates, and the peak use of `maxmemory`. */
import type { Evictor } from '@torc/node/eviction/evictor';

interface Activity {
  readonly commands: number;
  readonly inputBytes: number;
  readonly outputBytes: number;
}

export class InfoSampler {
  /** The activity per second between the last two samples. */
  rates: Activity = { commands: 0, inputBytes: 0, outputBytes: 0 };
  #totals: Activity = this.rates;
  #sampledMs: number;
  #peakLiveBytes = 0;

  constructor(nowMs: number) {
    this.#sampledMs = nowMs;
  }

  sample(nowMs: number, totals: Activity): void {
    const seconds = Math.max(1, nowMs - this.#sampledMs) / 1000;
    const rateOf = (name: keyof Activity): number => (totals[name] - this.#totals[name]) / seconds;
    this.rates = { commands: rateOf('commands'), inputBytes: rateOf('inputBytes'), outputBytes: rateOf('outputBytes') };
    this.#totals = totals;
    this.#sampledMs = nowMs;
  }

  /** Returns the live data that count against `maxmemory`, and their peak. Returns `undefined` without that limit. */
  sampleBudget(evictor: Evictor): { readonly usedBytes: number; readonly peakBytes: number } | undefined {
    if (evictor.settings.maxmemory.maxBytes === 0) return undefined;
    const usedBytes = evictor.status().budgets[0]?.liveBytes ?? 0;
    this.#peakLiveBytes = Math.max(this.#peakLiveBytes, usedBytes);
    return { usedBytes, peakBytes: this.#peakLiveBytes };
  }
}
