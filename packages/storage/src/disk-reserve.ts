/**
 * Keeps disk space in reserve, in a file of zeros. When the disk fills up, the file is deleted, so that there is still
 * room to log key deletions. Once there is enough free space to recreate the file, normal writes resume without a
 * restart.
 *
 * With the option `reserveStepBytes`, a small directory has a small reserve, because deleting, flushing and compacting
 * little data takes little space. The engine grows the file before it admits a write, so the data cannot outrun it.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import type { EngineOptions } from './options.ts';

const RESERVE_NAME = 'reserve';
const PIECE_BYTES = 256 * 1024;

/**
 * The size of a growing reserve as a multiple of the data. Deleting every key logs a tombstone for each, flushes them,
 * and rewrites the tables. The rest is a margin for records that take less space in a table than in the log.
 */
const RESERVE_PER_DATA_BYTE = 8;

type ReserveSizes = Pick<EngineOptions, 'reserveBytes' | 'reserveStepBytes'>;

export class DiskReserve {
  readonly #disk: Disk;
  readonly #maxBytes: number;
  readonly #stepBytes: number;
  readonly #dataBytes: () => number;
  /** The size of the finished file. 0 while there is none. */
  #heldBytes = 0;
  /** Set when `release` deletes the reserve file. It tells a `refill` call that is still writing the file to stop. */
  #isReleased = false;
  /** Whether the file exists, and is below its maximum size. */
  mayGrow = false;
  /** The engine's latest error for lack of space. Undefined once the file has been restored. */
  lastError: DiskError | undefined;

  /**
   * `dataBytes` returns the size of the tables and memtables. It must be at least the uncompressed size of the keys,
   * because the log does not compress tombstones. The defaults suit a caller that only releases.
   */
  constructor(disk: Disk, sizes: ReserveSizes = { reserveBytes: 0 }, dataBytes: () => number = () => 0) {
    this.#disk = disk;
    this.#maxBytes = sizes.reserveBytes;
    this.#stepBytes = sizes.reserveStepBytes ?? sizes.reserveBytes;
    this.#dataBytes = dataBytes;
  }

  /** The size that the file should have for the current data. */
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
    try {
      return this.#disk.freeBytes() >= this.wantedBytes * times;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return false;
    }
  }

  /** Creates the reserve asynchronously unless it exists. Returns `false` if it does not fit. */
  async refill(): Promise<boolean> {
    const { wantedBytes } = this;
    if (wantedBytes === 0) return true;
    try {
      if (this.#trimTo(wantedBytes) < wantedBytes) {
        this.release();
        this.#isReleased = false;
        await this.#write(this.#disk.create(RESERVE_NAME), wantedBytes);
        if (this.#isReleased) return false;
      }
      this.#hold(wantedBytes);
      this.lastError = undefined;
      return true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.lastError = error;
      this.release();
      return false;
    }
  }

  /**
   * Extends the file to the size that the data needs. Returns `false` if it does not fit. The new bytes are not synced:
   * the file system sets their space aside when they are written, and a start after a crash restores the size.
   */
  grow(): boolean {
    const { wantedBytes } = this;
    if (wantedBytes <= this.#heldBytes) return true;
    let file: DiskFile | undefined;
    try {
      file = this.#exists() ? this.#disk.open(RESERVE_NAME) : this.#disk.create(RESERVE_NAME);
      const zeros = new Uint8Array(Math.min(PIECE_BYTES, this.#stepBytes));
      for (let at = file.sizeBytes(); at < wantedBytes; ) {
        at += file.writeNow(zeros, 0, Math.min(zeros.length, wantedBytes - at), at);
      }
      this.#hold(wantedBytes);
      return true;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.lastError = error;
      // After any other failure, such as a lack of file descriptors, the next write tries again.
      return error.code !== 'full';
    } finally {
      file?.close();
    }
  }

  /** Frees half of the file while `work` runs. If that half no longer fits afterwards, the next write finds out. */
  async lend<T>(work: () => Promise<T>): Promise<T> {
    if (this.#heldBytes === 0) return work();
    this.#heldBytes = this.#trimTo(Math.ceil(this.wantedBytes / 2));
    this.mayGrow = false;
    try {
      return await work();
    } finally {
      this.#hold(this.#heldBytes);
      if (this.mayGrow) this.grow();
    }
  }

  /** Deletes the reserve. Returns whether it existed. */
  release(): boolean {
    this.#isReleased = true;
    this.#hold(0);
    if (!this.#exists()) return false;
    this.#disk.remove(RESERVE_NAME);
    return true;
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
    const file = this.#disk.open(RESERVE_NAME);
    try {
      if (file.sizeBytes() > sizeBytes) file.truncate(sizeBytes);
      return file.sizeBytes();
    } finally {
      file.close();
    }
  }

  async #write(file: DiskFile, sizeBytes: number): Promise<void> {
    try {
      const zeros = new Uint8Array(Math.min(PIECE_BYTES, sizeBytes));
      for (let at = 0; at < sizeBytes && !this.#isReleased; ) {
        at += await file.writeLater(zeros, 0, Math.min(zeros.length, sizeBytes - at), at);
      }
      await file.syncLater();
    } finally {
      file.close();
    }
  }
}
