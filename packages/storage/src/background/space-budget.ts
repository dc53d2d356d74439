/**
 * Disk space budgeting for compactions. A compaction writes its output before it frees its input, so each step is sized
 * to the free space, minus a reserve for the log and upcoming flushes. Tables get smaller as free space shrinks,
 * because a large table cannot be rewritten in little space.
 */
import { DiskError, fallbackOn } from '@torc/base/errors';
import type { Clock } from '@torc/base/ports/clock';
import type { Disk } from '@torc/base/ports/disk';

/** Maximum size of a table, as a fraction of the free space. */
const TABLE_SHARE = 1 / 8;

/**
 * Lower bounds on the target size of a new table, which limit the number of tables. `MIN_SHARE` is a fraction of the
 * configured table size. `MIN_SHARE_OF_ALL` is a fraction of the total size of all tables. Neither bound raises the
 * target above the configured table size.
 */
const MIN_SHARE = 1 / 16;
const MIN_SHARE_OF_ALL = 1 / 512;

/** Returns the free space, or 0 if it cannot be determined. */
export function freeDiskBytes(disk: Disk): number {
  return fallbackOn([DiskError], 0, () => Math.max(0, disk.freeBytes()));
}

/** Returns the target size for new tables. */
export function targetTableBytes(free: number, liveBytes: number, tableBytes: number): number {
  const least = Math.max(tableBytes * MIN_SHARE, liveBytes * MIN_SHARE_OF_ALL);
  return Math.ceil(Math.min(tableBytes, Math.max(free * TABLE_SHARE, least)));
}

/**
 * The minimum disk space that a flush uses. It creates a table and a log segment, and each occupies at least one file
 * system block.
 */
const FLUSH_OVERHEAD_BYTES = 2 * 4096;

/** Returns the minimum amount of garbage that justifies an extra flush or compaction: 4 MiB by default. */
export function minGarbageBytesToReclaim({ memtableBytes }: { readonly memtableBytes: number }): number {
  return Math.max(memtableBytes / 16, FLUSH_OVERHEAD_BYTES);
}

/**
 * A compaction step that runs out of space limits the size of the next step. That limit is lifted when free space has
 * grown by this factor.
 */
const FREE_SPACE_GROWTH = 1.1;

/**
 * The limit is also lifted after this time. If another program filled the disk briefly, the free space only returns to
 * its old level, and a merge of a tier cannot be made smaller.
 */
const STEP_LIMIT_MS = 30_000;

/**
 * Computes the disk space that a compaction step may use. After a step runs out of space, the next step may be at most
 * half as large as the failed one. This limit is lifted when a step succeeds, when the free space grows, or after
 * `STEP_LIMIT_MS`.
 */
export class CompactionSpaceBudget {
  readonly #clock: Clock;
  #failed: { readonly bytes: number; readonly free: number; readonly untilMs: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Returns the bytes of disk space that the next compaction step may use. `free` is the free disk space. `kept` is how
   * much of that space must stay free for flushes and the commit log.
   */
  availableBytes(free: number, kept: number): number {
    return Math.min(Math.max(0, free - kept), this.failedBytes(free) / 2);
  }

  /** Returns the size of the step that has run out of space, or infinity once the limit is lifted. */
  failedBytes(free: number): number {
    if (this.#failed !== undefined && free > this.#failed.free * FREE_SPACE_GROWTH) this.#failed = undefined;
    if (this.#failed !== undefined && this.#clock.monotonicMs() >= this.#failed.untilMs) this.#failed = undefined;
    return this.#failed?.bytes ?? Number.POSITIVE_INFINITY;
  }

  onOutOfSpace(bytes: number, free: number): void {
    this.#failed = { bytes, free, untilMs: this.#clock.monotonicMs() + STEP_LIMIT_MS };
  }

  onSuccess(): void {
    this.#failed = undefined;
  }
}
