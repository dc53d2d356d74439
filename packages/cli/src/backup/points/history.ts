/**
 * The recovery points of a location, and the backups that they build on. It reads a listing and the manifests, but no
 * point.
 *
 * A point is *restorable* if a backup has its state, or if its predecessor is restorable.
 */
import type { BackupArchive } from '../archive.ts';
import { BackupError } from '../backup-error.ts';
import type { Manifest } from '../manifest.ts';
import { timeText } from '../times.ts';
import { type ListedPoint, listPoints, type PointListing } from './point-file.ts';

export interface HistoryBackup extends Pick<Manifest, 'id' | 'storeId' | 'keyId' | 'startedMs' | 'finishedMs'> {
  /** The time of the point whose state it is, if `torc backup follow` made it. */
  readonly pointMs: number | undefined;
}

/** What restoring a point reads. */
export interface Lineage {
  readonly backup: HistoryBackup;
  /** From the backup's own point to the restored one. */
  readonly points: readonly ListedPoint[];
}

/** A time in which every moment can be restored. The field names are public. */
export interface CoveredRange {
  readonly fromMs: number;
  /** The last range also covers the time after it, for as long as the follower runs and nothing changes. */
  readonly toMs: number;
  readonly points: number;
  readonly sizeBytes: number;
}

export class PointHistory implements PointListing {
  readonly points: PointListing['points'];
  readonly files: PointListing['files'];
  readonly missingNewestMs: PointListing['missingNewestMs'];
  readonly outdatedReceipts: PointListing['outdatedReceipts'];
  /** The intact backups, newest first. Empty if there are no points. */
  readonly backups: readonly HistoryBackup[];
  /** Oldest first. */
  readonly restorable: readonly ListedPoint[];
  readonly #location: string;
  readonly #byTime: ReadonlyMap<number, ListedPoint>;
  /** The backup that each restorable point builds on, by the point's time. */
  readonly #backupOf = new Map<number, HistoryBackup>();

  constructor(location: string, listing: PointListing, backups: readonly HistoryBackup[]) {
    const { points, files } = listing;
    [this.missingNewestMs, this.outdatedReceipts] = [listing.missingNewestMs, listing.outdatedReceipts];
    [this.#location, this.points, this.files, this.backups] = [location, points, files, backups];
    this.#byTime = new Map(points.map((point) => [point.timeMs, point]));
    const own = new Map(backups.map((backup) => [backup.pointMs, backup]));
    for (const { timeMs, previousMs } of points) {
      const backup = own.get(timeMs) ?? this.#backupOf.get(previousMs);
      if (backup !== undefined) this.#backupOf.set(timeMs, backup);
    }
    this.restorable = points.filter(({ timeMs }) => this.#backupOf.has(timeMs));
  }

  static async read(archive: BackupArchive): Promise<PointHistory> {
    const listing = await listPoints(archive);
    const backups: HistoryBackup[] = [];
    const folders = listing.points.length === 0 ? [] : await archive.folders();
    for await (const { id, storeId, keyId, startedMs, finishedMs, point } of archive.intactManifests(folders, () => {}))
      backups.push({ id, storeId, keyId, startedMs, finishedMs, pointMs: point?.timeMs });
    return new PointHistory(archive.target.location, listing, backups);
  }

  /** Whether there is no point, and no trace of one. */
  get isEmpty(): boolean {
    return this.points.length === 0 && this.missingNewestMs === undefined;
  }

  backupOf({ timeMs }: Pick<ListedPoint, 'timeMs'>): HistoryBackup | undefined {
    return this.#backupOf.get(timeMs);
  }

  /** Returns the point that a restorable one needs, unless a backup has its state. */
  neededBy({ timeMs, previousMs }: ListedPoint): ListedPoint | undefined {
    return this.#backupOf.get(timeMs)?.pointMs === timeMs ? undefined : this.#byTime.get(previousMs);
  }

  /** The point must be restorable. */
  lineageOf(point: ListedPoint): Lineage {
    const points: ListedPoint[] = [];
    for (let at: ListedPoint | undefined = point; at !== undefined; at = this.neededBy(at)) points.push(at);
    return { backup: this.backupOf(point) as HistoryBackup, points: points.reverse() };
  }

  /** The times of the points that a successor or a receipt names, and that pruning cannot have deleted. */
  get missingTimes(): number[] {
    const oldestOfStores = new Map(this.restorable.toReversed().map((point) => [this.backupOf(point)?.storeId, point]));
    const orphans = this.points.filter(({ previousMs }) => previousMs !== 0 && !this.#byTime.has(previousMs));
    const lost = orphans.filter((point) => point !== oldestOfStores.get(this.backupOf(point)?.storeId));
    return [
      ...new Set(lost.map(({ previousMs }) => previousMs)),
      ...(this.missingNewestMs === undefined ? [] : [this.missingNewestMs]),
    ];
  }

  /** Oldest first. */
  get ranges(): CoveredRange[] {
    const ranges: { -readonly [Field in keyof CoveredRange]: number }[] = [];
    let open: (typeof ranges)[number] | undefined;
    for (const point of this.points) {
      const { timeMs, previousMs, gapFromMs, sizeBytes } = point;
      const lacksPrevious = previousMs !== 0 && !this.#byTime.has(previousMs);
      const isRestorable = this.#backupOf.has(timeMs);
      if (open !== undefined && !lacksPrevious) open.toMs = Math.max(open.toMs, gapFromMs || timeMs - 1);
      if (lacksPrevious || gapFromMs !== 0 || !isRestorable) open = undefined;
      if (!isRestorable) continue;
      if (open === undefined) ranges.push((open = { fromMs: timeMs, toMs: timeMs, points: 0, sizeBytes: 0 }));
      [open.toMs, open.points, open.sizeBytes] = [timeMs, open.points + 1, open.sizeBytes + sizeBytes];
    }
    return ranges;
  }

  /** Returns the point with exactly this time, or else the newest that has no later write. */
  pointAt(timeMs: number): ListedPoint {
    const found = this.restorable.findLast((point) => point.takenMs <= timeMs || point.timeMs === timeMs);
    if (found !== undefined) return found;
    const [oldest] = this.restorable;
    throw new BackupError(
      oldest === undefined
        ? `there is no recovery point in ${this.#location}: torc backup follow takes them, and torc backup list shows the backups`
        : `${timeText(timeMs)} is before the oldest recovery point, ${timeText(oldest.timeMs)}`,
    );
  }

  /** Describes the gap in which a time lies, if there is one. The time after the newest point ever written is none. */
  gapAt(timeMs: number): string | undefined {
    const { ranges } = this;
    const index = ranges.findLastIndex(({ fromMs }) => fromMs <= timeMs);
    const [before, after] = [ranges[index], ranges[index + 1]];
    const isOpenEnded =
      after === undefined && this.missingNewestMs === undefined && this.points.at(-1) === this.restorable.at(-1);
    if (before === undefined || timeMs <= before.toMs || isOpenEnded) return undefined;
    const end = after === undefined ? 'on' : `to ${timeText(after.fromMs)}`;
    return `no recovery point covers the time from ${timeText(before.toMs)} ${end}`;
  }
}
