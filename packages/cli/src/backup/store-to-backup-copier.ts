/**
 * Copies all shares of a store.
 *
 * 1. A share counts as copied only if its leader confirmed that the snapshot has exactly the planned key range.
 * 2. A share that was split meanwhile is replaced by its pieces. After a change of a layout, the copy starts again
 *    with the new plan, and keeps only the shares that are in both plans.
 * 3. The result is returned only if the copied shares cover every database exactly once.
 * 4. In a ring that runs commands across slots, all shares come from one joint snapshot. If a part of it is lost, or if
 *    the ring begins to run such commands meanwhile, the copy starts again and keeps nothing.
 */
import type { BackupPlan, BackupPlanPartition } from '@torc/server/admin/backup-plan';
import { HASH_RING_POSITION_COUNT } from '@torc/server/backup/digest-list';
import { type BackupPartition, backupPartitionName } from '@torc/server/backup/backup-partition';
import type { ProgressState } from '../work-progress.ts';
import { sumBy } from '../sum-by.ts';
import {
  BackupError,
  DamagedBackup,
  LayoutChanged,
  NeedsJointSnapshot,
  PartitionChangedError,
  TransientBackupError,
} from './backup-error.ts';
import { coversKeyRangeExactly, backupPartitionsOverlap } from './coverage.ts';
import { inParallel } from './in-parallel.ts';
import { withJointSnapshot } from './joint-snapshot.ts';
import type { BackedUpPartition } from './manifest.ts';
import { retryOnTransientBackupError } from './node-connections.ts';
import { type PartitionCopierDependencies, PartitionCopier } from './partition-copier.ts';
import { findDamage } from './verify.ts';

const SHARES_AT_ONCE = 4;
/** A layout change has up to two switches. */
const MAX_RESTARTS = 4;
const MAX_JOINT_ATTEMPTS = 5;

export interface StoreToBackupCopierDependencies extends PartitionCopierDependencies {
  readonly verifies: boolean;
  note(line: string): void;
}

export class StoreToBackupCopier {
  /** How long the joint snapshot paused commands across slots. Undefined if none was needed. */
  pauseMs: number | undefined;
  readonly #ports: StoreToBackupCopierDependencies;
  readonly #bases: ReadonlyMap<string, BackedUpPartition>;
  #plan: BackupPlan;
  /** The progress of the latest attempt for each share. */
  readonly #attempts = new Map<BackupPartition, PartitionCopier['progress']>();
  /** The shares of the current plan that have been copied. */
  #copied: BackupPartition[] = [];
  /** The result for each share that has been copied under any plan, by name. */
  readonly #finished = new Map<string, BackedUpPartition[]>();

  /** `bases` has the shares of the previous backup, by name. */
  constructor(ports: StoreToBackupCopierDependencies, plan: BackupPlan, bases: ReadonlyMap<string, BackedUpPartition>) {
    this.#ports = ports;
    this.#plan = plan;
    this.#bases = bases;
  }

