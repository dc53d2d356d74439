/**
 * Brings the outcome of transactions to their locks and intents, from both sides. A primary sends `resolve` for each of
 * its commit records, and a participant sends `status` for each old lock.
 *
 * 1. `resolve` is sent only once the commit record is committed. Entries are applied before that, so seeing the record
 *    proves nothing.
 * 2. A commit record is deleted only when all participants have committed their writes.
 * 3. A lock whose primary does not answer is dropped. An intent never is: its keys are in doubt instead.
 */
import { groupBy } from '@torc/base/group-by';
import type { SlotLock } from '@torc/cluster/transactions/lock-table';
import type {
  CommitRecord,
  SlotId,
  TransactionRequest,
  TransactionResponse,
} from '@torc/cluster/transactions/messages';
import { runInBackground } from '@torc/storage/background-errors';
import type { NodeParts } from '../node-parts.ts';
import type { Partitions } from '../replication/partitions.ts';
import { sleep } from '../time/sleep.ts';
import { CHECK_INTERVAL_MS, DEADLINE_MS } from './limits.ts';
import type { SlotMessenger } from './slot-messenger.ts';
import type { StoredRecord, StoredRecords } from './stored-records.ts';

/** The times without news of a transaction after which its primary is asked, and after which it counts as silent. */
const ASK_AFTER_MS = 100;
const SILENT_AFTER_MS = 1000;

export interface ResolverDeps {
  readonly node: NodeParts;
  readonly messenger: SlotMessenger;
  readonly records: StoredRecords;
  partitions(): Partitions;
}

export class Resolver {
  readonly #deps: ResolverDeps;
  /** Counted in checks, so that a stall of this node does not count. */
  readonly #silentMs = new WeakMap<SlotLock, number>();
  /** The transactions whose status has been requested. */
  readonly #asked = new Set<string>();
  /** The commit records to delete. Deleting each at once would cost a sync, which delays the client's next command. */
  #applied: StoredRecord[] = [];

  constructor(deps: ResolverDeps) {
    this.#deps = deps;
  }

  /** Resolves to true when the command is applied everywhere, or to false if this node's term ends before that. */
  async complete(record: StoredRecord): Promise<boolean> {
    const { node } = this.#deps;
    const { participants, transaction } = record.content as CommitRecord;
    const { id } = transaction;
    const isCommitted = async (): Promise<boolean> => {
      const response = await this.#send(record.slot, { type: 'status', id });
      return response.type === 'status' && response.state === 'committed';
    };
    if (!node.ports.probe.planted('resolve-before-commit') && !(await this.#repeat(record, isCommitted))) return false;
    const resolveIn = (slot: SlotId): Promise<boolean> =>
      this.#repeat(
        record,
        async () => (await this.#send(slot, { type: 'resolve', id, isCommitted: true })).type === 'ok',
      );
    if ((await Promise.all(participants.map(resolveIn))).includes(false)) return false;
    this.#applied.push(record);
    // A layout switch freezes the partition soon after the reply, and then waits until it has no records.
    if (this.#deps.partitions().isSwitching(record.partition)) this.#deleteApplied();
    return true;
  }

  /** Call every `CHECK_INTERVAL_MS` while there are locks or stored records. */
  check(): void {
    this.#deleteApplied();
    const { ports, recordStore } = this.#deps.node;
    const { table } = recordStore.slotLocks;
    const due: SlotLock[] = [];
    for (const lock of table.all) {
      const silentMs = (this.#silentMs.get(lock) ?? -CHECK_INTERVAL_MS) + CHECK_INTERVAL_MS;
      this.#silentMs.set(lock, silentMs);
      if (lock.written !== undefined && ports.probe.planted('nobody-asks')) continue;
      if (silentMs >= ASK_AFTER_MS && !this.#asked.has(lock.transaction.id)) due.push(lock);
      if (silentMs < SILENT_AFTER_MS || lock.queue.isInDoubt) continue;
      if (lock.written === undefined) table.end(lock);
      else lock.queue.update('in-doubt');
      ports.probe.reached(lock.written === undefined ? 'transaction: lock dropped' : 'transaction: in doubt');
    }
    for (const locks of groupBy(due, ({ transaction }) => transaction.id).values()) {
      void runInBackground(ports.clock, this.#ask(locks));
    }
  }

  #deleteApplied(): void {
    const { node, records } = this.#deps;
    const applied = this.#applied.filter((record) => this.#isCurrent(record));
    this.#applied = [];
    for (const [partition, due] of groupBy(applied, (record) => record.partition)) {
      const deleteAll = (): void => due.forEach((record) => records.delete(record));
      if (!node.backgroundWriter.write(partition, deleteAll)) this.#applied.push(...due);
    }
  }

  /** `locks` belong to one transaction. */
  async #ask(locks: readonly SlotLock[]): Promise<void> {
    const { id, primary } = (locks[0] as SlotLock).transaction;
    this.#asked.add(id);
    const response = await this.#send(primary, { type: 'status', id });
    if (response.type === 'status' && (response.state === 'running' || response.state === 'busy')) {
      for (const lock of locks) {
        this.#silentMs.set(lock, 0);
        if (response.state === 'busy' && lock.written === undefined) lock.queue.update('busy');
        else if (lock.queue.isInDoubt) lock.queue.update('pending');
      }
    } else if (response.type === 'status') {
      this.#deps.node.ports.probe.reached(`transaction: ${response.state} by status`);
      const resolve = { type: 'resolve', id, isCommitted: response.state === 'committed' } as const;
      await Promise.all(locks.map(({ slot }) => this.#send(slot, resolve)));
    }
    this.#asked.delete(id);
  }

  /** Repeats `step` until it succeeds. Resolves to false if the term in which the record was known ends first. */
  async #repeat(record: StoredRecord, step: () => Promise<boolean>): Promise<boolean> {
    while (this.#isCurrent(record)) {
      if (await step()) return true;
      await sleep(this.#deps.node.ports.clock, CHECK_INTERVAL_MS);
    }
    return false;
  }

  /** Whether the term in which the record was stored or loaded has lasted. */
  #isCurrent(record: StoredRecord): boolean {
    const { node, records } = this.#deps;
    const isLoaded = !node.recordStore.slotLocks.unloaded.has(record.partition);
    return isLoaded && records.find(record.slot, record.content.transaction.id) === record;
  }

  #send(slot: SlotId, request: TransactionRequest): Promise<TransactionResponse> {
    const { messenger, node } = this.#deps;
    return messenger.send(slot, request, { deadlineMs: node.ports.clock.monotonicMs() + DEADLINE_MS.short });
  }
}
