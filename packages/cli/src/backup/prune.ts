/**
 * `torc backup prune`: deletes old backups, and the files that no remaining backup needs.
 *
 * 1. Manifests are deleted first, so an interruption never leaves a backup without its files.
 * 2. Nothing is deleted while a backup is running, because its manifest may come to name any file.
 * 3. The newest backup is always kept, so a backup that begins meanwhile can build on it.
 * 4. Nothing is deleted unless the manifests of the store's kept backups can be read, and their files exist.
 * 5. Only the backups of the location's store are counted and deleted, unless the user includes the others.
 * 6. A backup whose manifest or points are locked by a retention rule keeps all its files.
 * 7. Recovery points and their backups are pruned only by age, and the points first.
 */
import { basename, dirname } from 'node:path/posix';
import type { BackupPlan } from '@torc/server/admin/backup-plan';
import { sumBy } from '../sum-by.ts';
import {
  type BackupArchive,
  type BackupFolderListing,
  BACKUP_HEARTBEAT_INTERVAL_MS,
  MANIFEST_FILE,
  createPartExistsPredicate,
  BACKUP_RUNNING_MARKER_FILE,
  timeOfBackupId,
} from './archive.ts';
import { BackupError, DamagedBackup, LockedFile } from './backup-error.ts';
import { inParallel } from './in-parallel.ts';
import { type Manifest, backupPartsOf } from './manifest.ts';
import { PointHistory } from './points/history.ts';
import { type PointRetention, retainPoints } from './points/retention.ts';
import { locationOwnerIdsForNextBackup, wrongStoreMessage } from './store-id.ts';
import type { BackupTargetFileInfo } from './target.ts';

/** An unfinished backup that has written nothing for this long has broken off. */
const ABANDONED_MS: number = 15 * BACKUP_HEARTBEAT_INTERVAL_MS;
const FILES_AT_ONCE = 8;

export interface PruneOptions {
  /** The number of backups to keep besides those of recovery points, at least 1, or the time to keep restorable. */
  readonly keep: number | { readonly forMs: number };
  /** Whether to keep the backups that `torc backup create` made, whatever their age. */
  readonly sparesCreated?: boolean;
  readonly isDryRun: boolean;
  readonly nowMs: number;
  /** Whether the backups of all stores count alike. */
  readonly isForAllStores?: boolean;
  /** The plan of the store that is meant, if its node answers. It must own the location. */
  readonly plan?: BackupPlan | undefined;
}

export interface PruneReport {
  readonly kept: readonly string[];
  /** The backups of other stores, which are kept in addition. */
  readonly ofOtherStores: readonly string[];
  /** Includes unfinished backups. */
  readonly deleted: readonly string[];
  /** Backups that could not be deleted because of a retention rule. Always empty in a dry run. */
  readonly locked: readonly string[];
  /** The number of recovery points that were deleted. */
  readonly deletedPoints: number;
  readonly freedBytes: number;
}

export async function prune(archive: BackupArchive, options: PruneOptions): Promise<PruneReport> {
  const { keep, isDryRun, nowMs, isForAllStores = false, plan } = options;
  const folders = await settledFolders(archive, nowMs);
  const foreign = isForAllStores ? new Map<string, string[]>() : await foreignBackups(archive, folders, plan);
  const own = folders.filter(({ id }) => !foreign.has(id));
  const history = await PointHistory.read(archive);
  const sinceMs = typeof keep === 'number' ? 0 : nowMs - keep.forMs;
  const retain = (limitMs: number): PointRetention =>
    retainPoints(history, limitMs, new Set(foreign.keys()), nowMs - ABANDONED_MS);
  const planned = retain(sinceMs);
  const kept = keptOf(own, history, planned.backupIds, options);
  const needed = new Set([...(await neededFiles(archive, folders, kept)), ...[...foreign.values()].flat()]);
  const unneeded = folders.flatMap(({ files }) => files).filter(({ name }) => !needed.has(name));
  const points = isDryRun ? planned : await deletePoints(archive, history, sinceMs, retain);
  if (!isDryRun) await deleteReceipts(archive, history.outdatedReceipts);
  const lockedIds = [...points.backupIds].filter((id) => !planned.backupIds.has(id));
  const staying = isDryRun ? new Set<string>() : await deleteUnlessLocked(archive, unneeded, lockedIds);
  const outdated = own.filter(({ id, state }) => state !== 'no-manifest' && !kept.includes(id));
  const locked = outdated.filter(({ id, state }) =>
    staying.has(`${id}/${state === 'complete' ? MANIFEST_FILE : BACKUP_RUNNING_MARKER_FILE}`),
  );
  return {
    kept,
    ofOtherStores: [...foreign.keys()].reverse(),
    deleted: outdated.filter((folder) => !locked.includes(folder)).map(({ id }) => id),
    locked: locked.map(({ id }) => id),
    deletedPoints: points.deletedCount,
    freedBytes: sumBy([...unneeded, ...points.deletedFiles], (file) => (staying.has(file.name) ? 0 : file.sizeBytes)),
  };
}

