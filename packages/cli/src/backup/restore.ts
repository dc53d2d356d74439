/** `torc backup restore`: checks the target, sets its layouts, and writes keys, settings and users. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupPlan } from '@torc/server/admin/backup-plan';
import type { DatabaseStatus } from '@torc/server/status';
import { BudgetWatch } from '../budget/budget-watch.ts';
import { LoadSize } from '../budget/load-size.ts';
import { sendAdminCommandForJson } from '../membership-changes/ask-changes.ts';
import { sumBy } from '../sum-by.ts';
import { restoreFunctionLibraries, restoreUsers } from './users-and-libraries.ts';
import type { BackupArchive } from './archive.ts';
import { BackupError, FullBudget } from './backup-error.ts';
import { inParallel } from './in-parallel.ts';
import { IncrementalLayerReader } from './layer.ts';
import type { Manifest, BackedUpPartition } from './manifest.ts';
import { type NodeConnections, retryOnTransientBackupError } from './node-connections.ts';
import { PartitionRestorer } from './partition-restorer.ts';
import { restoreIndexes } from './restore-indexes.ts';
import { restoreLevels } from './restore-levels.ts';

const SHARES_AT_ONCE = 8;
/** Followers count their keys a moment after a flush, so a target with keys is checked again after this pause. */
const RECOUNT_MS = 500;

export interface RestoreOptions {
  /** Undefined for a whole restore, which includes users and function libraries. */
  readonly databases: readonly number[] | undefined;
  /** What happens if the target has keys. */
  readonly existing: 'refuse' | 'keep' | 'replace';
  readonly keepsLayouts: boolean;
}

export interface RestoreReport {
  readonly id: string;
  /** The keys of the backup in the restored databases, including any that were kept or have expired. */
  readonly keys: number;
  /** The parts of the target that differ from the backup, and were not changed. */
  readonly kept: { layouts: readonly number[] } & Record<'indexes' | 'libraries' | 'users', readonly string[]>;
  /** The data that the target has evicted, or cannot hold. If there is any, the restore has failed. */
  readonly problems: readonly string[];
  readonly notes: readonly string[];
}

export class BackupRestorer {
  /** The shares that have keys to restore. */
  readonly shares: readonly BackedUpPartition[];
  readonly #link: NodeConnections;
  readonly #archive: BackupArchive;
  readonly #manifest: Manifest;
  readonly #options: RestoreOptions;
  readonly #databases: Manifest['databases'];

  constructor(link: NodeConnections, archive: BackupArchive, manifest: Manifest, options: RestoreOptions) {
    this.#link = link;
    this.#archive = archive;
    this.#manifest = manifest;
    this.#options = options;
    this.#databases = manifest.databases.filter(({ db }) => options.databases?.includes(db) ?? true);
    this.shares = manifest.shares.filter(({ keys }) => this.#databases.some(({ db }) => db in keys));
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

  /** `onDone` receives the sizes of the entries that have been dealt with. */
  async write(onDone: (sizeBytes: number) => void): Promise<RestoreReport> {
    const [link, { id, libraries, users }] = [this.#link, this.#manifest];
    const { databases: chosen, existing } = this.#options;
    const layouts = await this.#setLayouts(await this.check());
    const plan = await retryOnTransientBackupError(() => link.plan());
    const databases = this.#databases.map(({ db }) => db);
    const filled = this.#databases.filter(({ keys }) => keys > 0).map(({ db }) => db);
    const [problems, notes] = [new Set<string>(), [...this.#shardedTargetNotes(plan), ...this.#partialNotes()]];
    const replaces = existing === 'replace';
    const budgets = await BudgetWatch.start({ ask: () => link.budgets(), note: (line) => notes.push(line), replaces });
    // The target's key counts are estimates, so even a target that seems empty keeps any key that it has.
    const job = { link, archive: this.#archive, databases, keepsExisting: !replaces, problems, onDone };
    const kept: RestoreReport['kept'] = { layouts, indexes: [], libraries: [], users: [] };
    try {
      await this.#announce(plan, Math.floor(this.#manifest.startedMs));
      await inParallel(this.shares, SHARES_AT_ONCE, (share) => new PartitionRestorer(job, share).run(plan));
      // This precedes the users, whose passwords may lock this connection out.
      for (const problem of await budgets.finish(filled, () => this.#measure())) problems.add(problem);
      notes.push(...(await retryOnTransientBackupError(() => restoreLevels(link, this.#databases, replaces))));
      kept.indexes = await retryOnTransientBackupError(() => restoreIndexes(link, this.#databases, replaces));
      if (chosen === undefined)
        kept.libraries = await retryOnTransientBackupError(() => restoreFunctionLibraries(link, libraries, replaces));
      await this.#announce(await retryOnTransientBackupError(() => link.plan()), 0);
      if (chosen === undefined) kept.users = await retryOnTransientBackupError(() => restoreUsers(link, users));
    } catch (error) {
      if (!(error instanceof BackupError)) throw error;
      const again = `--id ${id} ${replaces ? '--replace' : '--resume'}`;
      const cause =
        error instanceof FullBudget ? await budgets.explainRejection(filled, await this.#measure()) : error.message;
      throw new BackupError(`${cause}\nThe restore is incomplete. To continue it, repeat it with ${again}`);
    }
    return { id, keys: sumBy(this.#databases, ({ keys }) => keys), kept, problems: [...problems], notes };
  }

  /** Keys of two backups would mix, and could hold half of a command. */
  #requireSameBackup(plan: BackupPlan): void {
    const { backupMs, databases = [] } = plan.unfinishedRestore ?? {};
    if (backupMs === undefined || backupMs === Math.floor(this.#manifest.startedMs)) return;
    if (!this.#occupied(plan).some((db) => databases.includes(db))) return;
    throw new BackupError(
      `the unfinished restore in the target is of the backup from ${new Date(backupMs).toISOString()}, so nothing was restored: choose that backup with --id, or flush the target`,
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
    const databases = new Set(this.#databases.map(({ db }) => db));
    await inParallel(this.shares, SHARES_AT_ONCE, async ({ layers }) => {
      const reader = new IncrementalLayerReader(this.#archive, layers);
      for (let entries = await reader.take(); entries.length > 0; entries = await reader.take()) {
        this.#link.throwIfCancelled();
        for (const { db, key, value } of entries) if (databases.has(db)) size.addRecord(db, key.length + value.length);
      }
    });
    return size;
  }

  #partialNotes(): string[] {
    const omitted = this.#manifest.databases.filter((one) => one.keys > 0 && !this.#databases.includes(one));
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
      const list = changing.flatMap((one) => (one.layout === layout ? [one.db] : [])).join();
      if (list === '') continue;
      const result = await sendAdminCommandForJson<readonly DatabaseStatus[]>(
        this.#link.endpoint,
        'TORC.DB',
        'LAYOUT',
        list,
        layout,
      );
      if (!('refused' in result)) continue;
      throw new BackupError(
        `cannot make database ${list} ${layout}: ${result.message}\nTry again, or use --keep-layouts`,
      );
    }
    return differing.filter((one) => !changing.includes(one)).map(({ db }) => db);
  }
}
