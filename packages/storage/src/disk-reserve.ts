/**
 * Keeps disk space in reserve, in a file of zeros. When the disk fills up, the space is released, so that there is
 * still room to log key deletions. Once there is enough free space to recreate the file, normal writes resume without a
 * restart.
 *
 * The file has a *last part* beyond the configured size, which stays. Deletes can use up the rest, and the node must
 * still be able to start.
 *
 * With the option `reserveStepBytes`, a small directory has a small reserve, because deleting, flushing and compacting
 * little data takes little space. The engine grows the file before it admits a write, so the data cannot outrun it.
 */
import { DiskError, fallbackOn } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import { closeAfter } from './file-access.ts';
import type { EngineOptions } from './options.ts';

const RESERVE_NAME = 'reserve';
const PIECE_BYTES = 256 * 1024;

/**
 * The size of a growing reserve as a multiple of the data. Deleting every key logs a tombstone for each, flushes them,
 * and rewrites the tables. The rest is a margin for records that take less space in a table than in the log.
 */
const RESERVE_PER_DATA_BYTE = 8;

/** The last part is `share` of the reserve, in whole steps and up to `maxBytes`. `keptShare` of it is never lent. */
const LAST_PART = {
  share: 1 / 2,
  growingShare: 1 / 16,
  stepBytes: 16 * 1024,
  maxBytes: 4 * 1024 * 1024,
  keptShare: 1 / 8,
};

type ReserveSizes = Pick<EngineOptions, 'reserveBytes' | 'reserveStepBytes'>;

export class DiskReserve {
  readonly #disk: Disk;
  readonly #maxBytes: number;
  readonly #stepBytes: number;
  readonly #dataBytes: () => number;
  /** The size of the finished file without its last part. 0 while it is released. */
  #heldBytes = 0;
  /** Set by `release`. It tells a `refill` call that is still writing the file to stop. */
  #isReleased = false;
  /** It does not follow the data on a full disk, where it would take the space that deletes need. */
  #lastPartBytes = 0;
  /** The size to which the last part is cut while it is shared. */
  #sharedBytes: number | undefined;
  /** Whether the file exists, and is below its maximum size. */
  mayGrow = false;
  /** The engine's latest error for lack of space. Undefined once the file has been restored. */
  lastError: DiskError | undefined;

  /**
   * `dataBytes` returns the size of the tables and memtables. It must be at least the uncompressed size of the keys,
   * because the log does not compress tombstones. The defaults suit a start, which releases the last part too.
   */
  constructor(disk: Disk, sizes: ReserveSizes = { reserveBytes: 0 }, dataBytes: () => number = () => 0) {
    this.#disk = disk;
    this.#maxBytes = sizes.reserveBytes;
    this.#stepBytes = sizes.reserveStepBytes ?? sizes.reserveBytes;
    this.#dataBytes = dataBytes;
  }

