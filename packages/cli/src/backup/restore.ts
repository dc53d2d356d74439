/** `torc backup restore`: checks the target, sets its layouts, and writes keys, settings and users. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupPlan } from '@torc/server/admin/backup-plan';
import { isLastBackupEntryOfKey } from '@torc/server/backup/entry';
import type { DatabaseStatus } from '@torc/server/status';
import { BudgetWatch } from '../budget/budget-watch.ts';
import { LoadSize } from '../budget/load-size.ts';
import { waitForShardingLayoutChanges } from '../layout/wait-for-layouts.ts';
import { MembershipChangePoller, sendAdminCommandForJson } from '../membership-changes/ask-changes.ts';
import { restoreFunctionLibraries, restoreUsers } from './users-and-libraries.ts';
import { BackupError, FullBudget } from './backup-error.ts';
import { inParallel } from './in-parallel.ts';
import type { EncodedBackupEntry } from './layer.ts';
import { readLastWrites, requireCurrentRelease } from './live-keys.ts';
import { type NodeConnections, retryOnTransientBackupError } from './node-connections.ts';
import { type KeyOutcome, PartitionRestorer, type RestoreJob } from './partition-restorer.ts';
import { restoreIndexes } from './restore-indexes.ts';
import { restoreLevels } from './restore-levels.ts';
import {
  hasExpired,
  type KeySelection,
  selectedEntryFilter,
  type StoredShare,
  type StoredState,
} from './stored-state.ts';

const SHARES_AT_ONCE = 8;
/** Followers count their keys a moment after a flush, so a target with keys is checked again after this pause. */
const RECOUNT_MS = 500;

export interface RestoreOptions {
  /** Undefined for all. Only a restore of all keys includes users and function libraries. */
  readonly databases: readonly number[] | undefined;
  /** Restores only the keys that begin with it, and no levels or indexes. */
  readonly prefix?: Uint8Array | undefined;
  /** What happens if the target has keys. */
  readonly existing: 'refuse' | 'keep' | 'replace';
  readonly keepsLayouts: boolean;
  /** Whether to add users even to a target that has keys, where they may have been deleted on purpose. */
  readonly addsUsers?: boolean;
}

/** The field names are public. */
export interface RestoreReport {
  /** The backup that was restored, or that the recovery point builds on. */
  readonly id: string;
  /** The number of selected keys in the backup: the sum of the written, kept, uncertain and expired keys. */
  readonly keys: number;
  /** Null, like `keptKeys`, if a node of release 0.6 may have kept keys. */
  readonly writtenKeys: number | null;
  /** The keys that the target already had, and that were not changed. */
  readonly keptKeys: number | null;
  /** The keys that were either written or kept. Their request was repeated, because its reply had been lost. */
  readonly uncertainKeys: number;
  readonly expiredKeys: number;
  /** The parts of the target that differ from the backup, and were not changed. */
  readonly kept: { layouts: readonly number[] } & Record<'indexes' | 'libraries' | 'users', readonly string[]>;
  readonly addedUsers: readonly string[];
  /** The users that the target lacks, and that were not added because it has keys. */
  readonly omittedUsers: readonly string[];
  /** The data that the target has evicted, or cannot hold. If there is any, the restore has failed. */
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

type KeyCounts = Record<KeyOutcome, number>;
type UserReport = Pick<RestoreReport, 'addedUsers' | 'omittedUsers'>;

export class BackupRestorer {
  /** The shares that have keys to restore. */
  readonly shares: readonly StoredShare[];
  readonly #link: NodeConnections;
  readonly #state: StoredState;
  readonly #options: RestoreOptions;
  readonly #databases: StoredState['databases'];
  readonly #selection: KeySelection;
  readonly #isWhole: boolean;

