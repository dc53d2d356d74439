/**
 * Handles a full disk: writes are rejected, reads and deletes continue, and the engine recovers automatically.
 *
 * The engine sets disk space aside in a reserve file. When the disk fills up, that space is released immediately, to
 * make space for in-flight writes, deletes and compactions. Writes resume when the free space is enough to recreate the
 * file and still leave a margin.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { TestInstrumentationProbe } from '@torc/base/ports/probe';
import { runInBackground } from '../background-errors.ts';
import type { DiskReserve } from '../disk-reserve.ts';

export const FULL_DISK_MESSAGE = 'the disk is full: nothing was written; reads and deletes still work';

/** Interval between checks for free space while the disk is full. */
const RETRY_MS = 1000;

/**
 * The reserve file sets disk space aside, and is deleted when the disk fills up. Writes resume when the free space is
 * this many times the size of that file. The factor must exceed 1, or the space freed by deleting the file would itself
 * be enough to resume writes.
 */
export const RESERVE_MARGIN = 2;

/** The engine's reactions to a full disk. */
export interface FullDiskHooks {
  /** Flushes and compacts. A delete frees space only when compaction merges it with the deleted value. */
  makeRoom(): void;
  /** Sets whether compaction should prioritize freeing space. */
  wantRoom(wanted: boolean): void;
  /** Called when writes are accepted again. */
  hasRoom(): void;
}

export class FullDiskHandler {
  readonly #clock: Clock;
  readonly #probe: TestInstrumentationProbe;
  readonly #reserve: DiskReserve;
  readonly #hooks: FullDiskHooks;
  #isFull = false;
  #timer: Timer | undefined;
  #closed = false;
  #refilled: Promise<unknown> = Promise.resolve();

  constructor(
    ports: { readonly clock: Clock; readonly probe: TestInstrumentationProbe },
    reserve: DiskReserve,
    hooks: FullDiskHooks,
  ) {
    this.#clock = ports.clock;
    this.#probe = ports.probe;
    this.#reserve = reserve;
    this.#hooks = hooks;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /**
   * Creates the reserve file (disk space set aside for emergencies) when the engine opens. If the file does not fit,
   * the disk is treated as full.
   */
  async begin(): Promise<void> {
    if (!(await this.#refill())) this.onOutOfSpace();
  }

  /** Lets the reserve keep up with the data. If it cannot, the disk is treated as full. */
  growReserve(): void {
    if (this.#reserve.mayGrow && !this.#closed && !this.#reserve.grow()) this.onOutOfSpace();
  }

  /** Called when an operation ran out of disk space. Returns whether space was freed by deleting the reserve file. */
  onOutOfSpace(): boolean {
    // Delete the reserve file even if the disk is already marked full, because the file may be in the middle of being
    // recreated.
    const hadReserve = this.#reserve.release();
    if (this.#isFull) return hadReserve;
    this.#isFull = true;
    this.#probe.reached('disk-full');
    this.#hooks.wantRoom(true);
    this.#retry();
    return hadReserve;
  }

  /** Stops the periodic checks for free space. If the reserve file is being recreated, waits for that to finish. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#timer?.cancel();
    await this.#refilled;
  }

  #refill(): Promise<boolean> {
    const refilled = this.#reserve.refill();
    this.#refilled = refilled;
    return refilled;
  }

  #retry(): void {
    this.#timer = this.#clock.setTimer(RETRY_MS, () => void runInBackground(this.#clock, this.#tryAgain()));
  }

  async #tryAgain(): Promise<void> {
    const hasRoom = this.#reserve.fits(RESERVE_MARGIN) && (await this.#refill());
    if (this.#closed) return;
    if (!hasRoom) {
      this.#retry();
      this.#reserve.restoreLastPart();
      this.#hooks.makeRoom();
      return;
    }
    this.#isFull = false;
    this.#hooks.wantRoom(false);
    this.#probe.reached('disk-has-room-again');
    this.#hooks.hasRoom();
  }
}
