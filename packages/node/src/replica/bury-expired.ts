/** Turns the expired versions of a key into tombstones at their own dots: no clock can bring those back. */
import { Refusal } from '@torc/base/errors';
import { isLive } from '@torc/base/record/fate';
import type { Sibling } from '@torc/base/record/record';
import type { EngineKey } from '@torc/storage/key';
import type { NodeParts } from '../node.ts';

export function buryExpired({ clock, engine, recordStore }: NodeParts, key: EngineKey): void {
  const wallMs = clock.wallMs();
  try {
    engine.withLoaded(() => {
      const record = recordStore.record(key);
      if (record === undefined) return;
      const siblings = record.siblings.map((one) => (isLive(one, wallMs) ? one : tombstoneOf(one)));
      recordStore.merge(key, { vector: record.vector, siblings });
    });
  } catch (error) {
    // Reads go on where there is no room even for deletes.
    if (!(error instanceof Refusal)) throw error;
  }
}

function tombstoneOf({ expiresAtMs: _, ...version }: Sibling): Sibling {
  return { ...version, tombstone: true, value: new Uint8Array(0) };
}
