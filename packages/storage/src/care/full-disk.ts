/**
 * A full disk: writes are refused, reads and deletes go on, and the engine comes back by itself. The reserve is given up
 * at once, so that what is under way, deletes and compactions find room; when it fits again, with a margin, the disk has room again.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Probe } from '@torc/base/ports/probe';
import { runAside } from '../run-aside.ts';
import type { Reserve } from '../reserve.ts';

/** How often a full disk is tried again. */
const RETRY_MS = 1000;

/** It counts as full until so many reserves fit: else giving up the reserve would already look like room. */
const MARGIN = 2;

/** The engine's reactions to a full disk. */
export interface FullDiskHooks {
  /** Brings what was accepted into tables and down: deletes make room once they meet what they delete. */
  makeRoom(): void;
  /** Whether compactions shall bring down whatever makes room. */
  wantRoom(wanted: boolean): void;
  /** Writes are taken again. */
  hasRoom(): void;
}

export class FullDisk {
  readonly #clock: Clock;
  readonly #probe: Probe;
  readonly #reserve: Reserve;
  readonly #hooks: FullDiskHooks;
  #isFull = false;
  #timer: Timer | undefined;
  #closed = false;
  #refilled: Promise<unknown> = Promise.resolve();

  constructor(ports: { readonly clock: Clock; readonly probe: Probe }, reserve: Reserve, hooks: FullDiskHooks) {
    this.#clock = ports.clock;
    this.#probe = ports.probe;
    this.#reserve = reserve;
    this.#hooks = hooks;
  }

  get isFull(): boolean {
    return this.#isFull;
  }

  /** Makes the reserve when the engine opens; a disk without room for it is full. */
  async begin(): Promise<void> {
    if (!(await this.#refill())) this.met();
  }

  /** Something met a full disk. Whether there is more room now than before. */
  met(): boolean {
    // There is one while it is made again.
    const hadReserve = this.#reserve.release();
    if (this.#isFull) return hadReserve;
    this.#isFull = true;
    this.#probe.reached('disk-full');
    this.#hooks.wantRoom(true);
    this.#retry();
    return hadReserve;
  }

  /** Settles when nothing of it is under way. */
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
    this.#timer = this.#clock.setTimer(RETRY_MS, () => void runAside(this.#clock, this.#tryAgain()));
  }

  async #tryAgain(): Promise<void> {
    const hasRoom = this.#reserve.fits(MARGIN) && (await this.#refill());
    if (this.#closed) return;
    if (!hasRoom) {
      this.#retry();
      this.#hooks.makeRoom();
      return;
    }
    this.#isFull = false;
    this.#hooks.wantRoom(false);
    this.#probe.reached('disk-has-room-again');
    this.#hooks.hasRoom();
  }
}
