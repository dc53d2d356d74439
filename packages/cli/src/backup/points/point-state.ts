/** Builds the state of a recovery point from its backup and the changes of the points since. */
import type { BackupPartition } from '@torc/server/backup/backup-partition';
import { isLastBackupEntryOfKey } from '@torc/server/backup/entry';
import { sumBy } from '../../sum-by.ts';
import type { BackupArchive } from '../archive.ts';
import { inParallel } from '../in-parallel.ts';
import { IncrementalLayerReader } from '../layer.ts';
import type { BackedUpPartition, Manifest, StoreSettings } from '../manifest.ts';
import type { EntryReader, StoredShare, StoredState } from '../stored-state.ts';
import { timeText } from '../times.ts';
import { ChangeRun } from './change-run.ts';
import type { Lineage } from './history.ts';
import { applyChanges, chunksOf } from './merge.ts';
import { type ListedPoint, type PointHeader, readPoint } from './point-file.ts';
import type { ScratchTarget } from './scratch-target.ts';

const POINTS_AT_ONCE = 16;
const SHARES_AT_ONCE = 4;

export interface PointReading {
  readonly archive: BackupArchive;
  readonly scratch: ScratchTarget;
  /** Receives the sizes of the files and entries that were read. It may throw to end the work. */
  readonly onRead: (sizeBytes: number) => void;
}

export interface OpenPoint {
  readonly point: ListedPoint;
  readonly manifest: Manifest;
  readonly settings: StoreSettings;
  /** They cover every database exactly once. */
  readonly shares: readonly Pick<StoredShare, keyof BackupPartition | 'open'>[];
  /** Whether the database may have keys in a share. */
  mayHaveKeys(share: BackupPartition, db: number): boolean;
}

/** Reads and merges the points. It rejects with a `DamagedBackup`, and so do the readers of the shares. */
export async function openPoint(reading: PointReading, { backup, points }: Lineage): Promise<OpenPoint> {
  const { archive } = reading;
  const manifest = await archive.manifest(backup.id);
  let settings: StoreSettings = manifest;
  const run = await mergePoints(reading, points.slice(1), (header) => (settings = header.settings ?? settings));
  const stored: readonly (BackupPartition & Partial<BackedUpPartition>)[] = [
    ...manifest.shares,
    ...(manifest.point?.emptyShares ?? []),
  ];
  const shares = stored.map((share) => ({
    ...share,
    open: () => applyChanges(new IncrementalLayerReader(archive, share.layers ?? []), run.readShare(share)),
  }));
  const mayHaveKeys = ({ keys = {} }: (typeof stored)[number], db: number): boolean => db in keys || run.has(db);
  return { point: points.at(-1) as ListedPoint, manifest, settings, shares, mayHaveKeys };
}

/** `onHeader` is called for each point, oldest first. `adapt` can replace the changes of each. */
export function mergePoints(
  { archive, scratch, onRead }: PointReading,
  points: readonly ListedPoint[],
  onHeader: (header: PointHeader) => void,
  adapt: (changes: EntryReader, point: ListedPoint) => EntryReader = (changes) => changes,
): Promise<ChangeRun> {
  return ChangeRun.merge(scratch, points, async (group) => {
    const stored = await inParallel(group, POINTS_AT_ONCE, (point) => readPoint(archive, point));
    for (const header of stored) onHeader(header);
    onRead(sumBy(group, ({ sizeBytes }) => sizeBytes));
    return stored.map((one, index) => adapt(one.changes(), group[index] as ListedPoint));
  });
}

/** Reads all entries to count them, which also shows that every change fits the state before it. */
export async function stateOfPoint(
  { point, manifest, settings, shares }: OpenPoint,
  onRead: PointReading['onRead'],
): Promise<StoredState> {
  const counted = await inParallel(shares, SHARES_AT_ONCE, async (share): Promise<StoredShare> => {
    const keys: Record<string, number> = {};
    let dataBytes = 0;
    for await (const entries of chunksOf(share.open())) {
      for (const { db, kind } of entries) if (isLastBackupEntryOfKey(kind)) keys[db] = (keys[db] ?? 0) + 1;
      const sizeBytes = sumBy(entries, ({ bytes }) => bytes.length);
      dataBytes += sizeBytes;
      onRead(sizeBytes);
    }
    return { ...share, keys, dataBytes };
  });
  const { timeMs } = point;
  return {
    id: manifest.id,
    name: `the recovery point ${timeText(timeMs)}`,
    option: `--at ${timeText(timeMs)}`,
    timeMs,
    databases: settings.databases.map((one) => ({ ...one, keys: sumBy(counted, ({ keys }) => keys[one.db] ?? 0) })),
    users: settings.users,
    libraries: settings.libraries,
    shares: counted,
  };
}
