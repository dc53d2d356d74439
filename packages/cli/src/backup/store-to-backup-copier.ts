/**
 * Copies all shares of a store.
 *
 * 1. A share counts as copied only if its leader confirmed that the snapshot has exactly the planned key range.
 * 2. The result is returned only if the copied shares cover every database exactly once.
 * 3. In a ring, all shares come from one joint snapshot. If a part of it is lost, the copy starts again and keeps
 *    nothing. A ring of release 0.6 may offer only single shares, and the same happens if its partitions change.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import type { BackupPlan, BackupPlanPartition, JointSnapshotPlan } from '@torc/server/admin/backup-plan';
import { HASH_RING_POSITION_COUNT } from '@torc/server/backup/digest-list';
import { type BackupPartition, backupPartitionName } from '@torc/server/backup/backup-partition';
import type { ProgressState } from '../work-progress.ts';
import { retry, RETRY_POLICIES } from '../retry.ts';
import { sumBy } from '../sum-by.ts';
import {
  BackupError,
  DamagedBackup,
  NeedsJointSnapshot,
  PartitionChangedError,
  TransientBackupError,
} from './backup-error.ts';
import { coversKeyRangeExactly } from './coverage.ts';
import { inParallel } from './in-parallel.ts';
import { withJointSnapshot } from './joint-snapshot.ts';
import type { BackedUpPartition } from './manifest.ts';
import { retryOnTransientBackupError } from './node-connections.ts';
import { type PartitionCopierDependencies, PartitionCopier } from './partition-copier.ts';
import { findDamage } from './verify.ts';

const SHARES_AT_ONCE = 4;
const MAX_ATTEMPTS = 5;
/** The time for all members to learn of the new partitions. */
const NEW_PLAN_DELAY_MS = 2000;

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

  /** Like `run`, for a snapshot that the caller keeps. It cannot start again. */
  async runOn({ shares }: JointSnapshotPlan): Promise<BackedUpPartition[]> {
    const copy = await this.#copyAll(shares);
    if (copy instanceof TransientBackupError) throw copy;
    return copy;
  }

  /** Returns the shares that have keys. */
  async run(): Promise<BackedUpPartition[]> {
    const { link } = this.#ports;
    const copyJoint = ({ shares, pauseMs }: JointSnapshotPlan): Promise<BackedUpPartition[] | TransientBackupError> => {
      this.pauseMs = pauseMs;
      return this.#copyAll(shares);
    };
    let isJoint = this.#plan.needsJointSnapshot === true;
    for (let count = 1; ; count += 1) {
      const copy = await (isJoint ? withJointSnapshot(link, copyJoint) : this.#copyAll(this.#plan.shares));
      if (!(copy instanceof TransientBackupError)) return copy;
      if (count === MAX_ATTEMPTS || !(isJoint || copy instanceof PartitionChangedError)) throw copy;
      this.#ports.note(`${copy.message}: starting the backup again`);
      isJoint ||= copy instanceof NeedsJointSnapshot;
      if (isJoint) continue;
      await sleep(NEW_PLAN_DELAY_MS);
      this.#plan = await retryOnTransientBackupError(() => link.plan());
      isJoint = this.#plan.needsJointSnapshot === true;
    }
  }

  /** Resolves to the error if another attempt may succeed. */
  async #copyAll(shares: readonly BackupPlanPartition[]): Promise<BackedUpPartition[] | TransientBackupError> {
    this.#attempts.clear();
    const copy = (share: BackupPlanPartition): Promise<BackedUpPartition[]> => {
      const attempt = (): Promise<BackedUpPartition[]> =>
        this.#copyOnto(this.#bases.get(backupPartitionName(share)), share);
      return share.snapshot === undefined ? retry(RETRY_POLICIES.backupNode, mayRepeat, attempt) : attempt();
    };
    try {
      // The manifest records the layouts, which may have changed since the first plan.
      const names = new Set(this.#plan.shares.map(backupPartitionName));
      if (!shares.every((share) => names.has(backupPartitionName(share)))) this.#plan = await this.#ports.link.plan();
      const stored = await inParallel(shares, SHARES_AT_ONCE, copy);
      const databases = this.#plan.databases.map(({ db }) => db);
      if (!coversKeyRangeExactly(shares, { databases, first: 0, last: HASH_RING_POSITION_COUNT - 1 }))
        throw new BackupError('the partitions that were copied do not cover the ring: run the backup again');
      return stored.flat();
    } catch (error) {
      if (!(error instanceof TransientBackupError)) throw error;
      return error;
    }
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

function mayRepeat(error: unknown): boolean {
  return error instanceof TransientBackupError && !(error instanceof PartitionChangedError);
}