/** Lists the folders, or rejects if a backup may be running. */
async function settledFolders(archive: BackupArchive, nowMs: number): Promise<BackupFolderListing[]> {
  const folders = await archive.folders();
  const running = folders.find(
    ({ state, files }) =>
      state === 'unfinished' && files.some(({ modifiedMs }) => !(nowMs - modifiedMs > ABANDONED_MS)),
  );
  if (running !== undefined) {
    throw new BackupError(
      `the backup ${running.id} is running, or broke off less than ${ABANDONED_MS / 60_000} minutes ago: try again later`,
    );
  }
  // A listing is not atomic, so it can miss both the manifest and the `running` marker of a backup that is just
  // finishing. List again, and continue only if nothing has changed.
  if (namesIn(await archive.folders()) === namesIn(folders)) return folders;
  throw new BackupError(
    `the files in ${archive.target.location} are changing, so nothing was deleted: try again later`,
  );
}

/**
 * Returns what was achieved. Newer files are locked for longer, so if the newest outdated point is locked, it tries the
 * points before each earlier backup instead. A locked point thus keeps all that it needs.
 */
async function deletePoints(
  archive: BackupArchive,
  history: PointHistory,
  sinceMs: number,
  retain: (sinceMs: number) => PointRetention,
): Promise<PointRetention> {
  const bases = history.restorable.filter((point) => point.takenMs < sinceMs && history.neededBy(point) === undefined);
  for (const limitMs of [sinceMs, ...bases.map(({ takenMs }) => takenMs).reverse()]) {
    const retention = retain(limitMs);
    if ((await deleteFiles(archive, retention.deletedFiles.slice(0, 1))).size > 0) continue;
    await deleteFiles(archive, retention.deletedFiles.slice(1));
    return retention;
  }
  return retain(0);
}

/** Newer files are locked for longer, so it stops at the first locked one. */
async function deleteReceipts(archive: BackupArchive, names: readonly string[]): Promise<void> {
  try {
    await inParallel(names, FILES_AT_ONCE, (name) => archive.target.delete(name));
  } catch (error) {
    if (!(error instanceof LockedFile)) throw error;
  }
}

/** Returns the names of the files that are locked. */
async function deleteFiles(archive: BackupArchive, files: readonly BackupTargetFileInfo[]): Promise<Set<string>> {
  const locked = new Set<string>();
  await inParallel(files, FILES_AT_ONCE, ({ name }) =>
    archive.target.delete(name).catch((error: unknown) => {
      if (!(error instanceof LockedFile)) throw error;
      locked.add(name);
    }),
  );
  return locked;
}

