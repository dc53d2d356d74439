/** Chooses the recovery points that pruning keeps, so that every time since a limit stays restorable. */
import type { BackupTargetFileInfo } from '../target.ts';
import type { PointHistory } from './history.ts';
import type { ListedPoint } from './point-file.ts';

export interface PointRetention {
  /** The backups that the kept points need. */
  readonly backupIds: ReadonlySet<string>;
  readonly deletedCount: number;
  /** Newest first, so that an interruption leaves no point without its predecessor. */
  readonly deletedFiles: readonly BackupTargetFileInfo[];
}

/**
 * Also keeps the newest point, and those that build on one of the backups `spared`. The parts of an unfinished point go
 * once none was written after `abandonedMs`.
 */
export function retainPoints(
  history: PointHistory,
  sinceMs: number,
  spared: ReadonlySet<string>,
  abandonedMs: number,
): PointRetention {
  const { points, restorable, files } = history;
  const fromMs = restorable.findLast(({ takenMs }) => takenMs <= sinceMs)?.timeMs ?? 0;
  const toMs = restorable.at(-1)?.timeMs ?? 0;
  const kept = new Set<ListedPoint | undefined>([points.at(-1)]);
  const backupIds = new Set<string>();
  for (const point of points.toReversed()) {
    const backup = history.backupOf(point);
    // Points that still wait for a backup are kept only by age, because that backup may never succeed.
    const isDue = point.timeMs <= toMs ? point.timeMs < fromMs : point.takenMs <= sinceMs;
    if (!kept.has(point) && isDue && !spared.has(backup?.id ?? '')) continue;
    kept.add(point);
    if (backup === undefined) continue;
    backupIds.add(backup.id);
    kept.add(history.neededBy(point));
  }
  const keptTimes = new Set([...kept].map((point) => point?.timeMs));
  const finished = new Set(points.map(({ timeMs }) => timeMs));
  const unneeded = [...files]
    .filter(([timeMs, own]) =>
      finished.has(timeMs) ? !keptTimes.has(timeMs) : own.every(({ modifiedMs }) => modifiedMs < abandonedMs),
    )
    .sort(([a], [b]) => Number(finished.has(b)) - Number(finished.has(a)) || b - a);
  const pointFirst = (a: BackupTargetFileInfo, b: BackupTargetFileInfo): number =>
    Number(b.name.endsWith('.point')) - Number(a.name.endsWith('.point'));
  return {
    backupIds,
    deletedCount: points.filter((point) => !kept.has(point)).length,
    deletedFiles: unneeded.flatMap(([, own]) => own.toSorted(pointFirst)),
  };
}
