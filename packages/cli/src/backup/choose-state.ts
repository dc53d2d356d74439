/** Chooses the backup or recovery point that `torc backup restore` writes, and verifies all that it needs. */
import { sumBy } from '../sum-by.ts';
import type { BackupArchive } from './archive.ts';
import { BackupError, DamagedBackup } from './backup-error.ts';
import type { Manifest } from './manifest.ts';
import { type Lineage, PointHistory } from './points/history.ts';
import { type ListedPoint, readPoint } from './points/point-file.ts';
import { openPoint, stateOfPoint } from './points/point-state.ts';
import type { ScratchTarget } from './points/scratch-target.ts';
import { stateOfBackup, type StoredState } from './stored-state.ts';
import { undeliveredHintWarnings } from './summary.ts';
import { spanText, timeText } from './times.ts';
import { findDamage } from './verify.ts';

export interface StateChoice {
  /** The backup, or the one that the point builds on. */
  readonly manifest: Manifest;
  readonly lineage?: Lineage;
  readonly warnings: readonly string[];
}

export type WithProgress = <T>(
  label: string,
  totalBytes: number,
  work: (add: (bytes: number) => void) => Promise<T>,
) => Promise<T>;

/** Without an id or a time, it chooses the newest state. It never falls back to an older one. */
export async function chooseState(archive: BackupArchive, id?: string, atMs?: number): Promise<StateChoice> {
  const history = id === undefined ? await PointHistory.read(archive) : undefined;
  if (history !== undefined && atMs !== undefined) {
    const pointMs = history.restorable.findLast(({ timeMs }) => timeMs <= atMs)?.timeMs ?? 0;
    const created = history.backups.find((one) => one.pointMs === undefined && one.finishedMs <= atMs);
    if (created === undefined || created.startedMs <= pointMs) return choosePoint(archive, history, atMs);
    const age = `it is newer than the recovery points, and ${spanText(atMs - created.startedMs)} older than that time`;
    const backup = await archive.manifest(created.id);
    return { manifest: backup, warnings: [age, ...backupWarnings(backup, history)] };
  }
  const manifest = await archive.choose(id);
  const newestMs = history?.missingNewestMs ?? history?.points.at(-1)?.timeMs;
  const hasMissingState = (manifest.point?.timeMs ?? 0) >= (history?.missingNewestMs ?? Infinity);
  if (
    history === undefined ||
    newestMs === undefined ||
    hasMissingState ||
    (!manifest.point && manifest.startedMs > (history.restorable.at(-1)?.timeMs ?? 0))
  )
    return { manifest, warnings: backupWarnings(manifest, history) };
  return choosePoint(archive, history, newestMs);
}

function backupWarnings(backup: Manifest, history: PointHistory | undefined): string[] {
  const missingMs = history?.missingNewestMs ?? 0;
  const loss = missingMs > backup.startedMs ? [`the later recovery point ${timeText(missingMs)} is missing`] : [];
  return [...loss, ...undeliveredHintWarnings(backup)];
}

async function choosePoint(archive: BackupArchive, history: PointHistory, atMs: number): Promise<StateChoice> {
  const [point, gap] = [history.pointAt(atMs), history.gapAt(atMs)];
  if (gap !== undefined)
    throw new BackupError(
      `${gap}, so nothing was restored. For the last state before, use --at ${timeText(point.timeMs)}`,
    );
  const lineage = history.lineageOf(point);
  const warnings = undeliveredHintWarnings(await readPoint(archive, point));
  if (point === history.points.at(-1) && atMs > point.takenMs) {
    warnings.push(
      `the newest recovery point is ${spanText(atMs - point.timeMs)} older than that time: it lacks any later writes`,
    );
  }
  return { manifest: await archive.manifest(lineage.backup.id), lineage, warnings };
}

/** Rejects unless the state of these databases can be read whole. */
export async function openState(
  archive: BackupArchive,
  scratch: ScratchTarget,
  { manifest, lineage }: StateChoice,
  databases: readonly number[] | undefined,
  withProgress: WithProgress,
): Promise<StoredState> {
  const shares = manifest.shares.filter(({ keys }) => databases?.some((db) => db in keys) ?? true);
  const backupBytes = sumBy(shares, ({ dataBytes }) => dataBytes);
  const problems = await withProgress('verifying', backupBytes, (add) => findDamage(archive, shares, add));
  if (problems.length > 0) {
    const option = lineage === undefined ? '--id' : '--id or --at';
    const advice = `The backup ${manifest.id} is damaged, so nothing was restored. Choose another with ${option}`;
    throw new BackupError([...problems, advice].join('\n'));
  }
  if (lineage === undefined) return stateOfBackup(archive, manifest);
  try {
    const pointBytes = sumBy(lineage.points, ({ sizeBytes }: ListedPoint) => sizeBytes);
    const opened = await withProgress('merging points', pointBytes, (onRead) =>
      openPoint({ archive, scratch, onRead }, lineage),
    );
    return await withProgress('counting', backupBytes, (add) => stateOfPoint(opened, add));
  } catch (error) {
    if (!(error instanceof DamagedBackup)) throw error;
    throw new BackupError(`${error.message}\nNothing was restored. Choose an earlier time with --at`);
  }
}
