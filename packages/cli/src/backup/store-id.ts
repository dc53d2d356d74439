/**
 * The id by which a location recognizes its store. Without this check, the backups of another store, or of one that has
 * lost its data, would become the newest, and pruning would delete the good ones.
 *
 * The id is kept in the nodes' data directories, so it is lost with the data. A cluster id would not do: a ring that is
 * founded again with the same addresses has the same one.
 */
import { createHash, randomInt } from 'node:crypto';
import type { Manifest } from './manifest.ts';

const ID_BYTES = 6;

/**
 * Returns the id for a store that is restored from a location. It is valid there only while `newest` stays the newest
 * backup, so a test copy loses its claim with the original's next backup.
 */
export function successorId(newest: Manifest): number {
  return createHash('sha256').update(newest.id).digest().readUIntLE(0, ID_BYTES) || 1;
}

/** Returns the one of a store's ids that entitles it to add a backup after `newest`, if any. */
export function matchingId(storeIds: readonly number[], newest: Manifest): number | undefined {
  return [newest.storeId, successorId(newest)].find((id) => storeIds.includes(id));
}

export function randomStoreId(): number {
  return randomInt(1, 2 ** (8 * ID_BYTES));
}
