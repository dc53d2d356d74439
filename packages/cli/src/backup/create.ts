/** `torc backup create`: checks that the location belongs to the store, copies every share, and writes the manifest. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupPlan, JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { backupPartitionName } from '@torc/server/backup/backup-partition';
import { packageVersion } from '../version.ts';
import type { ProgressState } from '../work-progress.ts';
import { sumBy } from '../sum-by.ts';
import { readUsersAndLibraries } from './users-and-libraries.ts';
import { type BackupArchive, newBackupId, createPartExistsPredicate } from './archive.ts';
import { BackupError } from './backup-error.ts';
import { BackupFolder } from './backup-folder.ts';
import { type Manifest, backupPartsOf, type BackedUpPartition, type StoreSettings } from './manifest.ts';
import { type NodeConnections, retryOnTransientBackupError } from './node-connections.ts';
import { StoreToBackupCopier } from './store-to-backup-copier.ts';
import { type BackupLocationOwnerIds, requireOwnerIds, claimLocationForStore } from './store-id.ts';

/** A share with this many layers is copied whole again, which limits the memory and time of a restore. */
const MAX_LAYERS = 16;
/** Hints get this many pauses to reach their leaders before they are reported. */
const HINT_PAUSES = 6;
const HINT_PAUSE_MS = 500;

export interface CreateBackupOptions {
  readonly isFull?: boolean;
  /** Whether to read everything back before the manifest is written. */
  readonly verifies?: boolean;
  /** Whether to accept a location whose newest backup is of another store. */
  readonly takesOver?: boolean;
  /** The recovery point whose state is to be copied, instead of the present one. */
  readonly point?: CopiedPoint;
  readonly note: (line: string) => void;
}

export interface CopiedPoint {
  readonly timeMs: number;
  readonly snapshot: JointSnapshotPlan;
  readonly settings: StoreSettings;
}

export class BackupCreator {
  readonly #link: NodeConnections;
  readonly #archive: BackupArchive;
  readonly #options: CreateBackupOptions;
  #copy: StoreToBackupCopier | undefined;

  constructor(link: NodeConnections, archive: BackupArchive, options: CreateBackupOptions) {
    this.#link = link;
    this.#archive = archive;
    this.#options = options;
  }

  get progress(): ProgressState {
    return this.#copy?.progress ?? { doneBytes: 0 };
  }

  /** See `StoreToBackupCopier.pauseMs`. */
  get pauseMs(): number | undefined {
    return this.#copy?.pauseMs;
  }