  get progress(): ProgressState {
    const attempts = [...this.#attempts.values()];
    const doneBytes = sumBy(attempts, ({ dataBytes }) => dataBytes);
    const doneKeys = sumBy(attempts, ({ keys }) => sumBy(Object.values(keys), Number));
    const expectedKeys = sumBy(this.#plan.databases, ({ keys }) => keys);
    const totalBytes = doneKeys === 0 ? undefined : doneBytes * Math.max(1, expectedKeys / doneKeys);
    return { doneBytes, totalBytes, detail: `${doneKeys.toLocaleString('en-US')} keys` };
  }

  /** The latest plan. */
  get plan(): BackupPlan {
    return this.#plan;
  }

  /** Returns the shares that have keys. */
  async run(): Promise<BackedUpPartition[]> {
    try {
      if (this.#plan.needsJointSnapshot !== true) return await this.#copyOneByOne();
    } catch (error) {
      if (!(error instanceof NeedsJointSnapshot)) throw error;
      this.#ports.note('the ring has begun to run commands across slots: starting the backup again');
    }
    for (let count = 1; ; count += 1) {
      const copy = await withJointSnapshot(this.#ports.link, ({ shares, pauseMs }) => {
        this.pauseMs = pauseMs;
        return this.#copyJoint(shares);
      });
      if (!(copy instanceof TransientBackupError)) return copy;
      if (count === MAX_JOINT_ATTEMPTS) throw copy;
      this.#ports.note(`${copy.message}: starting the backup again`);
    }
  }

  /** Resolves to the error if another joint snapshot may succeed. */
  async #copyJoint(shares: readonly BackupPlanPartition[]): Promise<BackedUpPartition[] | TransientBackupError> {
    const { link } = this.#ports;
    this.#attempts.clear();
    const copy = (share: BackupPlanPartition): Promise<BackedUpPartition[]> =>
      this.#copyOnto(this.#bases.get(backupPartitionName(share)), share);
    try {
      // The manifest records the layouts, which may have changed since the first plan.
      const names = new Set(this.#plan.shares.map(backupPartitionName));
      if (!shares.every((share) => names.has(backupPartitionName(share)))) this.#plan = await link.plan();
      const stored = await inParallel(shares, SHARES_AT_ONCE, copy);
      this.#requireCoverage(shares);
      return stored.flat();
    } catch (error) {
      if (!(error instanceof TransientBackupError)) throw error;
      return error;
    }
  }

  async #copyOneByOne(): Promise<BackedUpPartition[]> {
    for (let restarts = 0; ; restarts += 1) {
      try {
        return await this.#copyAll();
      } catch (error) {
        if (!(error instanceof LayoutChanged) || restarts === MAX_RESTARTS) throw error;
      }
      const planned = new Set(this.#plan.shares.map(backupPartitionName));
      for (const share of this.#attempts.keys()) {
        if (!planned.has(backupPartitionName(share)) || !this.#finished.has(backupPartitionName(share)))
          this.#attempts.delete(share);
      }
      this.#copied = [];
    }
  }

  async #copyAll(): Promise<BackedUpPartition[]> {
    const stored = await inParallel(this.#plan.shares, SHARES_AT_ONCE, (share) => this.#copy(share));
    this.#requireCoverage(this.#copied);
    return stored.flat();
  }

  #requireCoverage(copied: readonly BackupPartition[]): void {
    const databases = this.#plan.databases.map(({ db }) => db);
    if (coversKeyRangeExactly(copied, { databases, first: 0, last: HASH_RING_POSITION_COUNT - 1 })) return;
    throw new BackupError('the partitions that were copied do not cover the ring: run the backup again');
  }

  async #copy(share: BackupPlanPartition): Promise<BackedUpPartition[]> {
    const stored: BackedUpPartition[] = [];
    const pieces = await retryOnTransientBackupError(async () => {
      try {
        const name = backupPartitionName(share);
        const copy = this.#finished.get(name) ?? (await this.#copyOnto(this.#bases.get(name), share));
        this.#finished.set(name, copy);
        stored.push(...copy);
        this.#copied.push(share);
        return [];
      } catch (error) {
        if (!(error instanceof PartitionChangedError)) throw error;
        if (this.#piecesOf(share).length === 0) this.#plan = await this.#ports.link.plan();
        // Without pieces, either the leader or the node that was asked has not learned the new topology yet.
        if (this.#piecesOf(share).length === 0) throw error;
        return this.#piecesOf(share);
      }
    });
    if (pieces.length > 0) this.#attempts.delete(share);
    for (const piece of pieces) stored.push(...(await this.#copy(piece)));
    return stored;
  }

  /** Returns the shares that have replaced this one in the latest plan, or none if that plan still has it. */
  #piecesOf(share: BackupPartition): BackupPlanPartition[] {
    const pieces = this.#plan.shares.filter((other) => backupPartitionsOverlap(other, share));
    if (coversKeyRangeExactly(pieces, share)) return pieces.length > 1 ? pieces : [];
    throw new LayoutChanged('the layouts of databases kept changing during the backup: run it again');
  }

  /** If the base turns out to be damaged, the share is copied whole. */
  async #copyOnto(base: BackedUpPartition | undefined, share: BackupPlanPartition): Promise<BackedUpPartition[]> {
    const { archive, link, verifies } = this.#ports;
    try {
      const copy = new PartitionCopier(this.#ports, share, base);
      this.#attempts.set(share, copy.progress);
      const stored = await copy.run();
      if (stored === undefined) return [];
      const [problem] = verifies ? await findDamage(archive, [stored], () => link.throwIfCancelled()) : [];
      if (problem !== undefined) throw new DamagedBackup(problem);
      return [stored];
    } catch (error) {
      if (!(error instanceof DamagedBackup) || base === undefined) throw error;
      this.#ports.note(`${error.message}: copying its keys again`);
      return this.#copyOnto(undefined, share);
    }
  }
}