  constructor(link: NodeConnections, state: StoredState, options: RestoreOptions) {
    this.#link = link;
    this.#state = state;
    this.#options = options;
    this.#databases = state.databases.filter(({ db }) => options.databases?.includes(db) ?? true);
    this.#selection = { databases: this.#databases.map(({ db }) => db), prefix: options.prefix };
    this.#isWhole = options.databases === undefined && options.prefix === undefined;
    this.shares = state.shares.filter(({ keys }) => this.#databases.some(({ db }) => db in keys));
  }

  /** Rejects if the backup must not be restored into this target. It changes nothing. */
  async check(): Promise<BackupPlan> {
    let plan = await this.#link.firstPlan();
    for (const { db, keys, conflict } of this.#databases) {
      const found = plan.databases.find((database) => database.db === db);
      if (keys === 0 || found?.conflict === conflict) continue;
      const [here, there] = [conflict, found?.conflict ?? 'none'];
      throw new BackupError(
        `database ${db} has the conflict rule "${here}" in the backup, but "${there}" in the target: start the target with the same --bucket, or omit the database with --databases`,
      );
    }
    if (this.#options.existing === 'keep') this.#requireSameBackup(plan);
    if (this.#options.existing !== 'refuse' || this.#occupied(plan).length === 0) return plan;
    await sleep(RECOUNT_MS);
    plan = await this.#link.plan();
    const occupied = this.#occupied(plan);
    if (occupied.length === 0) return plan;
    throw new BackupError(
      `the target has keys in database ${occupied.join(', ')}, so nothing was restored: flush it, or use --resume to keep its keys, or --replace to overwrite them`,
    );
  }

  /** Reports what `write` would do with keys and users, and changes nothing. */
  async preview(onDone: (sizeBytes: number) => void): Promise<RestoreReport> {
    const plan = await this.check();
    const keepsExisting = this.#options.existing === 'keep';
    if (keepsExisting) requireCurrentRelease(plan, '--dry-run with --resume');
    const counts = { written: 0, kept: 0, uncertain: 0, expired: 0 };
    await this.#readSelected(onDone, async (entries) => {
      const keys = entries.filter(({ kind }) => isLastBackupEntryOfKey(kind));
      const [writes, nowMs] = [keepsExisting ? await readLastWrites(this.#link, plan, keys) : [], Date.now()];
      for (const [index, entry] of keys.entries())
        counts[writes[index]?.exists === true ? 'kept' : hasExpired(entry, nowMs) ? 'expired' : 'written'] += 1;
    });
    const kept = { layouts: [], indexes: [], libraries: [], users: [] };
    const users = await this.#restoreUsers(this.#addsUsers(plan), kept, true);
    return { id: this.#state.id, ...countsReport(counts), kept, ...users, problems: [], notes: this.#partialNotes() };
  }

  /** `onDone` receives the sizes of the entries that have been dealt with. */
  async write(onDone: (sizeBytes: number) => void): Promise<RestoreReport> {
    const [link, { id, option, timeMs }] = [this.#link, this.#state];
    const before = await this.check();
    const [layouts, addsUsers] = [await this.#setLayouts(before), this.#addsUsers(before)];
    const plan = await retryOnTransientBackupError(() => link.plan());
    const filled = this.#databases.filter(({ keys }) => keys > 0).map(({ db }) => db);
    const [problems, notes] = [new Set<string>(), [...this.#shardedTargetNotes(plan), ...this.#partialNotes()]];
    const replaces = this.#options.existing === 'replace';
    const budgets = await BudgetWatch.start({ ask: () => link.budgets(), note: (line) => notes.push(line), replaces });
    // The target's key counts are estimates, so even a target that seems empty keeps any key that it has.
    const mode = replaces ? 'replace' : plan.hasRecoveryCommands === true ? 'add' : 'keep';
    const counts = { written: 0, kept: 0, uncertain: 0, expired: 0 };
    const onKey: RestoreJob['onKey'] = (_, outcome) => void (counts[outcome] += 1);
    const job: RestoreJob = { link, ...this.#selection, mode, problems, onDone, onKey };
    const kept: RestoreReport['kept'] = { layouts, indexes: [], libraries: [], users: [] };
    try {
      await this.#announce(plan, timeMs);
      await inParallel(this.shares, SHARES_AT_ONCE, (share) => new PartitionRestorer(job, share).run(plan));
      // This precedes the users, whose passwords may lock this connection out.
      for (const problem of await budgets.finish(filled, () => this.#measure())) problems.add(problem);
      if (this.#options.prefix === undefined) notes.push(...(await this.#restoreSettings(kept, replaces)));
      await this.#announce(await retryOnTransientBackupError(() => link.plan()), 0);
      const users = await this.#restoreUsers(addsUsers, kept, false);
      const unknown = mode === 'keep' && this.#options.existing === 'keep' && { writtenKeys: null, keptKeys: null };
      return { id, ...countsReport(counts), ...unknown, kept, ...users, problems: [...problems], notes };
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      const again = `${option} ${replaces ? '--replace' : '--resume'}${addsUsers ? ' --users' : ''}`;
      const cause =
        error instanceof FullBudget ? await budgets.explainRejection(filled, await this.#measure()) : error.message;
      throw new BackupError(`${cause}\nThe restore is incomplete. To continue it, repeat it with ${again}`);
    }
  }

  /** Adds to `kept`, and returns warnings. */
  async #restoreSettings(kept: RestoreReport['kept'], replaces: boolean): Promise<string[]> {
    const [link, { libraries }] = [this.#link, this.#state];
    const warnings = await retryOnTransientBackupError(() => restoreLevels(link, this.#databases, replaces));
    kept.indexes = await retryOnTransientBackupError(() => restoreIndexes(link, this.#databases, replaces));
    if (this.#isWhole)
      kept.libraries = await retryOnTransientBackupError(() => restoreFunctionLibraries(link, libraries, replaces));
    return warnings;
  }

  #addsUsers(plan: BackupPlan): boolean {
    // `check` has found the databases empty if it refuses keys, and a whole restore covers all of them.
    const isEmpty = this.#options.existing === 'refuse' || plan.databases.every(({ keys }) => keys === 0);
    const isResumed = this.#options.existing === 'keep' && plan.unfinishedRestore?.backupMs === this.#state.timeMs;
    return this.#isWhole && (isEmpty || isResumed || this.#options.addsUsers === true);
  }

  async #restoreUsers(adds: boolean, kept: RestoreReport['kept'], isDryRun: boolean): Promise<UserReport> {
    if (!this.#isWhole) return { addedUsers: [], omittedUsers: [] };
    const { absent, differing } = await retryOnTransientBackupError(() =>
      restoreUsers(this.#link, this.#state.users, adds && !isDryRun),
    );
    kept.users = differing;
    return adds ? { addedUsers: absent, omittedUsers: [] } : { addedUsers: [], omittedUsers: absent };
  }

  /** Keys of two backups would mix, and could hold half of a command. */
  #requireSameBackup(plan: BackupPlan): void {
    const { backupMs, databases = [] } = plan.unfinishedRestore ?? {};
    if (backupMs === undefined || backupMs === this.#state.timeMs) return;
    if (!this.#occupied(plan).some((db) => databases.includes(db))) return;
    throw new BackupError(
      `the unfinished restore in the target is of the backup from ${new Date(backupMs).toISOString()}, so nothing was restored: choose that backup with --id, or that recovery point with --at, or flush the target`,
    );
  }

  /** Tells the members that the restore has begun, or with 0 that it has ended. */
  async #announce(plan: BackupPlan, backupMs: number): Promise<void> {
    const list = this.#databases.map(({ db }) => db).join();
    if (list !== '') await this.#link.broadcast(plan, ['TORC.BACKUP', 'RESTORING', String(backupMs), list]);
  }

  /** Reads the backup again, because its manifest lacks the size of each database. */
  async #measure(): Promise<LoadSize> {
    const size = new LoadSize();
    await this.#readSelected(
      () => {},
      (entries) => {
        for (const { db, key, value } of entries) size.addRecord(db, key.length + value.length);
      },
    );
    return size;
  }

  async #readSelected(
    onDone: (sizeBytes: number) => void,
    onEntries: (entries: EncodedBackupEntry[]) => void | Promise<void>,
  ): Promise<void> {
    await inParallel(this.shares, SHARES_AT_ONCE, async (share) => {
      const reader = share.open();
      const isWanted = selectedEntryFilter(this.#selection);
      for (let entries = await reader.take(); entries.length > 0; entries = await reader.take()) {
        this.#link.throwIfCancelled();
        for (const { bytes } of entries) onDone(bytes.length);
        await onEntries(entries.filter(isWanted));
      }
    });
  }

  #partialNotes(): string[] {
    const omitted = this.#state.databases.filter((one) => one.keys > 0 && !this.#databases.includes(one));
    if (omitted.length === 0) return [];
    return [
      `database ${omitted.map(({ db }) => db).join()} was not restored, and neither was its part of any command that used several databases`,
    ];
  }

  /** A standalone node's backup has no layouts to restore, although its programs may need one partition. */
  #shardedTargetNotes({ databases }: BackupPlan): string[] {
    const sharded = databases.filter(({ layout }) => layout === 'sharded').map(({ db }) => db);
    const list = this.#databases
      .filter(({ db, keys, layout }) => layout === null && keys > 0 && sharded.includes(db))
      .map(({ db }) => db)
      .join();
    if (list === '') return [];
    return [
      `database ${list} comes from a standalone node, and is sharded here: if its programs use keys of several slots in transactions or scripts, run torc db unshard ${list} before you admit them`,
    ];
  }

  #occupied({ databases }: BackupPlan): number[] {
    return databases
      .filter(({ db, keys }) => keys > 0 && this.#databases.some((one) => one.db === db))
      .map(({ db }) => db);
  }

  /** Returns the databases whose layouts still differ. Only a ring has layouts, and only empty ones are changed. */
  async #setLayouts(plan: BackupPlan): Promise<number[]> {
    const differing = this.#databases.filter(({ db, layout }) => {
      const present = plan.databases.find((database) => database.db === db)?.layout ?? null;
      return layout !== null && present !== null && layout !== present;
    });
    const occupied = this.#occupied(plan);
    const changing = differing.filter(({ db }) => !this.#options.keepsLayouts && !occupied.includes(db));
    for (const layout of ['sharded', 'unsharded']) {
      const databases = changing.flatMap((one) => (one.layout === layout ? [one.db] : []));
      const problem = databases.length === 0 ? undefined : await this.#changeLayout(databases, layout);
      if (problem === undefined) continue;
      throw new BackupError(
        `cannot make database ${databases.join()} ${layout}: ${problem}\nTry again, or use --keep-layouts`,
      );
    }
    return differing.filter((one) => !changing.includes(one)).map(({ db }) => db);
  }

  /**
   * Resolves when the change has ended, to the reason if it has failed. The node itself waits only briefly. There is no
   * time limit, because the change may be queued behind the copy of a large database. The progress line says so.
   */
  async #changeLayout(databases: readonly number[], layout: string): Promise<string | undefined> {
    const link = this.#link;
    const words = ['TORC.DB', 'LAYOUT', databases.join(), layout];
    const begun = await sendAdminCommandForJson<readonly DatabaseStatus[]>(link.endpoint, ...words);
    if ('refused' in begun) return begun.message;
    const poller = new MembershipChangePoller(link.endpoint);
    const all = await waitForShardingLayoutChanges(poller, begun, databases, () => link.throwIfCancelled()).catch(
      (error: unknown) => {
        if (!(error instanceof BackupError)) throw error;
        throw new BackupError(
          `${error.message}\nNo key was restored. The layout change continues in the background: torc db shows it, and torc db cancel ${databases.join()} ends it`,
        );
      },
    );
    return all.some((one) => databases.includes(one.db) && one.layout !== layout)
      ? 'the change was cancelled'
      : undefined;
  }
}

function countsReport(counts: KeyCounts): Pick<RestoreReport, 'keys' | `${KeyOutcome}Keys`> {
  const { written, kept, uncertain, expired } = counts;
  const keys = written + kept + uncertain + expired;
  return { keys, writtenKeys: written, keptKeys: kept, uncertainKeys: uncertain, expiredKeys: expired };
}
