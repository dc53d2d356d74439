/**
 * Tracks how contended and how large the `slower` uses of one database are, and converts these peaks to and from the
 * entries of the record (`multi-slot-usage-record.ts`). A database that has exceeded one of `MAX_PEAKS` in the last
 * `PEAK_DAYS` is not sharded automatically.
 */
import { MAX_SLOT_BYTES, MAX_TRANSACTION_KEYS } from '../limits.ts';
import { BusiestKey, MINUTE_MS } from './busiest-key.ts';
import { HOT_KEY_COMMANDS_PER_SECOND, MAX_KEY_UTILIZATION } from './hot-key-capacity.ts';
import type { KeyBytes } from './key-prefix.ts';
import { DAY_MS, dayOf, isDailyPeak, type MultiSlotUsageEntry, PEAK_DAYS } from './usage-document.ts';

/** A use is far below a limit of commands across slots if it could grow by this factor. */
const SIZE_HEADROOM = 16;

/**
 * Once a command has exceeded one of `MAX_PEAKS` today, only one command in this many is measured. The number is prime,
 * so that a repeating sequence of commands is sampled evenly.
 */
const SAMPLING_INTERVAL = 31;

/** The field names are public. */
export interface UsagePeaks {
  /** The uses in the busiest minute of the wall clock. */
  readonly perMinute: number;
  /** The most keys of one use, and the most bytes that one has read or written. */
  readonly keys: number;
  readonly bytes: number;
  /** The most uses of one key in a minute. `prefix` is empty if unknown. Absent before release 0.5. */
  readonly busiestKey?: { readonly perMinute: number; readonly prefix: string };
}

const PEAK_NAMES = ['perMinute', 'keys', 'bytes'] as const;
export type PeakName = (typeof PEAK_NAMES)[number];

/** `perMinute` applies to the busiest key. Bytes are compared with the lowest of their limits. */
export const MAX_PEAKS: Readonly<Record<PeakName, number>> = {
  perMinute: Math.round(60 * HOT_KEY_COMMANDS_PER_SECOND.sharded * MAX_KEY_UTILIZATION),
  keys: MAX_TRANSACTION_KEYS / SIZE_HEADROOM,
  bytes: Math.floor(MAX_SLOT_BYTES / SIZE_HEADROOM),
};

type Peaks = Required<UsagePeaks>;

function exceededPeaks(peaks: Peaks): PeakName[] {
  const values = { ...peaks, perMinute: peaks.busiestKey.perMinute };
  return PEAK_NAMES.filter((name) => values[name] > MAX_PEAKS[name]);
}

/**
 * Returns the peaks among the entries of one database. Only recent ones count for `busiestKey` and `exceeded`. Those of
 * version 2 have no date, and count as long as the last use of that version is recent.
 */
export function savedPeaks(entries: readonly MultiSlotUsageEntry[], wallMs: number): Peaks & { exceeded: PeakName[] } {
  const undatedMs = entries.find(({ kind }) => kind === 'last-minute')?.atMs ?? 0;
  const recent = highestPeaks(
    entries.filter((entry) => dayOf(isDailyPeak(entry) ? entry.atMs : undatedMs) >= dayOf(wallMs) - PEAK_DAYS),
  );
  return { ...highestPeaks(entries), busiestKey: recent.busiestKey, exceeded: exceededPeaks(recent) };
}

/** Version 2 does not know the busiest key, so all its uses are assumed to have shared one. */
function highestPeaks(entries: readonly MultiSlotUsageEntry[]): Peaks {
  const valueOf = (entry: MultiSlotUsageEntry | undefined): number => entry?.figures?.[0] ?? 0;
  const highest = (...kinds: MultiSlotUsageEntry['kind'][]): MultiSlotUsageEntry | undefined =>
    entries.filter(({ kind }) => kinds.includes(kind)).sort((a, b) => valueOf(b) - valueOf(a))[0];
  const locks = highest('day-locks', 'most-uses');
  return {
    perMinute: valueOf(highest('day-uses', 'most-uses')),
    keys: valueOf(highest('day-keys', 'most-keys')),
    bytes: valueOf(highest('day-bytes', 'most-bytes')),
    busiestKey: { perMinute: valueOf(locks), prefix: locks?.example ?? '' },
  };
}

