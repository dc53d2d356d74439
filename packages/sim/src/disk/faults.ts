/**
 * The faults of a simulated disk. They occur randomly at configured rates, or are armed for the n-th call of a kind.
 *
 * 1. Faults have their own random stream, and a rate of zero consumes no random numbers. So a disabled fault does not
 *    affect the others.
 * 2. An armed failure counts the calls of its kind from the moment it is armed; the next call is number 1.
 */
import { DiskError, type DiskErrorCode } from '@torc/base/errors';
import { assert } from '@torc/base/assert';
import type { SimRandom } from '../random.ts';

export type OperationKind =
  | 'open'
  | 'create'
  | 'list'
  | 'rename'
  | 'link'
  | 'remove'
  | 'makeDirectory'
  | 'syncDirectory'
  | 'size'
  | 'read'
  | 'write'
  | 'sync'
  | 'truncate';

/**
 * The possible states of the page cache after a failed sync. In each case, some sectors may have become durable.
 * - `dirty`: the data is still waiting to be written.
 * - `forgotten`: the data is readable, but no later sync writes it.
 * - `dropped`: the data is gone, and reads return the old bytes immediately.
 */
export const SYNC_FAILURE_MODES = ['dirty', 'forgotten', 'dropped'] as const;
export type SyncFailureMode = (typeof SYNC_FAILURE_MODES)[number];

/**
 * The random faults and latencies of a simulated disk. Probabilities range from 0 to 1, and times are in simulated
 * milliseconds.
 */
export interface FaultRates {
  /** Probability that a write of more than one byte is short. */
  readonly shortWrites: number;
  /** Probability that a call other than a sync fails with `io`. */
  readonly ioErrors: number;
  readonly syncFailures: number;
  /** Probability that, after a write, one unsynced sector of the file becomes durable without a sync. */
  readonly writeBack: number;
  /** How long each synchronous call blocks its node. */
  readonly nowMs: number;
  /** How much longer a synchronous sync blocks it. */
  readonly syncNowMs?: number;
  /** The minimum and maximum delay before an asynchronous disk call, such as `syncLater`, takes effect. */
  readonly laterMs: readonly [least: number, most: number];
}

export const NO_FAULTS: FaultRates = {
  shortWrites: 0,
  ioErrors: 0,
  syncFailures: 0,
  writeBack: 0,
  nowMs: 0,
  laterMs: [0, 0.2],
};

interface Armed {
  readonly kind: OperationKind;
  calls: number;
  readonly code: DiskErrorCode;
  readonly syncFailure: SyncFailureMode;
  readonly sticky: boolean;
}

export class DiskFaultInjector {
  rates: FaultRates;
  readonly random: SimRandom;
  readonly #armed: Set<Armed> = new Set();

  constructor(random: SimRandom, rates: Partial<FaultRates> = {}) {
    this.random = random;
    this.rates = { ...NO_FAULTS, ...rates };
  }

  set(rates: Partial<FaultRates>): void {
    this.rates = { ...this.rates, ...rates };
  }

  /** Makes the `nth` call of this kind from now fail, once. */
  failNth(kind: OperationKind, nth: number = 1, code: DiskErrorCode = 'io'): void {
    this.#arm({ kind, calls: nth, code, syncFailure: 'dirty', sticky: false });
  }

  /** Makes the `nth` file sync from now fail, leaving the page cache in the given state. */
  failSync(nth: number, syncFailure: SyncFailureMode): void {
    this.#arm({ kind: 'sync', calls: nth, code: 'io', syncFailure, sticky: false });
  }

  /** Every call of this kind fails until `heal`. */
  failAlways(kind: OperationKind, code: DiskErrorCode = 'io'): void {
    this.#arm({ kind, calls: 1, code, syncFailure: 'forgotten', sticky: true });
  }

  /** Clears all armed failures and fault rates. */
  heal(): void {
    this.#armed.clear();
    this.rates = NO_FAULTS;
  }

  /** Throws if this call should fail. Before failing a sync, calls `onSyncFailure` with the kind of failure. */
  check(kind: OperationKind, path: string, onSyncFailure?: (how: SyncFailureMode) => void): void {
    let failing: Armed | undefined;
    for (const armed of this.#armed) {
      if (armed.kind !== kind || --armed.calls > 0) continue;
      if (armed.sticky) armed.calls = 1;
      else this.#armed.delete(armed);
      failing ??= armed;
    }
    if (failing !== undefined) {
      if (kind === 'sync') onSyncFailure?.(failing.syncFailure);
      throw new DiskError(failing.code, path, `${kind} failed (armed fault)`);
    }
    const rate = kind === 'sync' ? this.rates.syncFailures : this.rates.ioErrors;
    if (!this.random.chance(rate)) return;
    if (kind === 'sync') onSyncFailure?.(this.random.pick(SYNC_FAILURE_MODES));
    throw new DiskError('io', path, `${kind} failed (random fault)`);
  }

  /** Returns how many bytes of a write of `length` bytes succeed. */
  writeLength(length: number): number {
    if (length <= 1 || !this.random.chance(this.rates.shortWrites)) return length;
    return 1 + this.random.below(length - 1);
  }

  /** Returns a random delay for an asynchronous disk call, such as `syncLater`. */
  laterDelayMs(): number {
    const [min, max] = this.rates.laterMs;
    return min + this.random.fraction() * (max - min);
  }

  #arm(armed: Armed): void {
    assert(Number.isInteger(armed.calls) && armed.calls >= 1, 'a fault is armed for the first call or a later one');
    this.#armed.add(armed);
  }
}
