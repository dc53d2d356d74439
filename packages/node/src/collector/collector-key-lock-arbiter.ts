/**
 * Shares a key between the collector and long runs, so that neither starves the other. A write by the collector
 * restarts the runs that have locked the key.
 *
 * The collector waits for the locks that it finds, but not for later ones. It then has the key for `TURN_MS`, and after
 * that waits again. A run that it has restarted is among the locks that it finds next, so that run can finish.
 */
import type { SlotLock } from '@torc/cluster/transactions/lock-table';
import type { GarbageEntry } from '../store/collections/garbage-queue.ts';
import type { KeyLock } from '../store/key-lock.ts';

const TURN_MS = 100;

/** A turn is awaited while it has locks, and has begun once it has an end. */
type Turn = { readonly awaited: WeakSet<KeyLock | SlotLock> } | { readonly endMs: number };

export class CollectorKeyLockArbiter {
  readonly #turns = new WeakMap<GarbageEntry, Turn>();

  /** Whether the collector may write the head of `garbage` now. `keyLocks` are the open locks on its key. */
  mayWrite(garbage: GarbageEntry, keyLocks: readonly (KeyLock | SlotLock)[], nowMs: number): boolean {
    const turn = this.#turns.get(garbage);
    if (turn !== undefined && 'awaited' in turn) {
      if (keyLocks.some((lock) => turn.awaited.has(lock))) return false;
      this.#turns.set(garbage, { endMs: nowMs + TURN_MS });
      return true;
    }
    if (keyLocks.length === 0 || (turn !== undefined && nowMs < turn.endMs)) return true;
    this.#turns.set(garbage, { awaited: new WeakSet(keyLocks) });
    return false;
  }
}
