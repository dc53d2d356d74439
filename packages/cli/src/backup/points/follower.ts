/**
 * `torc backup follow`: takes a recovery point at each interval. In the background it copies the snapshots of some
 * points into backups, and prunes.
 *
 * 1. The branch moves on only when a point is durable. After any failure, the next attempt starts from the same
 *    cursors.
 * 2. The location has the state of the branch's snapshot, so that collections can be stored as patches to it.
 * 3. A point whose changes are unknown has no predecessor. It and its successors count only once a backup has the state
 *    of one of them.
 * 4. Nothing is started or written for a store that does not own the location.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { type PointSource, takePoint } from '@torc/server/backup/take-point';
import { AskError } from '@torc/server/net/ask-server';
import { sumBy } from '../../sum-by.ts';
import { countWithNounText, sizeText } from '../../table.ts';
import type { BackupArchive } from '../archive.ts';
import { BackupError, DamagedBackup, TransientBackupError, WrongStore } from '../backup-error.ts';
import { BackupCreator } from '../create.ts';
import type { Manifest, StoreSettings } from '../manifest.ts';
import { type NodeConnections, retryOnTransientBackupError } from '../node-connections.ts';
import { prune } from '../prune.ts';
import { requireOwnerIds } from '../store-id.ts';
import type { EntryReader } from '../stored-state.ts';
import { backupSummaryOf } from '../summary.ts';
import { timeText } from '../times.ts';
import { type FeedCursors, FollowedStore, type TimedSnapshot } from './followed-store.ts';
import { PointHistory } from './history.ts';
import type { PlacedKey } from './key-cursor.ts';
import { type PointTimes, readPoint, writePoint } from './point-file.ts';

/** A point that is later than three intervals, and than this, ends a gap. */
const MIN_GAP_MS = 15_000;
/**
 * The follower takes another backup after this many points, after `ageMs`, or when the points since the last backup
 * exceed both its size and `minBytes`.
 */
const BACKUP_AFTER = { points: 4320, minBytes: 32 * 1024 * 1024, ageMs: 86_400_000 };
const MAX_PRUNE_INTERVAL_MS = 3_600_000;
const MAX_BACKUP_RETRY_MS = 300_000;
/** The pause doubles from the first value, and reaches the second only while the location fails. */
const POINT_RETRY_MS = { first: 1000, last: 30_000 };
/** The previous snapshot keeps replaced tables on the nodes' disks, so it is freed after failures for this long. */
const MAX_UNUSED_SNAPSHOT_MS = 60_000;
const REPEAT_WARNING_MS = 60_000;

export interface FollowOptions {
  readonly intervalMs: number;
  readonly keepMs: number;
  /** It applies until the first backup is complete. */
  readonly takesOver: boolean;
  readonly report: (line: string) => void;
  readonly warn: (line: string) => void;
}

/** A chain of recovery points, each of which has the changes since the one before it. */
interface Branch {
  /** The time of its newest point. */
  pointMs: number;
  cursors: FeedCursors;
  /** Its newest snapshot, which is newer than its newest point while nothing changes. Undefined after a restart. */
  snapshot: TimedSnapshot | undefined;
  /** Its newest backup. */
  backup: { readonly id: string; readonly pointMs: number; readonly sizeBytes: number } | undefined;
  /** The points that a restore of the newest one would read. */
  added: { points: number; sizeBytes: number };
}

export class BackupFollower {
  readonly #link: NodeConnections;
  readonly #archive: BackupArchive;
  readonly #store: FollowedStore;
  readonly #options: FollowOptions;
  readonly #stopping = new AbortController();
  #takesOver: boolean;
  #branch: Branch | undefined;
  /** The latest time whose state is known to be that of a point. */
  #confirmedMs = 0;
  /** The time of the newest point, if that was missing at the start. */
  #missingMs = 0;
  #background: { readonly link: NodeConnections; readonly done: Promise<void> } | undefined;
  #backupRetry = { failures: 0, dueMs: 0 };
  #pruneDueMs = 0;
  #locationFailures = 0;
  #fatal: { readonly error: unknown } | undefined;
  readonly #warnedMs = new Map<string, number>();

  constructor(link: NodeConnections, archive: BackupArchive, options: FollowOptions) {
    this.#link = link;
    this.#archive = archive;
    this.#store = new FollowedStore(link, options.report);
    this.#options = options;
    this.#takesOver = options.takesOver;
  }

