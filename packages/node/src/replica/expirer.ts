/**
 * Replaces expired values with tombstones. A tombstone keeps the dot of its value, so it supersedes no other write, and
 * the value stays deleted whatever a clock says later.
 */
import { Refusal } from '@torc/base/errors';
import { isLive } from '@torc/base/record/fate';
import type { Sibling } from '@torc/base/record/record';
import type { Engine } from '@torc/storage/engine';
import type { EngineKey } from '@torc/storage/key';
import type { RecordStore } from './record-store.ts';

const NO_VALUE = new Uint8Array(0);

export class Expirer {
  /** Keys whose expired values this node has deleted since it started. */
  count = 0;
  readonly #engine: Engine;
  readonly #recordStore: RecordStore;

  constructor(engine: Engine, recordStore: RecordStore) {
    this.#engine = engine;
    this.#recordStore = recordStore;
  }

  /**
   * Deletes the key's values that have expired at `cutoffMs`, if any. Blocks on the disk unless the key is loaded.
   * Returns false when the engine refuses the write.
   */
  expire(key: EngineKey, cutoffMs: number): boolean {
    const hasExpired = (one: Sibling): boolean => one.tombstone !== true && !isLive(one, cutoffMs);
    try {
      this.#engine.withLoaded(() => {
        const record = this.#recordStore.record(key);
        if (record?.siblings.some(hasExpired) !== true) return;
        const siblings = record.siblings.map((one) => (hasExpired(one) ? tombstoneOf(one) : one));
        this.#recordStore.merge(key, { vector: record.vector, siblings });
        this.count += 1;
      });
      return true;
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      return false;
    }
  }
}

function tombstoneOf({ expiresAtMs: _, ...version }: Sibling): Sibling {
  return { ...version, tombstone: true, value: NO_VALUE };
}