/**
 * `next.atMs` must be the wall-clock time. All peaks of one day since the last clearing get the same timestamp, so that
 * a merge keeps the highest.
 */
export function dailyPeakEntries(peaks: Peaks, next: MultiSlotUsageEntry, clearedMs: number): MultiSlotUsageEntry[] {
  const entry = { ...next, atMs: Math.max(dayOf(next.atMs) * DAY_MS, clearedMs + 1) };
  return [
    { ...entry, kind: 'day-uses', figures: [peaks.perMinute] },
    { ...entry, kind: 'day-keys', figures: [peaks.keys] },
    { ...entry, kind: 'day-bytes', figures: [peaks.bytes] },
    { ...entry, kind: 'day-locks', figures: [peaks.busiestKey.perMinute], example: peaks.busiestKey.prefix },
  ];
}

interface UnsavedPeaks {
  uses: number;
  keys: number;
  bytes: number;
  busiest: BusiestKey;
}

export class UsagePeakTally {
  /** False once a maximum is exceeded. The day's further uses cannot change the decision, so they need no sizes. */
  isWithinMaximum = true;
  #minute = 0;
  #useCount = 0;
  #busiest = new BusiestKey();
  /** The peaks since the last `take`. */
  #unsaved: UnsavedPeaks | undefined;

  addUse(wallMs: number): void {
    const minute = Math.floor(wallMs / MINUTE_MS);
    if (minute !== this.#minute) {
      this.isWithinMaximum ||= dayOf(wallMs) !== dayOf(this.#minute * MINUTE_MS);
      this.#minute = minute;
      this.#useCount = 0;
      this.#busiest = new BusiestKey();
    }
    this.#useCount += 1;
    this.#peaks.uses = Math.max(this.#peaks.uses, this.#useCount);
  }

  /** The number of uses that the latest one stands for, or 0 if it need not be measured. */
  get sampleWeight(): number {
    if (this.isWithinMaximum) return 1;
    return this.#useCount % SAMPLING_INTERVAL === 0 ? SAMPLING_INTERVAL : 0;
  }

  /** Returns true if this key is the first to exceed a maximum today. */
  addKey(key: KeyBytes, id: number, weight: number): boolean {
    const busiest = this.#busiest;
    busiest.add(key, weight, id);
    if (busiest.weight > this.#peaks.busiest.weight) this.#peaks.busiest = busiest;
    return this.#isFirstExcess(busiest.weight > MAX_PEAKS.perMinute);
  }

  /** Returns true if this size is the first to exceed a maximum today. */
  addSize(keys: number, bytes: number): boolean {
    const peaks = this.#peaks;
    peaks.keys = Math.max(peaks.keys, keys);
    peaks.bytes = Math.max(peaks.bytes, bytes);
    return this.#isFirstExcess(keys > MAX_PEAKS.keys || bytes > MAX_PEAKS.bytes);
  }

  /** Returns the peaks since the last call, if there was a use. */
  take(): Peaks | undefined {
    if (this.#unsaved === undefined) return undefined;
    const { uses, keys, bytes, busiest } = this.#unsaved;
    this.#unsaved = undefined;
    return { perMinute: uses, keys, bytes, busiestKey: { perMinute: busiest.weight, prefix: busiest.prefix } };
  }

  get #peaks(): UnsavedPeaks {
    return (this.#unsaved ??= { uses: 0, keys: 0, bytes: 0, busiest: new BusiestKey() });
  }

  #isFirstExcess(isExceeded: boolean): boolean {
    if (!isExceeded || !this.isWithinMaximum) return false;
    this.isWithinMaximum = false;
    return true;
  }
}