  async run(): Promise<Manifest> {
    const startedMs = Date.now();
    const plan = await this.#planAfterHints();
    const folder = new BackupFolder(
      this.#archive,
      newBackupId(await this.#archive.folders(), startedMs),
      this.#options.note,
    );
    const manifest = await folder.fill(() => this.#writeParts(plan, folder, startedMs));
    if (Object.keys(plan.hints).length === 0) await this.#link.broadcast(plan, ['TORC.BACKUP', 'DONE']);
    return manifest;
  }

  /** A hint that is delivered before the first snapshot is in the backup. Later deliveries may or may not be. */
  async #planAfterHints(): Promise<BackupPlan> {
    let plan = await this.#link.firstPlan();
    for (let pauses = 0; pauses < HINT_PAUSES && Object.keys(plan.hints).length > 0; pauses += 1) {
      await sleep(HINT_PAUSE_MS);
      plan = await retryOnTransientBackupError(() => this.#link.plan());
    }
    return plan;
  }

  async #writeParts(plan: BackupPlan, folder: BackupFolder, startedMs: number): Promise<Manifest> {
    const [link, archive] = [this.#link, this.#archive];
    const { isFull = false, verifies = false, takesOver = false, point, note } = this.#options;
    const newest = await archive.newestIntact(note);
    const proposed = requireOwnerIds(archive.target.location, newest, plan, takesOver);
    await link.broadcast(plan, ['TORC.BACKUP', 'MARK', String(proposed.storeId)]);
    const { storeIds: idsBefore } = await retryOnTransientBackupError(() => link.plan());
    const owner = plan.storeIds.length === 0 ? this.#firstOwner(proposed, idsBefore) : proposed;
    const { users, libraries } =
      point?.settings ?? (await retryOnTransientBackupError(() => readUsersAndLibraries(link)));
    // A backup needs only one key, so that an old key can be discarded with the backups that were made with it.
    const base = isFull || newest?.keyId !== archive.target.keyId ? undefined : newest;
    this.#copy = new StoreToBackupCopier(
      { link, archive, folder, verifies, note },
      plan,
      await this.#extensibleShares(base),
    );
    const shares = await (point === undefined ? this.#copy.run() : this.#copy.runOn(point.snapshot));
    requireSameStore(plan.clusterId, idsBefore, await retryOnTransientBackupError(() => link.plan()));
    const keysIn = (db: number): number => sumBy(shares, ({ keys }) => keys[db] ?? 0);
    const databases = (point?.settings ?? this.#copy.plan).databases.map((database) => ({
      ...database,
      keys: keysIn(database.db),
    }));
    const { clusterId, hints, unreachable } = plan;
    const head = {
      id: folder.id,
      base: base?.id ?? null,
      startedMs,
      finishedMs: Date.now(),
      release: packageVersion(),
      keyId: archive.target.keyId,
    };
    return {
      ...head,
      clusterId,
      ...owner,
      databases,
      users,
      libraries,
      hints,
      unreachable,
      shares,
      point: point && pointFieldOf(point, shares),
    };
  }

  /** A node keeps the first id that it is given, which may come from a concurrent backup to another location. */
  #firstOwner(proposed: BackupLocationOwnerIds, storedIds: readonly number[]): BackupLocationOwnerIds {
    const [storedId] = storedIds;
    if (storedId !== undefined)
      return storedIds.includes(proposed.storeId) ? proposed : claimLocationForStore(storedId);
    this.#options.note("no node could record the store's id, so the next backup to this location needs --take-over");
    return proposed;
  }

  /** Returns the shares of `base` that may get another layer, by name. Pruning always keeps the newest backup. */
  async #extensibleShares(base: Manifest | undefined): Promise<Map<string, BackedUpPartition>> {
    if (base === undefined) return new Map();
    const isPresent = createPartExistsPredicate(await this.#archive.folders());
    const whole = base.shares.filter((share) => backupPartsOf([share]).every(isPresent));
    if (whole.length < base.shares.length)
      this.#options.note(`the backup ${base.id} lacks files: copying their keys again`);
    return new Map(whole.filter(isWorthExtending).map((share) => [backupPartitionName(share), share]));
  }
}

function pointFieldOf({ timeMs, snapshot }: CopiedPoint, stored: readonly BackedUpPartition[]): Manifest['point'] {
  const names = new Set(stored.map(backupPartitionName));
  const empty = snapshot.shares.filter((share) => !names.has(backupPartitionName(share)));
  return { timeMs, emptyShares: empty.map(({ databases, first, last }) => ({ databases, first, last })) };
}

/** Retries reconnect to the same address, where a node may have started with an empty disk meanwhile. */
function requireSameStore(clusterId: string | null, storeIds: readonly number[], after: BackupPlan): void {
  const isKnown = storeIds.length === 0 || storeIds.some((id) => after.storeIds.includes(id));
  if (after.clusterId === clusterId && (isKnown || after.unreachable.length > 0)) return;
  throw new BackupError(
    'the store was replaced, or became a ring, during the backup: check it, and run the backup again',
  );
}

/** Once the layers are twice the size of the data, a whole copy lets pruning free more than it costs. */
function isWorthExtending({ layers, dataBytes }: BackedUpPartition): boolean {
  return layers.length < MAX_LAYERS && sumBy(layers.flat(), ({ rawBytes }) => rawBytes) < 2 * dataBytes;
}
