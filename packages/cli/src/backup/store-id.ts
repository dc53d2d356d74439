/**
 * The id by which a location recognizes its store. Without it, the backups of a test copy, or of a store that has lost
 * its data, would become the newest, and pruning would delete the good ones.
 *
 * 1. A location belongs to the store of its newest backup, and passes to another only with `--take-over`.
 * 2. If the newest backup names an original store, that store may take the location back.
 *
 * The id is kept in the nodes' data directories, so it is lost with the data. A cluster id would not do: a ring that is
 * founded again with the same addresses has the same one.
 */
import { randomInt } from 'node:crypto';
import type { BackupPlan } from '@torc/server/admin/backup-plan';
import { WrongStore } from './backup-error.ts';
import type { Manifest } from './manifest.ts';

const ID_BYTES = 6;

/** The fields by which a new manifest names the stores that may add to its location. */
export type BackupLocationOwnerIds = Required<Pick<Manifest, 'storeId' | 'originalStoreId'>>;

/** Returns `undefined` unless one of a store's ids entitles it to add a backup after `newest`. */
export function locationOwnerIdsForNextBackup(
  newest: Manifest,
  storeIds: readonly number[],
): BackupLocationOwnerIds | undefined {
  const { storeId, originalStoreId = null } = newest;
  if (storeIds.includes(storeId)) return { storeId, originalStoreId };
  if (originalStoreId !== null && storeIds.includes(originalStoreId)) return claimLocationForStore(originalStoreId);
  return undefined;
}

/** Returns the ids for the next backup in a location, or throws if the store of `plan` may not add one. */
export function requireOwnerIds(
  location: string,
  newest: Manifest | undefined,
  plan: BackupPlan,
  takesOver: boolean,
): BackupLocationOwnerIds {
  if (newest === undefined) return claimLocationForStore(plan.storeIds[0]);
  const owner = locationOwnerIdsForNextBackup(newest, plan.storeIds);
  if (takesOver) return claimLocationForStore(owner?.storeId ?? plan.storeIds[0]);
  if (owner !== undefined) return owner;
  throw new WrongStore(
    `${wrongStoreMessage(location, newest, plan)}\nIf this store has lost its data, restore it first. If it replaces the other store, use --take-over once. Otherwise use another location`,
  );
}

/** Claims a location for one store alone. A store without an id gets a new one. */
export function claimLocationForStore(storeId: number = randomInt(1, 2 ** (8 * ID_BYTES))): BackupLocationOwnerIds {
  return { storeId, originalStoreId: null };
}

export function storeIdText(storeId: number): string {
  return storeId.toString(16).padStart(2 * ID_BYTES, '0');
}

/** Tells the user that the store of `plan` does not own a location. */
export function wrongStoreMessage(location: string, newest: Manifest, { unreachable }: BackupPlan): string {
  const doubt = unreachable.length === 0 ? '' : ` (unless only ${unreachable.join(', ')} could recognize it)`;
  return `the newest backup in ${location}, ${newest.id}, is of another store${doubt}`;
}
