/** The part of `torc backup verify` that reads every recovery point, and the files of the backups that they need. */
import type { BackupArchive } from '../archive.ts';
import { inParallel } from '../in-parallel.ts';
import { type BackupPart, backupPartsOf } from '../manifest.ts';
import { timeText } from '../times.ts';
import { problemsOf } from '../verify.ts';
import type { PointHistory } from './history.ts';
import { type ListedPoint, MISSING_NEWEST_ADVICE, readPoint } from './point-file.ts';

const FILES_AT_ONCE = 16;

/** Returns a message for each missing or damaged file. `onRead` receives the sizes of the points that were read. */
export async function findDamagedPoints(
  archive: BackupArchive,
  history: PointHistory,
  onRead: (sizeBytes: number) => void,
): Promise<string[]> {
  const ids = new Set(history.backups.map(({ id }) => id));
  const problems = new Set(
    history.missingTimes.map((timeMs) => {
      const advice = timeMs === history.missingNewestMs ? `: ${MISSING_NEWEST_ADVICE}` : '';
      return `the recovery point ${timeText(timeMs)} is missing${advice}`;
    }),
  );
  const check = async (work: Promise<unknown>): Promise<void> => {
    for (const problem of await problemsOf(work)) problems.add(problem);
  };
  const read = async (point: ListedPoint): Promise<void> => {
    const { backup, parts } = await readPoint(archive, point);
    // Other points without a backup belong to a comparison that was interrupted, or is still running.
    if (backup !== null && !ids.has(backup) && history.backupOf(point) === undefined)
      problems.add(`the backup ${backup}, which recovery points need, is missing or damaged`);
    for (const part of parts) await archive.read(part);
    onRead(point.sizeBytes);
  };
  await inParallel(history.points, FILES_AT_ONCE, (point) => check(read(point)));
  const parts = new Map<string, BackupPart>();
  for (const { id } of history.backups.filter(({ pointMs }) => pointMs !== undefined))
    for (const part of backupPartsOf((await archive.manifest(id)).shares)) parts.set(part.name, part);
  await inParallel([...parts.values()], FILES_AT_ONCE, (part) => check(archive.read(part)));
  return [...problems];
}
