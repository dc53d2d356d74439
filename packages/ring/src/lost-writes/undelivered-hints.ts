/**
 * Saves the hints of a member that was removed while it was unreachable. They are never delivered: the ring has stopped
 * keeping tombstones for this member, so they could revive deleted keys.
 */
import type { Sibling } from '@torc/base/record/record';
import type { RingParts } from '../ring-parts.ts';
import { keyLineOf } from './key-lines.ts';

/** Resolves when they are on disk. Rejects with a `DiskError`. */
export function saveUndeliveredHints({
  leaders,
  lostWrites,
}: Pick<RingParts, 'leaders' | 'lostWrites'>): Promise<void> {
  const hinted = leaders.store.hinted.records();
  return lostWrites.save(
    hinted.map(
      ({ key, record }) =>
        (maxBytes) =>
          keyLineOf({ key, version: record.siblings[0] as Sibling }, maxBytes),
    ),
  );
}