/** Deletes `files`, except those that are locked or that a locked backup needs. Returns the names of those kept. */
async function deleteUnlessLocked(
  archive: BackupArchive,
  files: readonly BackupTargetFileInfo[],
  lockedIds: readonly string[],
): Promise<Set<string>> {
  const staying = new Set(lockedIds.map((id) => `${id}/${MANIFEST_FILE}`));
  const deleteAll = async (isDue: (file: string) => boolean): Promise<void> => {
    const due = files.filter(({ name }) => isDue(basename(name)) && !staying.has(name));
    for (const name of await deleteFiles(archive, due)) staying.add(name);
  };
  await deleteAll((file) => file === MANIFEST_FILE);
  for (const id of Array.from(staying, dirname)) {
    try {
      for (const { name } of backupPartsOf((await archive.manifest(id)).shares)) staying.add(name);
    } catch (error) {
      if (!(error instanceof DamagedBackup)) throw error;
    }
  }
  const needed = new Set(staying);
  await deleteAll((file) => file !== MANIFEST_FILE && file !== BACKUP_RUNNING_MARKER_FILE);
  // Keep the `running` marker of a folder with locked parts. Without it, an unfinished backup would look like a
  // finished one that has lost its manifest.
  const lockedParts = [...staying].filter((name) => !needed.has(name));
  for (const name of lockedParts) staying.add(`${dirname(name)}/${BACKUP_RUNNING_MARKER_FILE}`);
  await deleteAll((file) => file === BACKUP_RUNNING_MARKER_FILE);
  return staying;
}

function namesIn(folders: readonly BackupFolderListing[]): string {
  return folders
    .flatMap(({ files }) => files.map(({ name }) => name))
    .sort()
    .join();
}

/**
 * Returns the file names of each backup whose store is not that of the newest one, newest first. A backup with a
 * damaged manifest is not among them, because no store can restore it.
 */
async function foreignBackups(
  archive: BackupArchive,
  folders: readonly BackupFolderListing[],
  plan: BackupPlan | undefined,
): Promise<Map<string, string[]>> {
  const foreign = new Map<string, string[]>();
  let newest: Manifest | undefined;
  for await (const manifest of archive.intactManifests(folders, () => {})) {
    const { id, storeId, shares } = manifest;
    newest ??= manifest;
    if (storeId !== newest.storeId)
      foreign.set(id, [`${id}/${MANIFEST_FILE}`, ...backupPartsOf(shares).map(({ name }) => name)]);
  }
  if (newest === undefined || plan === undefined) return foreign;
  if (locationOwnerIdsForNextBackup(newest, plan.storeIds)?.storeId === newest.storeId) return foreign;
  throw new BackupError(
    `${wrongStoreMessage(archive.target.location, newest, plan)}, so nothing was deleted: name a node of that store, or use --all-stores`,
  );
}

/** If the newest finished backup has lost its manifest, it counts as kept, so that the loss is reported. */
function keptOf(
  folders: readonly BackupFolderListing[],
  history: PointHistory,
  neededIds: ReadonlySet<string>,
  { keep, nowMs, sparesCreated = false }: PruneOptions,
): string[] {
  const finished = folders.filter(({ state }) => state !== 'unfinished');
  const ids = finished
    .filter((folder) => folder.state === 'complete' || folder === finished.at(-1))
    .map(({ id }) => id);
  const followed = new Set(history.backups.flatMap(({ id, pointMs }) => (pointMs === undefined ? [] : [id])));
  const created = ids.filter((id) => !followed.has(id));
  const isIntact = (id: string): boolean => history.points.length === 0 || history.backups.some((one) => one.id === id);
  const chosen =
    typeof keep === 'number'
      ? [...followed, ...created.slice(-keep)]
      : [
          ...ids.filter((id) => timeOfBackupId(id) >= nowMs - keep.forMs),
          ...(sparesCreated ? created.filter(isIntact) : []),
        ];
  const kept = new Set([...chosen, ...neededIds, ids.at(-1)]);
  return ids.filter((id) => kept.has(id));
}

async function neededFiles(
  archive: BackupArchive,
  folders: readonly BackupFolderListing[],
  kept: readonly string[],
): Promise<Set<string>> {
  const isPresent = createPartExistsPredicate(folders);
  const needed = new Set<string>();
  try {
    for (const id of kept) {
      needed.add(`${id}/${MANIFEST_FILE}`);
      for (const part of backupPartsOf((await archive.manifest(id)).shares)) {
        if (!isPresent(part)) throw new DamagedBackup(`${archive.pathOf(part.name)} is missing or truncated`);
        needed.add(part.name);
      }
    }
  } catch (error) {
    if (!(error instanceof DamagedBackup)) throw error;
    throw new BackupError(`${error.message}, so nothing was deleted: make a new backup, and keep only intact ones`);
  }
  return needed;
}
