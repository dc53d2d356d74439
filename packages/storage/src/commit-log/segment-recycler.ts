/**
 * Reuses the files of fully flushed log segments for new segments. Reuse keeps log syncs fast: deleting a 32 MiB file
 * and allocating a new one would go through the file system's journal, and every log sync waits for that journal. On a
 * file system mounted with the discard option, a delete stalls the journal for 20 ms.
 *
 * A file waiting for reuse keeps its old segment number, so startup deletes it like any other obsolete segment. Stale
 * frames in a reused file cannot be mistaken for new ones, because each use of a file has its own checksum seed
 * (`frame.ts`). A file that a checkpoint or salvage mode may have hard-linked is never reused. Hard links made by other
 * programs are detected just before reuse (`log-file.ts`).
 */
import type { Disk } from '@torc/base/ports/disk';
import type { EngineOptions } from '../options.ts';
import { removeIfPossible } from '../remove-files.ts';
import { logSegmentFileName, logSegmentNumbers } from './names.ts';

export class SegmentRecycler {
  readonly #disk: Disk;
  readonly #maxFiles: number;
  readonly #kept: number[] = [];
  /**
   * Log segment files numbered below this are never reused for new segments. A checkpoint or a salvage may have
   * hard-linked them, and reuse would overwrite the linked copy.
   */
  #firstRecyclable = Number.POSITIVE_INFINITY;
  #lastSeen = 0;
  #isFull = false;

  constructor(disk: Disk, { aheadBytes, reserveBytes, logBytes, segmentBytes }: EngineOptions) {
    this.#disk = disk;
    // Keep at most as many log segment files for reuse as one flush frees. Keep none if preallocation is disabled. Also
    // keep none if the engine has no reserve of disk space. Startup needs some free space before it gets to delete the
    // kept files, and on a full disk only the reserve could provide that space.
    this.#maxFiles = aheadBytes === 0 || reserveBytes === 0 ? 0 : Math.ceil(logBytes / segmentBytes);
  }

  /**
   * Prevents the files of log segments numbered below `segment` from being reused. They may have been hard-linked, and
   * reuse would overwrite the linked copy.
   */
  excludeBelow(segment: number): void {
    this.#firstRecyclable = segment;
  }

  /**
   * Takes the obsolete files in `names`, and keeps some log segment files among them for reuse as new segments. Returns
   * the other names, whose files the caller must delete.
   */
  keep(names: readonly string[]): string[] {
    for (const number of logSegmentNumbers(names)) {
      // Decide only once whether to keep a segment for reuse. A segment that an earlier call did not keep may already
      // be queued for deletion.
      if (number <= this.#lastSeen) continue;
      this.#lastSeen = number;
      if (!this.#isFull && number >= this.#firstRecyclable && this.#kept.length < this.#maxFiles)
        this.#kept.push(number);
    }
    const kept = new Set(this.#kept.map(logSegmentFileName));
    return names.filter((name) => !kept.has(name));
  }

  /**
   * Removes an obsolete log segment file from the pool and returns its name, so that the caller can reuse the file for
   * a new segment. Returns `undefined` if the pool is empty.
   */
  take(): string | undefined {
    const number = this.#kept.shift();
    return number === undefined ? undefined : logSegmentFileName(number);
  }

  /**
   * Sets whether the disk is full. While it is, no log segment files are kept for reuse. Returns the names of the files
   * that are no longer kept, which the caller must delete.
   */
  setFull(isFull: boolean): string[] {
    this.#isFull = isFull;
    return isFull ? this.release() : [];
  }

  /** Empties the pool of log segment files kept for reuse. Returns their names, and the caller must delete them. */
  release(): string[] {
    return this.#kept.splice(0).map(logSegmentFileName);
  }

  /** Deletes all pooled files. */
  close(): void {
    removeIfPossible(this.#disk, this.setFull(true));
  }
}
