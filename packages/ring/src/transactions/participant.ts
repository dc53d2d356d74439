/**
 * A leader's part in the transactions that use its slots: it grants locks, stores intents, and applies or drops them.
 *
 * 1. Every check that can reject a write is made before the intent is stored. `resolve` can be delayed, but not
 *    refused.
 * 2. An intent is applied and deleted in one entry.
 * 3. A prepared lock and its stored intent exist together.
 * 4. A waiting `acquire` ends with its lock. Otherwise that of an aborted transaction would lock its keys again.
 */
import type { Advice } from '@torc/base/advice';
import { assert } from '@torc/base/assert';
import { winningSiblingLastWriteWinsStamp } from '@torc/base/record/encoded-record';
import type { SlotLock } from '@torc/cluster/transactions/lock-table';
import {
  type Acquire,
  databaseOfSlot,
  type Intent,
  type Prepare,
  type SlotId,
  type TransactionResponse,
} from '@torc/cluster/transactions/messages';
import type { EngineKey } from '@torc/storage/key';
import { RecordView } from '@torc/storage/read/record-view';
import type { NodeParts } from '@torc/node/node-parts';
import { keyNameOf, type SlotLocks } from '@torc/node/store/slot-locks';
import { MAX_SLOT_BYTES } from '@torc/node/limits';
import { noteLossInRestore, predatesRestore } from '../membership/restore-record.ts';
import type { BackupPauses } from './backup-pauses.ts';
import { LockContention } from './lock-contention.ts';
import { RECORD_ENCODING } from './codec.ts';
import { readAcquiredKeys, readAcquiredPages } from './grant.ts';
import { limitExceeded } from './limits.ts';
import { refused } from './refusal.ts';
import { admitChanges, applyChanges, changesData, engineKeyOf } from './slot-changes.ts';
import type { StoredRecord, StoredRecords } from './stored-records.ts';

const OK = { type: 'ok' } as const;
const LOCK_ENDED = { type: 'lock-ended' } as const;
const BUSY = { type: 'busy' } as const;
const IN_DOUBT = refused('unavailable', 'a key is locked by a command whose outcome is in doubt; nothing was written');

/** A larger intent does not fit into one entry together with the largest hint, so hints wait for it. */
const MAX_REWRITTEN_INTENT_BYTES: number = 1024 * 1024;

export interface ParticipantDeps {
  readonly node: Pick<
    NodeParts,
    | 'advice'
    | 'broker'
    | 'clock'
    | 'engine'
    | 'evictor'
    | 'expirer'
    | 'keyChanges'
    | 'keyLocks'
    | 'ports'
    | 'recordStore'
  >;
  readonly records: StoredRecords;
  readonly pauses: Pick<BackupPauses, 'queueOf'>;
  /** Returns a name that no node has used before. */
  uniqueId(): string;
}

export class Participant {
  readonly contention: LockContention = new LockContention();
  readonly #deps: ParticipantDeps;
  readonly #locks: SlotLocks;
  /** The lock of each `acquire` that has had to wait. */
  readonly #waitingLocks = new WeakMap<object, SlotLock>();
  readonly #view = new RecordView();

  constructor(deps: ParticipantDeps) {
    this.#deps = deps;
    this.#locks = deps.node.recordStore.slotLocks;
    this.#locks.mergeUnderIntent = (key, rank, merge) => this.#mergeHint(key, rank, merge);
  }

