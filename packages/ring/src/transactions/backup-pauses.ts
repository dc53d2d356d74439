/**
 * A leader's part in a joint snapshot (`joint-snapshot.ts`).
 *
 * 1. A paused partition has no unprepared lock and grants none, so it gains no intent and commits no transaction.
 * 2. A pause ends with the snapshot, with the term, or after `MAX_PAUSE_MS`. Its token is never reused.
 * 3. A node takes one engine snapshot per attempt. It covers the partitions whose pauses have lasted until then.
 */
import type { Timer } from '@torc/base/ports/clock';
import { WaitQueue } from '@torc/cluster/transactions/lock-table';
import type { PauseForBackup, TakeSnapshot, TransactionResponse } from '@torc/cluster/transactions/messages';
import type { NodeParts } from '@torc/node/node-parts';
import type { Partitions } from '../replication/partitions.ts';
import { refused } from './refusal.ts';
import { type BackupShare, backupShareName, backupShareOf } from '../backup/backup-share.ts';
import { HeldSnapshots } from '../backup/held-snapshots.ts';

export const MAX_PAUSE_MS = 1000;
/** An attempt is remembered for longer than its requests are repeated, so that a late one starts no new pause. */
const FORGET_AFTER_MS = 10_000;

const PAUSE_ENDED = { type: 'lock-ended' } as const;
const IN_DOUBT = refused(
  'unavailable',
  'a key is locked by a command across slots whose outcome is in doubt: see torc status',
);
const TOO_MANY = refused('unavailable', 'too many backups are running');

export interface BackupPausesDeps {
  readonly node: Pick<NodeParts, 'engine' | 'identity' | 'ports' | 'recordStore'>;
  partitions(): Partitions;
  /** Returns a name that no node has used before. */
  uniqueId(): string;
}

interface Pause {
  readonly token: string;
  readonly share: BackupShare;
}

interface Attempt {
  /** The pauses by partition. After the snapshot, it has only the partitions that the snapshot covers. */
  readonly pauses: Map<number, Pause>;
  readonly forgetTimer: Timer;
  snapshotId?: string;
}

export class BackupPauses {
  readonly snapshots: HeldSnapshots;
  readonly #deps: BackupPausesDeps;
  readonly #attempts = new Map<string, Attempt>();
  readonly #pausing = new Set<Attempt>();
  #waiters = new WaitQueue();
  /** Overlapping attempts share this timer, so that together they pause no longer than one. */
  #timer: Timer | undefined;

  constructor(deps: BackupPausesDeps) {
    this.#deps = deps;
    this.snapshots = new HeldSnapshots(deps.node.ports.clock);
  }

  /** Returns the queue in which a request for a lock must wait, if the partition is paused. */
  queueOf(partition: number): WaitQueue | undefined {
    for (const { pauses } of this.#pausing) if (pauses.has(partition)) return this.#waiters;
    return undefined;
  }

  /** Answers once the partition has no intent. Returns a promise if the request must be repeated after a wait. */
  pause(partition: number, { id, share: planned }: PauseForBackup): TransactionResponse | Promise<unknown> {
    const { ports, recordStore } = this.#deps.node;
    const { table } = recordStore.slotLocks;
    const attempt = this.#attempts.get(id) ?? this.#begin(id);
    const share = backupShareOf(this.#deps.partitions(), partition);
    if (!this.#pausing.has(attempt) || backupShareName(share) !== planned) return PAUSE_ENDED;
    const pause = attempt.pauses.getOrInsertComputed(partition, () => ({ token: this.#deps.uniqueId(), share }));
    const locks = table.locksInPartition(partition);
    if (locks.some(({ queue }) => queue.isInDoubt)) return IN_DOUBT;
    for (const lock of locks) if (lock.written === undefined) table.end(lock);
    const intent = locks.find(({ written }) => written !== undefined);
    if (intent === undefined || ports.probe.planted('backup-ignores-intents'))
      return { type: 'paused', token: pause.token };
    ports.probe.reached('backup: waits for an intent');
    return intent.queue.wait(0);
  }

  /** A successful response counts only once the partition's last entry is committed, and its leader is confirmed. */
  snapshot(partition: number, { id, token }: TakeSnapshot): TransactionResponse {
    const { engine, identity } = this.#deps.node;
    const attempt = this.#attempts.get(id);
    if (attempt?.pauses.get(partition)?.token !== token) return PAUSE_ENDED;
    if (attempt.snapshotId === undefined) {
      if (!this.snapshots.makeRoom()) return TOO_MANY;
      this.#dropChangedShares(attempt);
      attempt.snapshotId = this.#deps.uniqueId();
      const shares = [...attempt.pauses.values()].map(({ share }) => share);
      this.snapshots.add(attempt.snapshotId, engine.snapshots.take(), shares);
      this.#resume(attempt);
    }
    if (!attempt.pauses.has(partition)) return PAUSE_ENDED;
    return { type: 'snapshot', node: identity.actor, id: attempt.snapshotId };
  }

  /** Ends the pauses of an attempt that has failed, and frees its snapshot. */
  cancel(id: string): TransactionResponse {
    const attempt = this.#attempts.get(id) ?? this.#begin(id);
    attempt.pauses.clear();
    this.#resume(attempt);
    if (attempt.snapshotId !== undefined) this.snapshots.free(attempt.snapshotId);
    return { type: 'ok' };
  }

  onTermEnd(isAffected: (partition: number) => boolean): void {
    for (const { pauses } of this.#attempts.values()) {
      for (const partition of pauses.keys()) if (isAffected(partition)) pauses.delete(partition);
    }
    if (this.#pausing.size > 0) this.#wakeWaiters();
  }

  close(): void {
    for (const [id, { forgetTimer }] of this.#attempts) {
      this.cancel(id);
      forgetTimer.cancel();
    }
    this.snapshots.freeAll();
  }

  #begin(id: string): Attempt {
    const { clock } = this.#deps.node.ports;
    const forgetTimer = clock.setTimer(FORGET_AFTER_MS, () => this.#attempts.delete(id));
    const attempt: Attempt = { pauses: new Map(), forgetTimer };
    this.#attempts.set(id, attempt);
    this.#pausing.add(attempt);
    this.#timer ??= clock.setTimer(MAX_PAUSE_MS, () => this.#expire());
    return attempt;
  }

  #expire(): void {
    const { probe } = this.#deps.node.ports;
    probe.reached('backup: a pause expires');
    for (const attempt of this.#pausing) {
      if (!probe.planted('backup-trusts-pause')) attempt.pauses.clear();
      this.#resume(attempt);
    }
  }

  /** A layout switch can add a database to a partition, or remove one. */
  #dropChangedShares({ pauses }: Attempt): void {
    const partitions = this.#deps.partitions();
    for (const [partition, { share }] of pauses) {
      if (backupShareName(backupShareOf(partitions, partition)) !== backupShareName(share)) pauses.delete(partition);
    }
  }

  #resume(attempt: Attempt): void {
    if (!this.#pausing.delete(attempt)) return;
    this.#wakeWaiters();
    if (this.#pausing.size > 0) return;
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #wakeWaiters(): void {
    this.#waiters.update('ended');
    this.#waiters = new WaitQueue();
  }
}
