/**
 * Keeps disk space in reserve, in a file of zeros. When the disk fills up, the file is deleted, so that there is still
 * room to log key deletions. Once there is enough free space to recreate the file, normal writes resume without a
 * restart.
 */
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';

const RESERVE_NAME = 'reserve';
const PIECE_BYTES = 256 * 1024;

export class DiskReserve {
  readonly #disk: Disk;
  readonly #sizeBytes: number;
  /** Set when `release` deletes the reserve file. It tells a `refill` call that is still writing the file to stop. */
  #isReleased = false;

  constructor(disk: Disk, sizeBytes: number) {
    this.#disk = disk;
    this.#sizeBytes = sizeBytes;
  }

  /**
   * Whether the disk's free space is at least `times` times the size of the reserve file. It asks the file system
   * instead of trying a write, because a trial write would take space away from other writers.
   */
  fits(times: number): boolean {
    try {
      return this.#disk.freeBytes() >= this.#sizeBytes * times;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      return false;
    }
  }

  /** Creates the reserve asynchronously unless it exists. Returns `false` if it does not fit. */
  async refill(): Promise<boolean> {
    if (this.#sizeBytes === 0) return true;
    try {
      if (this.#sizeNow() >= this.#sizeBytes) return true;
      this.release();
      this.#isReleased = false;
      await this.#write(this.#disk.create(RESERVE_NAME));
      return !this.#isReleased;
    } catch (error) {
      if (!(error instanceof DiskError)) throw error;
      this.release();
      return false;
    }
  }

  /** Deletes the reserve. Returns whether it existed. */
  release(): boolean {
    this.#isReleased = true;
    if (!this.#disk.list('').includes(RESERVE_NAME)) return false;
    this.#disk.remove(RESERVE_NAME);
    return true;
  }

  /**
   * Returns the current size of the reserve file, or 0 if it does not exist. The file can be smaller than configured if
   * a crash interrupted its creation.
   */
  #sizeNow(): number {
    if (!this.#disk.list('').includes(RESERVE_NAME)) return 0;
    const file = this.#disk.open(RESERVE_NAME);
    const sizeBytes = file.sizeBytes();
    file.close();
    return sizeBytes;
  }

  async #write(file: DiskFile): Promise<void> {
    try {
      const zeros = new Uint8Array(Math.min(PIECE_BYTES, this.#sizeBytes));
      for (let at = 0; at < this.#sizeBytes && !this.#isReleased; ) {
        at += await file.writeLater(zeros, 0, Math.min(zeros.length, this.#sizeBytes - at), at);
      }
      await file.syncLater();
    } finally {
      file.close();
    }
  }
}
