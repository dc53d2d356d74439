/** Reports the changes of keys to the stores of an in-process node. The node listens only while a store waits. */
import type { CallTimeoutClock } from '@torc/client/api/call';
import type { KeyTracking } from '@torc/client/api/driver';
import { TrackedKeys } from '@torc/client/driver/tracked-keys';
import type { KeyChangeListener, KeyChanges } from '@torc/node/tracking/key-changes';

export class EmbeddedTracking {
  readonly #changes: KeyChanges;
  readonly #keys: TrackedKeys;
  /** Ignores the database: a change of the same key in another one only causes a needless read. */
  readonly #listener: KeyChangeListener = {
    changed: (_db, { bytes, start, end }) => this.#keys.changed(bytes.subarray(start, end)),
    reset: () => this.#keys.reset(),
    readByScript: () => {},
    readWithoutLeader: () => {},
    completeUntil: () => {},
  };

  constructor(changes: KeyChanges, clock: CallTimeoutClock) {
    this.#changes = changes;
    this.#keys = new TrackedKeys(clock, () => changes.stopListening(this.#listener));
  }

  track(key: Uint8Array, onChange: () => void): KeyTracking {
    return { cancel: this.#keys.add(key, onChange), isActive: this.#changes.listen(this.#listener).then(() => true) };
  }

  /** Wakes all callers, whose next read then fails. */
  close(): void {
    this.#keys.close();
  }
}