  /** The size that the reserve should have for the current data. */
  get wantedBytes(): number {
    if (this.#stepBytes >= this.#maxBytes) return this.#maxBytes;
    const steps = Math.floor((this.#dataBytes() * RESERVE_PER_DATA_BYTE) / this.#stepBytes) + 1;
    return Math.min(steps * this.#stepBytes, this.#maxBytes);
  }

  /**
   * Whether the disk's free space is at least `times` times the size of the reserve file. It asks the file system
   * instead of trying a write, because a trial write would take space away from other writers.
   */
  fits(times: number): boolean {
    return fallbackOn([DiskError], false, () => this.#disk.freeBytes() >= this.wantedBytes * times);
  }

  /** Creates the reserve asynchronously unless it exists. If it does not fit, deletes all of it and returns `false`. */
  async refill(): Promise<boolean> {
    const { wantedBytes } = this;
    if (wantedBytes === 0) return true;
    try {
      this.#lastPartBytes = this.#lastPartBytesOf(wantedBytes);
      const fileBytes = wantedBytes + this.#lastPartBytes;
      this.#isReleased = false;
      if (this.#trimTo(fileBytes) < fileBytes) await this.#write(this.#open(), fileBytes);
      if (!this.#isReleased) {
        this.#hold(wantedBytes);
        this.lastError = undefined;
        return true;
      }
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.lastError = error;
    }
    this.#releaseTo(0);
    return false;
  }

  /**
   * Extends the file to the size that the data needs. Returns `false` if it does not fit. The new bytes are not synced:
   * the file system sets their space aside when they are written, and a start after a crash restores the size.
   */
  grow(): boolean {
    const { wantedBytes } = this;
    if (wantedBytes <= this.#heldBytes) return true;
    try {
      this.#extendTo(wantedBytes + this.#lastPartBytesOf(wantedBytes));
      this.#lastPartBytes = this.#lastPartBytesOf(wantedBytes);
      this.#hold(wantedBytes);
      return true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.lastError = error;
      // After any other failure, such as a lack of file descriptors, the next write tries again.
      return error.code !== 'full';
    }
  }

  /** Frees half of the file while `work` runs. If that half no longer fits afterwards, the next write finds out. */
  async lend<T>(work: () => Promise<T>): Promise<T> {
    if (this.#heldBytes === 0) return work();
    this.#heldBytes = Math.max(
      1,
      this.#trimTo(Math.ceil(this.wantedBytes / 2) + this.#lastPartBytes) - this.#lastPartBytes,
    );
    this.mayGrow = false;
    try {
      return await work();
    } finally {
      this.#hold(this.#heldBytes);
      if (this.mayGrow) this.grow();
    }
  }

  /** Frees all but the last part. Returns whether there was anything to free. */
  release(): boolean {
    return this.#releaseTo(this.#keptBytes);
  }

  /** Takes back what a start has spent of the last part, as far as there is space. */
  restoreLastPart(): void {
    if (this.#keptBytes > 0) fallbackOn([DiskError], undefined, () => this.#extendTo(this.#keptBytes));
  }

  /** Frees half of the last part too, for a caller that is about to free much more. */
  setLastPartShared(isShared: boolean): void {
    this.#sharedBytes = undefined;
    if (!isShared) return;
    try {
      const heldBytes = Math.min(this.#trimTo(Infinity), this.#lastPartBytes);
      this.#sharedBytes = Math.ceil(Math.max(heldBytes / 2, LAST_PART.keptShare * this.#lastPartBytes));
      this.release();
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
    }
  }

  /** A reserve that grows keeps a small directory small, and so does its last part. */
  #lastPartBytesOf(reserveBytes: number): number {
    const { share, growingShare, stepBytes, maxBytes } = LAST_PART;
    const bytes = (this.#stepBytes < this.#maxBytes ? growingShare : share) * reserveBytes;
    return Math.floor(Math.min(bytes, maxBytes) / stepBytes) * stepBytes;
  }

  get #keptBytes(): number {
    return this.#sharedBytes ?? this.#lastPartBytes;
  }

  #releaseTo(keptBytes: number): boolean {
    this.#isReleased = true;
    this.#hold(0);
    if (!this.#exists()) return false;
    if (keptBytes > 0) return this.#trimTo(Infinity) > this.#trimTo(keptBytes);
    this.#disk.remove(RESERVE_NAME);
    return true;
  }

  #open(): DiskFile {
    return this.#exists() ? this.#disk.open(RESERVE_NAME) : this.#disk.create(RESERVE_NAME);
  }

  #extendTo(sizeBytes: number): void {
    closeAfter(this.#open(), (file) => {
      const zeros = new Uint8Array(Math.min(PIECE_BYTES, this.#stepBytes));
      for (let at = file.sizeBytes(); at < sizeBytes;) {
        at += file.writeNow(zeros, 0, Math.min(zeros.length, sizeBytes - at), at);
      }
    });
  }

  #hold(sizeBytes: number): void {
    this.#heldBytes = sizeBytes;
    this.mayGrow = sizeBytes > 0 && sizeBytes < this.#maxBytes;
  }

  #exists(): boolean {
    return this.#disk.list('').includes(RESERVE_NAME);
  }

  /**
   * Cuts off what the file has beyond `sizeBytes`, and returns its size, or 0 if it does not exist. The file can be
   * smaller if a crash interrupted its creation.
   */
  #trimTo(sizeBytes: number): number {
    if (!this.#exists()) return 0;
    return closeAfter(this.#disk.open(RESERVE_NAME), (file) => {
      if (file.sizeBytes() > sizeBytes) file.truncate(sizeBytes);
      return file.sizeBytes();
    });
  }

  async #write(file: DiskFile, sizeBytes: number): Promise<void> {
    try {
      const zeros = new Uint8Array(Math.min(PIECE_BYTES, sizeBytes));
      for (let at = file.sizeBytes(); at < sizeBytes && !this.#isReleased;) {
        at += await file.writeLater(zeros, 0, Math.min(zeros.length, sizeBytes - at), at);
      }
      await file.syncLater();
    } finally {
      file.close();
    }
  }
}