  /**
   * Returns a promise if the request must be repeated after a wait, with the same `identity`. Throws as `Engine.read`
   * does.
   */
  acquire(slot: SlotId, partition: number, request: Acquire, identity: object): TransactionResponse | Promise<unknown> {
    const { node } = this.#deps;
    const { table } = this.#locks;
    const { transaction, token } = request;
    const held = table.find(slot, transaction.id);
    const hasEnded = token !== undefined && this.intactLock(slot, transaction.id, token) === undefined;
    if (held?.written !== undefined || (hasEnded && !node.ports.probe.planted('lock-without-token'))) return LOCK_ENDED;
    const hasEndedInWait = (this.#waitingLocks.get(identity) ?? held) !== held;
    if (hasEndedInWait && !node.ports.probe.planted('aborted-acquires-pile-up')) return LOCK_ENDED;
    const pause = this.#deps.pauses.queueOf(partition);
    if (pause !== undefined) return pause.wait(transaction.stamp);
    const drain = this.#locks.drainOf(slot, partition);
    if (drain !== undefined) return drain;
    const db = databaseOfSlot(slot);
    const keys = request.keys.map((name) => engineKeyOf(db, name));
    const longRun =
      node.keyLocks.barrierOf(db) ?? node.keyLocks.all.find((keyLock) => keys.some((key) => keyLock.covers(key)));
    if (longRun !== undefined) {
      longRun.isAwaited = true;
      return longRun.isBusy ? BUSY : longRun.waited;
    }
    const lock = held ?? table.open({ transaction, slot, partition, token: this.#deps.uniqueId() });
    const obstacle = table.extend(lock, request.keys);
    if (obstacle !== undefined) this.#waitingLocks.set(identity, lock);
    if (obstacle?.queue.isBusy === true) return BUSY;
    if (obstacle !== undefined) return obstacle.queue.isInDoubt ? IN_DOUBT : table.wait(lock, obstacle);
    lock.grantedMs ??= node.ports.clock.monotonicMs();
    const acquired = readAcquiredKeys(node, keys, request);
    const pages = readAcquiredPages(node, db, request, acquired);
    for (const key of keys) {
      if (node.evictor.isActive) node.evictor.noteRead(db, key.bytes, key.start, key.end);
      if (request.isForScript && node.keyChanges.isActive) node.keyChanges.readByScript(key, transaction.request);
    }
    return { type: 'granted', token: lock.token, keys: acquired, pages };
  }

  /** Returns the lock with this token, unless it has ended, or belongs to an earlier term. */
  intactLock(slot: SlotId, transactionId: string, token: string): SlotLock | undefined {
    const lock = this.#locks.table.find(slot, transactionId);
    return lock?.token === token && !this.#locks.unloaded.has(lock.partition) ? lock : undefined;
  }

  /** Stores an intent in the running entry. Throws a `Refusal`. */
  prepare(slot: SlotId, { id, token, changes, needsRoom }: Prepare): TransactionResponse {
    const { node, records } = this.#deps;
    if (records.find(slot, id) !== undefined) return OK;
    const lock = this.intactLock(slot, id, token);
    if (lock === undefined) return LOCK_ENDED;
    const db = databaseOfSlot(slot);
    assert(lock.written === undefined, 'a prepared lock has a stored intent');
    const content: Intent = { type: 'intent', transaction: lock.transaction, keys: [...lock.keys], changes };
    requireIntentFits(this.#deps.node.advice, db, content);
    if (changesData(changes)) admitChanges(node, db, changes, needsRoom);
    records.put({ slot, partition: lock.partition, content }, records.reserveStamp());
    lock.written = writtenKeysOf(lock, content);
    if (lock.queue.isBusy) lock.queue.update('pending');
    // Restart long-running commands on these keys. They checked for intents earlier, and would miss this one.
    if (node.keyLocks.any && !node.ports.probe.planted('long-run-survives')) {
      for (const name of lock.keys) for (const run of node.keyLocks.on(engineKeyOf(db, name))) run.close('outdated');
    }
    return OK;
  }

  validate(slot: SlotId, transactionId: string, token: string): TransactionResponse {
    const lock = this.intactLock(slot, transactionId, token);
    if (lock === undefined) return LOCK_ENDED;
    assert(lock.written === undefined, 'a transaction is either validated or prepared');
    this.#release(lock);
    return OK;
  }

  /** Ends a lock, or applies or drops an intent in the running entry. If it throws, the intent remains. */
  resolve(slot: SlotId, transactionId: string, isCommitted: boolean): TransactionResponse {
    const { node, records } = this.#deps;
    const record = records.find(slot, transactionId);
    if (record?.content.type === 'intent') {
      const { changes, transaction } = record.content;
      const stamp = node.ports.probe.planted('resolve-ranks-now') ? 0 : transaction.stamp;
      const hasEffects = changesData(changes) || changes.events.length > 0;
      if (isCommitted && hasEffects) applyChanges(node, databaseOfSlot(slot), changes, stamp);
      records.delete(record);
      // The commit record of a restored intent may be missing from the copies.
      if (!isCommitted && changesData(changes) && predatesRestore(node.engine, record.stamp))
        noteLossInRestore(node.engine, 'intents');
    }
    const lock = this.#locks.table.find(slot, transactionId);
    if (lock !== undefined) this.#release(lock);
    return OK;
  }

  #release(lock: SlotLock): void {
    const { grantedMs, keys, slot } = lock;
    const nowMs = this.#deps.node.ports.clock.monotonicMs();
    if (grantedMs !== undefined) this.contention.addLock(databaseOfSlot(slot), keys, grantedMs, nowMs);
    this.#locks.table.end(lock);
  }

  /** Locks the keys of an intent that an earlier leader has stored. */
  restore({ slot, partition }: StoredRecord, intent: Intent): void {
    const { table } = this.#locks;
    const lock = table.open({ transaction: intent.transaction, slot, partition, token: this.#deps.uniqueId() });
    const other = table.extend(lock, intent.keys);
    assert(other === undefined, 'a key has at most one intent');
    lock.written = writtenKeysOf(lock, intent);
  }

  /**
   * A hint that outranks the intent's write wins under either outcome, so it cancels that write. An older hint must
   * wait, because it takes effect only if the transaction aborts.
   */
  #mergeHint(key: EngineKey, rank: number, merge: () => void): boolean {
    const { node, records } = this.#deps;
    const { probe } = node.ports;
    const [lock, name] = [this.#locks.lockOf(key), keyNameOf(key)];
    const record = lock && records.find(lock.slot, lock.transaction.id);
    if (lock === undefined || record?.content.type !== 'intent' || this.#locks.unloaded.has(lock.partition))
      return false;
    if (lock.written?.has(name) !== true) {
      this.#locks.asOwner(merge);
      return true;
    }
    if (rank <= this.#rankOfWrite(key, lock) && !probe.planted('old-hint-cancels')) return false;
    const content = withoutChangeOf(name, record.content);
    if (RECORD_ENCODING.sizeOf(content) > MAX_REWRITTEN_INTENT_BYTES) return false;
    const stamp = records.reserveStamp();
    this.#locks.asOwner(merge);
    if (!probe.planted('hint-leaves-write')) records.put({ ...record, content }, stamp);
    lock.written = writtenKeysOf(lock, content);
    if (!lock.queue.isInDoubt) lock.queue.update('pending');
    probe.reached('transaction: a hint cancels a write');
    return true;
  }

  /** Like any forwarded write, it ranks by the time of its sending, but above the version that it replaces. */
  #rankOfWrite(key: EngineKey, { transaction }: SlotLock): number {
    const view = this.#view;
    const isFound = this.#deps.node.engine.read(key, view);
    return Math.max(transaction.stamp, isFound ? winningSiblingLastWriteWinsStamp(view.bytes, view.start) + 1 : 0);
  }
}

/** Returns the intent's size in bytes. */
export function requireIntentFits(advice: Advice, db: number, intent: Intent): number {
  const sizeBytes = RECORD_ENCODING.sizeOf(intent);
  if (sizeBytes > MAX_SLOT_BYTES) throw limitExceeded(advice, db, `change at most ${MAX_SLOT_BYTES} bytes in one slot`);
  return sizeBytes;
}

/** Usually all locked keys are written. A prepared lock gains no keys, so its set can then be shared. */
function writtenKeysOf({ keys }: SlotLock, { changes: { writes, expired } }: Intent): ReadonlySet<string> {
  if (expired.length === 0 && writes.length === keys.size && writes.every(({ key }) => keys.has(key))) return keys;
  return new Set([...writes.map(({ key }) => key), ...expired]);
}

function withoutChangeOf(name: string, intent: Intent): Intent {
  const writes = intent.changes.writes.filter(({ key }) => key !== name);
  const expired = intent.changes.expired.filter((key) => key !== name);
  return { ...intent, changes: { ...intent.changes, writes, expired } };
}
