/**
 * Brings the outcome of transactions to their locks and intents, from both sides. A primary sends `resolve` for each of
 * its commit records, and a participant sends `status` for each transaction with old locks.
 *
 * 1. `resolve` is sent only once the commit record is committed. Entries are applied before that, so seeing the record
 *    proves nothing.
 * 2. A commit record is deleted only when all participants have committed their writes.
 * 3. A lock whose primary does not answer is dropped. An intent never is: its keys are in doubt instead.
 */
import type { SlotLock, TransactionLocks } from '@torc/cluster/transactions/lock-table';
import type { CommitRecord } from '@torc/cluster/transactions/messages';
import { runInBackground } from '@torc/storage/background-errors';
import type { NodeParts } from '@torc/node/node-parts';
import { sleep } from '@torc/node/time/sleep';
import type { Partitions } from '../replication/partitions.ts';
import { CHECK_INTERVAL_MS } from './limits.ts';
import type { SlotMessenger } from './slot-messenger.ts';
import type { StoredRecord, StoredRecords } from './stored-records.ts';

/** The times without news of a transaction after which its primary is asked, and after which it counts as silent. */
const ASK_AFTER_MS = 100;
const SILENT_AFTER_MS = 1000;

/** A transaction that blocks no command is polled later. Polling a hot key's whole queue would slow its leader. */
const UNAWAITED_SLOWDOWN = 10;

export interface ResolverDeps {
  readonly node: Pick<NodeParts, 'backgroundWriter' | 'ports' | 'recordStore'>;
  readonly messenger: SlotMessenger;
  readonly records: StoredRecords;
  partitions(): Partitions;
}

export class Resolver {
  readonly #deps: ResolverDeps;
  /** The transactions whose status has been requested. */
  readonly #asked = new Set<string>();
  /** The commit records to delete. Deleting each at once would cost a sync, which delays the client's next command. */
  #applied: StoredRecord[] = [];

  constructor(deps: ResolverDeps) {
    this.#deps = deps;
  }

  /** Resolves to true when the command is applied everywhere, or to false if this node's term ends before that. */
  async complete(record: StoredRecord, onProgress: (stepCount: number) => void = () => {}): Promise<boolean> {
    const { messenger, node } = this.#deps;
    const send = messenger.createSender({ onProgress, isCancelled: () => !this.#isCurrent(record) });
    const { participants, transaction } = record.content as CommitRecord;
    const { id } = transaction;
    const isCommitted = async (): Promise<boolean> => {
      const [response] = await send([{ slot: record.slot, request: { type: 'status', id } }]);
      return response?.type === 'status' && response.state === 'committed';
    };
    if (!node.ports.probe.planted('resolve-before-commit') && !(await this.#repeat(record, isCommitted))) return false;
    const resolve = { type: 'resolve', id, isCommitted: true } as const;
    let unresolved = participants;
    const isResolved = async (): Promise<boolean> => {
      const responses = await send(unresolved.map((slot) => ({ slot, request: resolve })));
      unresolved = unresolved.filter((_, at) => responses[at]?.type !== 'ok');
      return unresolved.length === 0;
    };
    if (!(await this.#repeat(record, isResolved))) return false;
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
    for (const held of table.transactions) {
      const { locks, silentMs, transaction } = held;
      // Counted in checks, so that a stall of this node does not count.
      const isUrgent = silentMs === 0 || silentMs >= ASK_AFTER_MS || locks.values().some(mayDelayOthers);
      held.silentMs += isUrgent ? CHECK_INTERVAL_MS : CHECK_INTERVAL_MS / UNAWAITED_SLOWDOWN;
      if (ports.probe.planted('nobody-asks') && locks.values().some(({ written }) => written !== undefined)) continue;
      if (silentMs >= ASK_AFTER_MS && !this.#asked.has(transaction.id))
        void runInBackground(ports.clock, this.#ask(held));
      if (silentMs < SILENT_AFTER_MS) continue;
      for (const lock of locks.values()) {
        if (lock.queue.isInDoubt) continue;
        if (lock.written === undefined) table.end(lock);
        else lock.queue.update('in-doubt');
        ports.probe.reached(lock.written === undefined ? 'transaction: lock dropped' : 'transaction: in doubt');
      }
    }
  }

  #deleteApplied(): void {
    const { node, records } = this.#deps;
    const applied = this.#applied.filter((record) => this.#isCurrent(record));
    this.#applied = [];
    for (const [partition, due] of Map.groupBy(applied, (record) => record.partition)) {
      const deleteAll = (): void => due.forEach((record) => records.delete(record));
      if (!node.backgroundWriter.write(partition, deleteAll)) this.#applied.push(...due);
    }
  }

  async #ask(held: TransactionLocks): Promise<void> {
    const { id, primary } = held.transaction;
    const { messenger } = this.#deps;
    this.#asked.add(id);
    const response = await messenger.send(primary, { type: 'status', id });
    if (response.type === 'status' && (response.state === 'running' || response.state === 'busy')) {
      // `check` compares `silentMs` before it increments it, so a reset to 0 would delay the next request by one check.
      held.silentMs = CHECK_INTERVAL_MS;
      for (const lock of held.locks.values()) {
        if (response.state === 'busy' && lock.written === undefined) lock.queue.update('busy');
        else if (lock.queue.isInDoubt) lock.queue.update('pending');
      }
    } else if (response.type === 'status') {
      this.#deps.node.ports.probe.reached(`transaction: ${response.state} by status`);
      const resolve = { type: 'resolve', id, isCommitted: response.state === 'committed' } as const;
      await messenger.createSender()([...held.locks.keys()].map((slot) => ({ slot, request: resolve })));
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
}

function mayDelayOthers({ queue, written }: SlotLock): boolean {
  return written !== undefined || !queue.isEmpty;
}
