/**
 * Checks that this process still holds the data directory lock. The check runs before every file change, and before a
 * write is reported as durable.
 *
 * 1. If this process wrote a heartbeat to the lock file within the last `TRUSTED_MS`, the check needs no I/O. Another
 *    process may take over the lock only after twice that time without a heartbeat.
 * 2. Otherwise the check reads `LOCK`. After the process or machine has been paused, this detects a takeover before
 *    more writes are acknowledged.
 * 3. The heartbeat's age is measured on both the monotonic clock and the wall clock, because the monotonic clock of a
 *    virtual machine may stop while the machine is paused.
 * 4. A lost lock is never regained, because another process may have written to the directory and exited in the
 *    meantime.
 */
import { join } from 'node:path';
import { performance } from 'node:perf_hooks';
import { DiskError } from '@torc/base/errors';
import { withDiskErrors } from '../ports/disk-fs-file.ts';
import { readTextIfExists } from './takeover-mutex.ts';
import { LOCK_FILE_NAME, describeHolder, parseLockFile } from './lock-holder.ts';

/**
 * How long after a heartbeat the lock is assumed to be held without reading it. This is half of the timeout after which
 * another process takes over the directory.
 */
const TRUSTED_MS = 5000;

/** This process no longer holds the directory lock. */
export class DirectoryLockLostError extends DiskError {}

export interface MonotonicAndWallTime {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

function systemClockTimes(): MonotonicAndWallTime {
  return { monotonicMs: performance.now(), wallMs: Date.now() };
}

export class DirectoryLockGuard {
  readonly nonce: string;
  readonly #directory: string;
  readonly now: () => MonotonicAndWallTime;
  #confirmedAt: MonotonicAndWallTime;
  #lost: DirectoryLockLostError | undefined;
  #hasEnded = false;
  #onLost: (error: DirectoryLockLostError) => void = () => {};

  constructor(directory: string, nonce: string, now: () => MonotonicAndWallTime = systemClockTimes) {
    this.#directory = directory;
    this.nonce = nonce;
    this.now = now;
    this.#confirmedAt = now();
  }

  /**
   * Registers a callback that is called once, synchronously, when this process detects that it has lost the directory
   * lock.
   */
  onLoss(lost: (error: DirectoryLockLostError) => void): void {
    this.#onLost = lost;
  }

  /** Throws a `DirectoryLockLostError` if the lock is lost. */
  readonly require = (): void => {
    if (this.#lost !== undefined) throw this.#lost;
    const { monotonicMs, wallMs } = this.now();
    const { monotonicMs: sureMs, wallMs: sureWallMs } = this.#confirmedAt;
    if (monotonicMs - sureMs > TRUSTED_MS || Math.abs(wallMs - sureWallMs) > TRUSTED_MS) this.confirm();
  };

  /** Returns whether this process still holds the directory lock. Checked before replying to clients. */
  readonly isHeld = (): boolean => {
    try {
      this.require();
      return true;
    } catch (error: unknown) {
      if (error instanceof DirectoryLockLostError) return false;
      throw error;
    }
  };

  /**
   * Records that a heartbeat was written to the lock file. `began` is the time at which that write started, and becomes
   * the latest time at which this process is known to have held the lock.
   */
  renewed(began: MonotonicAndWallTime): void {
    this.#confirmedAt = began;
  }

  /** Reads the lock file, and throws a `DirectoryLockLostError` if it no longer names this process. */
  confirm(): void {
    if (this.#hasEnded) return;
    const text = withDiskErrors(LOCK_FILE_NAME, () => readTextIfExists(join(this.#directory, LOCK_FILE_NAME)));
    const holder = parseLockFile(text ?? '');
    if (holder?.nonce === this.nonce) return;
    const who =
      holder === undefined ? 'the lock file is missing' : `${describeHolder(holder)} has taken over the directory`;
    this.#lost = new DirectoryLockLostError(
      'busy',
      this.#directory,
      `${who}: this process did not renew its lock in time, or the lock was removed`,
    );
    this.#onLost(this.#lost);
    throw this.#lost;
  }

  /**
   * Stops checking the lock file. Called before this process releases the lock, so that the release is not reported as
   * a lost lock.
   */
  end(): void {
    this.#hasEnded = true;
  }
}
