/** Finds the recovery points around the window of an undo, and waits until the follower has passed its end. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupArchive } from '../archive.ts';
import { BackupError } from '../backup-error.ts';
import { type NodeConnections, retryOnTransientBackupError } from '../node-connections.ts';
import { FollowedStore } from '../points/followed-store.ts';
import { PointHistory } from '../points/history.ts';
import { type ListedPoint, readPoint } from '../points/point-file.ts';
import { timeText } from '../times.ts';
import type { UndoWindow } from './verdict.ts';

const POLL_MS = 1000;
/** How long an undo waits for a recovery point after its window. It exceeds the longest interval between points. */
const MAX_WAIT_MS = 70_000;

export interface UndoPoints {
  readonly history: PointHistory;
  /** It has no write of the window. */
  readonly before: ListedPoint;
  /** It has all writes of the window. */
  readonly after: ListedPoint;
  /** The points of the history have all writes that were acknowledged before this time. */
  readonly knownUntilMs: number;
  /** The time of the last comparison of all keys, if it ended after the window. The deletes before it are unknown. */
  readonly laterComparisonMs: number | undefined;
}

export async function findUndoPoints(
  link: NodeConnections,
  archive: BackupArchive,
  window: UndoWindow,
  note: (line: string) => void,
): Promise<UndoPoints> {
  const [{ storeIds }, { location }, beganMs] = [await link.firstPlan(), archive.target, performance.now()];
  for (let attempt = 0; ; attempt += 1) {
    const [history, nowMs] = [await PointHistory.read(archive), Date.now()];
    const [before, newest] = [history.pointAt(window.fromMs), history.points.at(-1) as ListedPoint];
    const following = history.restorable.find(({ timeMs }) => timeMs > window.toMs);
    if (![before, following ?? before].every((point) => storeIds.includes(history.backupOf(point)?.storeId ?? 0)))
      throw new BackupError(`the recovery points of that time in ${location} are of another store: name a node of it`);
    if (following !== undefined) return pointsOf(history, before, following, newest.timeMs, window);
    const isComparing = history.backupOf(newest) === undefined;
    if (!isComparing && (await isIdleSince(link, archive, newest)))
      return pointsOf(history, before, newest, nowMs, window);
    const [wanted, advice] = isComparing
      ? ['the backup that the newest recovery points need', 'let torc backup follow finish it']
      : [`a recovery point after ${timeText(window.toMs)}`, `check that torc backup follow ${location} is running`];
    if (performance.now() - beganMs > MAX_WAIT_MS)
      throw new BackupError(`gave up waiting for ${wanted}, and changed nothing: ${advice}, and try again`);
    if (attempt === 0) note(`waiting for ${wanted}`);
    await sleep(POLL_MS);
  }
}

/** The follower adds no point while nothing changes. */
async function isIdleSince(link: NodeConnections, archive: BackupArchive, point: ListedPoint): Promise<boolean> {
  const { cursors } = await readPoint(archive, point);
  const read = await retryOnTransientBackupError(() => new FollowedStore(link, () => {}).namesAfter(cursors));
  return typeof read !== 'string' && read.names.length === 0;
}

function pointsOf(
  history: PointHistory,
  before: ListedPoint,
  after: ListedPoint,
  knownUntilMs: number,
  { fromMs, toMs }: UndoWindow,
): UndoPoints {
  const missingMs = history.missingTimes.find((timeMs) => timeMs > before.timeMs);
  if (missingMs !== undefined) {
    throw new BackupError(
      `the recovery point ${timeText(missingMs)} is missing, so later writes are unknown: restore into another store instead`,
    );
  }
  const gap = history.gapAt(fromMs);
  if (gap !== undefined)
    throw new BackupError(`${gap}, so the state before the window is unknown: use --from ${timeText(before.timeMs)}`);
  const comparison = history.points.findLast(({ takenMs, previousMs }) => previousMs === 0 && takenMs > toMs);
  return { history, before, after, knownUntilMs, laterComparisonMs: comparison?.takenMs };
}

/** Rejects unless the feeds of these databases have run without interruption since the end of the window. */
export async function requireFeedsSinceWindow(
  link: NodeConnections,
  archive: BackupArchive,
  { history }: UndoPoints,
  { toMs }: UndoWindow,
  databases: readonly number[],
): Promise<void> {
  const [{ cursors }, store] = [await readPoint(archive, history.pointAt(toMs)), new FollowedStore(link, () => {})];
  for (const db of databases) {
    if (await retryOnTransientBackupError(() => store.hasFeedRunSince(db, cursors[db] ?? ''))) continue;
    throw new BackupError(
      `some keys may have been deleted again after the window, so nothing was changed: the change feed of database ${db} has been stopped or restarted since. Restore into another store, and copy the keys that you need`,
    );
  }
}