  /** Runs until `stop`. It rejects if the first point fails, or if the location turns out to be another store's. */
  async run(): Promise<void> {
    const { signal } = this.#stopping;
    try {
      await this.#link.firstPlan();
      await this.#resume();
      await retryOnTransientBackupError(() => this.#takePoint());
      for (let pauseMs = this.#options.intervalMs; ; pauseMs = await this.#tryPoint()) {
        await sleep(pauseMs, undefined, { signal });
      }
    } catch (error) {
      if (this.#fatal !== undefined) throw this.#fatal.error;
      if (!signal.aborted || !(error instanceof BackupError || (error as Error).name === 'AbortError')) throw error;
      await this.#recordIdleTime();
    } finally {
      this.stop();
      await this.#background?.done;
      await this.#branch?.snapshot?.kept.release();
    }
  }

  stop(): void {
    this.#stopping.abort();
    this.#link.cancel();
    this.#background?.link.cancel();
  }

  /** Continues from the newest point, if it can be restored with the present key alone. */
  async #resume(): Promise<void> {
    const archive = this.#archive;
    const newestBackup = await archive.newestIntact(this.#options.warn);
    const plan = await retryOnTransientBackupError(() => this.#store.plan());
    requireOwnerIds(archive.target.location, newestBackup, plan, this.#takesOver);
    const history = await PointHistory.read(archive);
    const newest = history.points.at(-1);
    this.#confirmedMs = newest?.timeMs ?? 0;
    this.#missingMs = history.missingNewestMs ?? 0;
    if (history.missingNewestMs !== undefined)
      this.#options.warn(`the recovery point ${timeText(history.missingNewestMs)} is missing`);
    if (newest === undefined || history.backupOf(newest) === undefined || this.#takesOver) return;
    const { backup, points } = history.lineageOf(newest);
    if (backup.keyId !== archive.target.keyId) return;
    try {
      const [{ cursors }, manifest] = [await readPoint(archive, newest), await archive.manifest(backup.id)];
      const added = { points: points.length - 1, sizeBytes: sumBy(points.slice(1), ({ sizeBytes }) => sizeBytes) };
      this.#branch = { pointMs: newest.timeMs, cursors, snapshot: undefined, backup: backupFieldOf(manifest), added };
      this.#options.report(`continuing from the recovery point ${timeText(newest.timeMs)}`);
    } catch (error) {
      if (!(error instanceof DamagedBackup)) throw error;
      this.#options.warn(error.message);
    }
  }

  /** Returns the time until the next attempt. */
  async #tryPoint(): Promise<number> {
    const [{ intervalMs }, beganMs] = [this.#options, performance.now()];
    try {
      await this.#takePoint();
      this.#locationFailures = 0;
      if (this.#warnedMs.delete('take a recovery point')) this.#options.report('taking recovery points again');
      return Math.max(0, intervalMs - (performance.now() - beganMs));
    } catch (error) {
      if (error instanceof WrongStore) throw error;
      this.#warnOfFailure('take a recovery point', error);
      const branch = this.#branch;
      if (branch?.snapshot !== undefined && Date.now() - branch.snapshot.timeMs > intervalMs + MAX_UNUSED_SNAPSHOT_MS) {
        const { kept } = branch.snapshot;
        branch.snapshot = undefined;
        await kept.release();
      }
      const firstMs = Math.min(intervalMs, POINT_RETRY_MS.first);
      if (error instanceof TransientBackupError) {
        this.#store.turnToNextMember();
        return firstMs;
      }
      // Pruning may be what frees the location's disk.
      this.#startBackground(undefined);
      this.#locationFailures += 1;
      return Math.min(POINT_RETRY_MS.last, firstMs * 2 ** (this.#locationFailures - 1));
    }
  }

  async #takePoint(): Promise<void> {
    const taken: TimedSnapshot[] = [];
    try {
      const { cursor, snapshot, names } = await takePoint(this.#sourceInto(taken), this.#branch?.cursors);
      const databases = snapshot.plan.databases.map(({ db }) => String(db));
      if (!isDeepStrictEqual(databases.toSorted(), Object.keys(cursor).sort())) {
        await this.#replaceBranch(undefined);
        throw new TransientBackupError('the number of databases has changed');
      }
      const branch = await (names === undefined
        ? this.#beginBranch(cursor, snapshot)
        : this.#extendBranch(cursor, snapshot, names));
      this.#confirmedMs = snapshot.timeMs;
      this.#startBackground(this.#isBackupDue(branch) ? branch : undefined);
      // Writes that are still hints are in no point.
      if (branch.backup === undefined || Object.keys(snapshot.plan.hints).length > 0) return;
      await this.#link.broadcast(snapshot.plan, [
        'TORC.BACKUP',
        'POINT',
        String(Math.max(0, Date.now() - snapshot.timeMs)),
      ]);
    } finally {
      await Promise.all(taken.map(({ kept }) => kept.release()));
    }
  }

  #sourceInto(taken: TimedSnapshot[]): PointSource<FeedCursors, PlacedKey, TimedSnapshot> {
    const [store, archive] = [this.#store, this.#archive];
    return {
      cursor: async () => {
        const [newest, plan] = [await archive.newestIntact(() => {}), await store.plan()];
        requireOwnerIds(archive.target.location, newest, plan, this.#takesOver);
        return store.cursors(plan);
      },
      namesAfter: async (cursors) => {
        const read = await store.namesAfter(cursors);
        if (typeof read !== 'string') return read;
        this.#options.report(`comparing all keys, because ${read}`);
        await this.#replaceBranch(undefined);
        return undefined;
      },
      snapshot: async () => {
        const snapshot = await store.snapshot(this.#confirmedMs);
        taken.push(snapshot);
        return snapshot;
      },
    };
  }

  async #beginBranch(cursors: FeedCursors, snapshot: TimedSnapshot): Promise<Branch> {
    await this.#write(undefined, cursors, snapshot, snapshot.settings, undefined);
    snapshot.kept.retain();
    const branch = {
      pointMs: snapshot.timeMs,
      cursors,
      snapshot,
      backup: undefined,
      added: { points: 0, sizeBytes: 0 },
    };
    await this.#replaceBranch(branch);
    return branch;
  }

  async #replaceBranch(branch: Branch | undefined): Promise<void> {
    const old = this.#branch;
    this.#branch = branch;
    await old?.snapshot?.kept.release();
  }

  async #extendBranch(cursors: FeedCursors, snapshot: TimedSnapshot, names: readonly PlacedKey[]): Promise<Branch> {
    const branch = this.#branch as Branch;
    const earlier = branch.snapshot;
    const settings = isDeepStrictEqual(earlier?.settings, snapshot.settings) ? undefined : snapshot.settings;
    // No change has been missed, however long ago the last point was taken.
    if (names.length === 0 && settings === undefined) this.#confirmedMs = snapshot.timeMs;
    else {
      const sizeBytes = await this.#store.readChanges(names, snapshot.kept, earlier?.kept, (changes) =>
        this.#write(branch, cursors, snapshot, settings, names.length === 0 ? undefined : changes),
      );
      branch.pointMs = snapshot.timeMs;
      branch.added = { points: branch.added.points + 1, sizeBytes: branch.added.sizeBytes + sizeBytes };
    }
    snapshot.kept.retain();
    [branch.cursors, branch.snapshot] = [cursors, snapshot];
    await earlier?.kept.release();
    return branch;
  }

  #write(
    previous: Branch | undefined,
    cursors: FeedCursors,
    { timeMs, takenMs, plan: { hints, unreachable } }: TimedSnapshot,
    settings: StoreSettings | undefined,
    changes: EntryReader | undefined,
  ): Promise<number> {
    const isLate = timeMs - this.#confirmedMs > Math.max(MIN_GAP_MS, 3 * this.#options.intervalMs);
    const followsLoss = this.#confirmedMs < this.#missingMs;
    const gapFromMs =
      followsLoss || (isLate && (previous === undefined || changes !== undefined)) ? this.#confirmedMs : 0;
    const times: PointTimes = { timeMs, takenMs, previousMs: previous?.pointMs ?? 0, gapFromMs };
    const header = { cursors, backup: previous?.backup?.id ?? null, settings, hints, unreachable };
    return writePoint(this.#archive, times, header, changes);
  }

  /** Without this point, the idle time before a stop would later look like a gap. */
  async #recordIdleTime(): Promise<void> {
    const branch = this.#branch;
    if (branch?.snapshot === undefined || branch.snapshot.timeMs === branch.pointMs) return;
    await this.#write(branch, branch.cursors, branch.snapshot, undefined, undefined);
  }

  #isBackupDue({ backup, added }: Branch): boolean {
    if (Date.now() < this.#backupRetry.dueMs) return false;
    if (backup === undefined) return true;
    const isOld = Date.now() - backup.pointMs >= Math.min(BACKUP_AFTER.ageMs, this.#options.keepMs / 2);
    const isLarge = added.sizeBytes >= Math.max(BACKUP_AFTER.minBytes, backup.sizeBytes);
    return added.points >= BACKUP_AFTER.points || isLarge || (isOld && added.points > 0);
  }

  /** Until the location has been taken over, pruning would treat the earlier store's points as this one's. */
  get #isPruneDue(): boolean {
    return !this.#takesOver && Date.now() >= this.#pruneDueMs;
  }

  /** Backs up the branch, if one is given, and prunes if that is due. */
  #startBackground(branch: Branch | undefined): void {
    if (this.#background !== undefined || this.#stopping.signal.aborted) return;
    if (branch === undefined && !this.#isPruneDue) return;
    const link = this.#link.fork();
    const work = async (): Promise<void> => {
      try {
        if (branch !== undefined) await this.#backUp(link, branch);
        if (this.#isPruneDue) await this.#prune();
      } catch (error) {
        if (!this.#stopping.signal.aborted || !(error instanceof BackupError)) this.#fatal = { error };
        this.stop();
      }
    };
    const done = work().finally(() => {
      link.close();
      this.#background = undefined;
    });
    this.#background = { link, done };
  }

  async #backUp(link: NodeConnections, branch: Branch): Promise<void> {
    const { report, warn, intervalMs } = this.#options;
    const [{ kept, settings }, { pointMs, added }] = [branch.snapshot as TimedSnapshot, branch];
    const point = { timeMs: pointMs, snapshot: kept.retain().plan, settings };
    try {
      const options = { point, verifies: true, takesOver: this.#takesOver, note: warn };
      const manifest = await new BackupCreator(link, this.#archive, options).run();
      const { id, keys, addedBytes } = backupSummaryOf(manifest);
      [branch.backup, this.#takesOver, this.#backupRetry] = [backupFieldOf(manifest), false, { failures: 0, dueMs: 0 }];
      branch.added = {
        points: branch.added.points - added.points,
        sizeBytes: branch.added.sizeBytes - added.sizeBytes,
      };
      report(
        `created the backup ${id} of the recovery point ${timeText(pointMs)}: ${countWithNounText(keys, 'key')}, ${sizeText(addedBytes)} added`,
      );
    } catch (error) {
      if (error instanceof WrongStore) throw error;
      this.#warnOfFailure('create a backup', error);
      const { failures } = this.#backupRetry;
      const pauseMs = Math.min(MAX_BACKUP_RETRY_MS, intervalMs * (2 ** failures - 1));
      this.#backupRetry = { failures: failures + 1, dueMs: Date.now() + pauseMs };
    } finally {
      await kept.release();
    }
  }

  async #prune(): Promise<void> {
    const { keepMs, report } = this.#options;
    const branch = this.#branch;
    const pointMs = branch?.backup && branch.pointMs;
    this.#pruneDueMs = Date.now() + Math.min(MAX_PRUNE_INTERVAL_MS, keepMs / 4);
    try {
      // A backup is the only repair for points that have been deleted from outside.
      if (branch && pointMs && (await PointHistory.read(this.#archive)).backupOf({ timeMs: pointMs }) === undefined) {
        this.#options.warn('files of the newest recovery points are missing: creating a new backup');
        branch.backup = undefined;
      }
      const options = { keep: { forMs: keepMs }, sparesCreated: true, isDryRun: false, nowMs: Date.now() };
      const { deleted, deletedPoints, freedBytes } = await prune(this.#archive, options);
      if (freedBytes === 0) return;
      report(
        `pruned ${countWithNounText(deletedPoints, 'recovery point')} and ${countWithNounText(deleted.length, 'backup')}: ${sizeText(freedBytes)}`,
      );
    } catch (error) {
      this.#warnOfFailure('prune', error);
    }
  }

  /** Throws an error that is not an expected failure, and any error after `stop`. */
  #warnOfFailure(action: string, error: unknown): void {
    if (this.#stopping.signal.aborted) throw error instanceof AskError ? new BackupError(error.message) : error;
    if (!(error instanceof BackupError || error instanceof AskError)) throw error;
    if (Date.now() - (this.#warnedMs.get(action) ?? 0) < REPEAT_WARNING_MS) return;
    this.#warnedMs.set(action, Date.now());
    this.#options.warn(`cannot ${action}, and will try again: ${error.message}`);
  }
}

function backupFieldOf({ id, point, shares }: Manifest): Branch['backup'] {
  const parts = shares.flatMap(({ layers }) => layers.flat());
  return { id, pointMs: point?.timeMs ?? 0, sizeBytes: sumBy(parts, ({ sizeBytes }) => sizeBytes) };
}
