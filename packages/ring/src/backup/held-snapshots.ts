/**
 * This node's parts of joint snapshots. Each is one engine snapshot, which pins tables and memtables. The backup that
 * reads it may die, so it is freed on request, or when it has been idle for too long.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { type BackupShare, shareContains } from './backup-share.ts';

/** These limits are published in `docs/reference/limits.md`. */
export const BACKUP_IDLE_TIMEOUT_MS = 60_000;
export const MAX_JOINT_SNAPSHOTS = 8;

/** A share that is being read. Its snapshot stays pinned until `release`, which must be called once. */
export interface PinnedShare {
  readonly share: BackupShare;
  readonly snapshot: Snapshot;
  /** When the snapshot was taken, in ms since 1970. */
  readonly takenMs: number;
  release(): void;
}

/** Like `PinnedShare`, for all shares that this node has in one joint snapshot. */
export interface PinnedShares extends Omit<PinnedShare, 'share'> {
  readonly shares: readonly BackupShare[];
}

interface HeldSnapshot {
  readonly snapshot: Snapshot;
  readonly shares: readonly BackupShare[];
  readonly takenMs: number;
  /** The readers, plus one until it is freed. */
  references: number;
  isUsed: boolean;
  timer?: Timer;
}

export class HeldSnapshots {
  readonly #clock: Clock;
  readonly #held = new Map<string, HeldSnapshot>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  get count(): number {
    return this.#held.size;
  }

  has(id: string): boolean {
    return this.#held.has(id);
  }

  /** Returns whether another snapshot fits. It frees an unused one, which a failed attempt may have left. */
  makeRoom(): boolean {
    if (this.#held.size < MAX_JOINT_SNAPSHOTS) return true;
    const [id] = [...this.#held].find(([, { isUsed }]) => !isUsed) ?? [];
    if (id !== undefined) this.free(id);
    return id !== undefined;
  }

  add(id: string, snapshot: Snapshot, shares: readonly BackupShare[]): void {
    const held = { snapshot, shares, takenMs: this.#clock.wallMs(), references: 1, isUsed: false };
    this.#held.set(id, held);
    this.#restartIdleTimer(id, held);
  }

  /** Returns false if the snapshot has been freed. */
  keepAlive(id: string): boolean {
    const held = this.#held.get(id);
    if (held === undefined) return false;
    held.isUsed = true;
    this.#restartIdleTimer(id, held);
    return true;
  }

  /** Returns the share that contains a position of a database, if the snapshot has it. */
  pin(id: string, db: number, position: number): PinnedShare | undefined {
    const share = this.#held.get(id)?.shares.find((one) => shareContains(one, db, position));
    return share && { share, ...(this.pinAll(id) as PinnedShares) };
  }

  pinAll(id: string): PinnedShares | undefined {
    const held = this.#held.get(id);
    if (held === undefined) return undefined;
    this.keepAlive(id);
    held.references += 1;
    return { shares: held.shares, snapshot: held.snapshot, takenMs: held.takenMs, release: () => release(held) };
  }

  free(id: string): void {
    const held = this.#held.get(id);
    if (held === undefined) return;
    this.#held.delete(id);
    held.timer?.cancel();
    release(held);
  }

  freeAll(): void {
    for (const id of this.#held.keys()) this.free(id);
  }

  #restartIdleTimer(id: string, held: HeldSnapshot): void {
    held.timer?.cancel();
    held.timer = this.#clock.setTimer(BACKUP_IDLE_TIMEOUT_MS, () => this.free(id));
  }
}

function release(held: HeldSnapshot): void {
  held.references -= 1;
  if (held.references === 0) held.snapshot.close();
}
