/**
 * Tracks how frequent and how large the `slower` uses of one database are, until the record
 * (`multi-slot-usage-record.ts`) saves that. A database beyond one of `MAX_PEAKS` is not sharded automatically.
 */
import { MAX_SLOT_BYTES, MAX_TRANSACTION_KEYS } from '../transactions/limits.ts';
import type { MultiSlotUsageEntry, MultiSlotUsageEntryKind } from './usage-document.ts';

/** The field names are public. */
export interface UsagePeaks {
  /** The uses in the busiest minute of the wall clock. */
  readonly perMinute: number;
  /** The most keys of one use, and the most bytes that one has read or written. */
  readonly keys: number;
  readonly bytes: number;
}

/** A use is far below a limit of commands across slots if it could grow by this factor. */
const HEADROOM = 16;

/**
 * Ten uses a second are well below what even one contended job queue sustains across slots. Bytes are compared with the
 * lowest of their limits. Published in `docs/using/databases.md`.
 */
export const MAX_PEAKS: UsagePeaks = {
  perMinute: 600,
  keys: MAX_TRANSACTION_KEYS / HEADROOM,
  bytes: Math.floor(MAX_SLOT_BYTES / HEADROOM),
};

const ENTRY_KINDS = { perMinute: 'most-uses', keys: 'most-keys', bytes: 'most-bytes' } as const;
const PEAKS = ['perMinute', 'keys', 'bytes'] as const;
const MINUTE_MS = 60_000;

/** Finds the saved entry of a kind for the database. */
type SavedEntries = (kind: MultiSlotUsageEntryKind) => MultiSlotUsageEntry | undefined;

export function savedPeaks(saved: SavedEntries): UsagePeaks {
  const valueOf = (peak: keyof UsagePeaks): number => saved(ENTRY_KINDS[peak])?.figures?.[0] ?? 0;
  return { perMinute: valueOf('perMinute'), keys: valueOf('keys'), bytes: valueOf('bytes') };
}

export function exceededPeaks(peaks: UsagePeaks): (keyof UsagePeaks)[] {
  return PEAKS.filter((peak) => peaks[peak] > MAX_PEAKS[peak]);
}

export class UsagePeakTally {
  /** False once a maximum is exceeded. Further uses cannot change the decision, so their size is not measured. */
  isWithinMaximum = true;
  #unsavedCount = 0;
  /** The number of `slower` uses that all members together have saved for the current minute. */
  #savedCount = 0;
  #keys = 0;
  #bytes = 0;

  /** Returns true if this use is the first to exceed the maximum. */
  addUse(): boolean {
    this.#unsavedCount += 1;
    return this.#isFirstExcess(this.#savedCount + this.#unsavedCount > MAX_PEAKS.perMinute);
  }

  /** Returns true if this size is the first to exceed the maximum. */
  addSize(keys: number, bytes: number): boolean {
    this.#keys = Math.max(this.#keys, keys);
    this.#bytes = Math.max(this.#bytes, bytes);
    return this.#isFirstExcess(keys > MAX_PEAKS.keys || bytes > MAX_PEAKS.bytes);
  }

  /** Returns the entries to save. The unsaved uses count for the minute of `wallMs`. `next` is a newly dated entry. */
  take(saved: SavedEntries, next: MultiSlotUsageEntry, wallMs: number): MultiSlotUsageEntry[] {
    const minute = Math.max(0, Math.floor(wallMs / MINUTE_MS));
    const [lastMinute, lastCount = 0] = saved('last-minute')?.figures ?? [];
    const perMinute = this.#unsavedCount + (lastMinute === minute ? lastCount : 0);
    const [before, now] = [savedPeaks(saved), { perMinute, keys: this.#keys, bytes: this.#bytes }];
    // All peaks since one clearing have the same time, so that a merge keeps the highest.
    const atMs = (saved('cleared')?.atMs ?? 0) + 1;
    const entries = PEAKS.filter((peak) => now[peak] > before[peak]).map(
      (peak): MultiSlotUsageEntry => ({ ...next, kind: ENTRY_KINDS[peak], atMs, figures: [now[peak]] }),
    );
    if (this.#unsavedCount > 0) entries.push({ ...next, kind: 'last-minute', figures: [minute, perMinute] });
    this.#unsavedCount = 0;
    this.#savedCount = perMinute;
    this.isWithinMaximum = exceededPeaks(before).length + exceededPeaks(now).length === 0;
    return entries;
  }

  #isFirstExcess(isExceeded: boolean): boolean {
    if (!isExceeded || !this.isWithinMaximum) return false;
    this.isWithinMaximum = false;
    return true;
  }
}
