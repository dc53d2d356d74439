/**
 * The share of compactions in the room on the disk. They write before they free, so each step is chosen by what is free, stays off what
 * the log and the next flushes need, and the less there is, the smaller tables become: a large one cannot be replaced in little room.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk } from '@torc/base/ports/disk';

/** A table takes at most this share of what is free. */
const TABLE_SHARE = 1 / 8;

/** But it is no smaller than this share of what it may be, or of all tables: else there would be too many of them. */
const MIN_SHARE = 1 / 16;
const MIN_SHARE_OF_ALL = 1 / 512;

/** The free bytes; none where the disk cannot tell. */
export function freeBytes(disk: Disk): number {
  try {
    return Math.max(0, disk.freeBytes());
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    return 0;
  }
}

/** How large a table may become. */
export function tableBytesFor(free: number, liveBytes: number, tableBytes: number): number {
  const least = Math.max(tableBytes * MIN_SHARE, liveBytes * MIN_SHARE_OF_ALL);
  return Math.ceil(Math.min(tableBytes, Math.max(free * TABLE_SHARE, least)));
}

/** A flush makes two files, a table and a log segment, which take a block of the file system each. */
const FLUSH_OVERHEAD_BYTES = 2 * 4096;

/** Less garbage than this is not worth a flush or a sweep of its own: 4 MiB by default. */
export function minReclaimBytes({ memtableBytes }: { readonly memtableBytes: number }): number {
  return Math.max(memtableBytes / 16, FLUSH_OVERHEAD_BYTES);
}

/** So much more is more room. */
const MORE = 1.1;

/**
 * The room that steps may take. One that ran out of it in spite of what was reckoned is followed by smaller ones, until there is more room
 * than there was.
 */
export class StepRoom {
  #failed: { readonly bytes: number; readonly free: number } | undefined;

  /** `kept`: what others need. */
  of(free: number, kept: number): number {
    const room = Math.max(0, free - kept);
    if (this.#failed !== undefined && free > this.#failed.free * MORE) this.#failed = undefined;
    return this.#failed === undefined ? room : Math.min(room, this.#failed.bytes / 2);
  }

  ranOut(bytes: number, free: number): void {
    this.#failed = { bytes, free };
  }

  sufficed(): void {
    this.#failed = undefined;
  }
}
