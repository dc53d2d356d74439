/**
 * Chooses the speed of a flush. At full speed, a flush occupies a core for most of a second, on all replicas at once.
 * While writes arrive slowly, there is time to spread that work out, so that it does not delay clients.
 */

/** A flush is this many times as fast as the writes, so it ends when the next memtable is a quarter full. */
const WRITE_RATE_MULTIPLE = 4;

/** Bounds the duration of a flush, because it holds memory and log segments, and slows the syncs of the log. */
const MAX_SECONDS = 10;

export interface FlushDemand {
  /** Size of the memtable being flushed. */
  readonly bytes: number;
  /** The rate at which memtables are being filled. */
  readonly writeBytesPerSecond: number;
  /** The measured speed of a flush without a limit. */
  readonly fullBytesPerSecond: number;
  /** Whether an operation waits for the flush, or memory or disk space is short. */
  readonly isUrgent: boolean;
}

/** The limit is never lower, so the flush of a small memtable is not stretched. */
const MIN_BYTES_PER_SECOND = 4 * 1024 * 1024;

/** Returns the rate limit in bytes per second, or 0 for no limit. */
export function flushRateLimit({ bytes, writeBytesPerSecond, fullBytesPerSecond, isUrgent }: FlushDemand): number {
  const rate = Math.max(WRITE_RATE_MULTIPLE * writeBytesPerSecond, bytes / MAX_SECONDS, MIN_BYTES_PER_SECOND);
  return isUrgent || rate > fullBytesPerSecond / 2 ? 0 : Math.ceil(rate);
}
