/** Adds up the heads of a feed's logs. */
import { SLOT_GROUP_COUNT } from '@torc/base/position';
import type { FeedTotals } from '@torc/wire/peer/feed-messages';
import type { LogHead } from './feed-records.ts';

export type { FeedTotals };

export const NO_FEED_TOTALS: FeedTotals = { runningLogs: 0, ids: 0, keepSeconds: 0, sizeBytes: 0, oldestMs: 0 };

/** The field names are public. */
export interface FeedStatus {
  /** `partial` means that a start or a stop has not reached every partition. */
  readonly state: 'on' | 'off' | 'partial';
  readonly keepSeconds: number;
  readonly sizeBytes: number;
  /** The age of the oldest entry, if there is one. */
  readonly ageSeconds: number | null;
  /** How far the slowest reader of the last minute was behind: the age of the oldest entry in its page. */
  readonly lagSeconds: number;
}

export function feedStatusOf(
  { runningLogs, keepSeconds, sizeBytes, oldestMs }: FeedTotals,
  nowMs: number,
  lagSeconds: number,
): FeedStatus {
  const state = runningLogs === SLOT_GROUP_COUNT ? 'on' : runningLogs === 0 ? 'off' : 'partial';
  const ageSeconds = oldestMs === 0 ? null : Math.max(0, Math.floor((nowMs - oldestMs) / 1000));
  return { state, keepSeconds, sizeBytes, ageSeconds, lagSeconds };
}

export function addHead(
  totals: FeedTotals,
  { id, keepSeconds, trimmed, last, sizeBytes, oldestMs }: LogHead,
): FeedTotals {
  const runningLogs = keepSeconds === 0 ? 0 : 1;
  return addTotals(totals, { runningLogs, ids: id, keepSeconds, sizeBytes, oldestMs: trimmed < last ? oldestMs : 0 });
}

export function addTotals(a: FeedTotals, b: FeedTotals): FeedTotals {
  return {
    runningLogs: a.runningLogs + b.runningLogs,
    ids: (a.ids + b.ids) >>> 0,
    keepSeconds: leastNonZero(a.keepSeconds, b.keepSeconds),
    sizeBytes: a.sizeBytes + b.sizeBytes,
    oldestMs: leastNonZero(a.oldestMs, b.oldestMs),
  };
}

function leastNonZero(a: number, b: number): number {
  return a === 0 || b === 0 ? a + b : Math.min(a, b);
}
