/**
 * Tracks the keys that change while a follower is being sent a snapshot of a partition's SSTables. The SSTables are
 * transferred outside the replication stream.
 *
 * 1. During the transfer, the follower is sent none of the partition's log entries. Nothing else therefore writes to
 *    the key ranges that the SSTables fill.
 * 2. The leader records every key that changed after the last commit before the snapshot. It sends the records of these
 *    keys after the SSTables.
 * 3. If too many keys change, the leader finds them by comparing the two replicas instead.
 */
import type { EncodedKeys, SstableTransfer } from '../changes.ts';
import type { ReplicationProtocolContext } from '../protocol-context.ts';
import type { LeaderState } from '../leader/leader-state.ts';
import type { RecordsToSendAfterSnapshot } from '../leader/outgoing-stream.ts';
import { commitPositionOf } from '../persisted-state.ts';
import type { LogPosition } from '../position.ts';

/**
 * Maximum total size of the changed keys recorded during an SSTable transfer. The keys are later processed one by one
 * in a single event-loop turn, which must stay short.
 */
const MAX_KEYS_BYTES = 1024 * 1024;

export class SnapshotTransferTracker {
  readonly #context: ReplicationProtocolContext;
  readonly #state: LeaderState;
  readonly #transfer: SstableTransfer;
  /** The changed keys, or `undefined` if some of them could not be tracked. */
  #keys: EncodedKeys[] | undefined = [];
  #keysBytes = 0;
  /** The log position up to which changed keys have been recorded. */
  #noted: LogPosition;

  constructor(context: ReplicationProtocolContext, state: LeaderState, transfer: SstableTransfer) {
    this.#context = context;
    this.#state = state;
    this.#transfer = transfer;
    this.#noted = commitPositionOf(state.replica.copy);
  }

  /**
   * Checks the progress of the SSTable transfer; call it at the end of each event-loop turn. Returns `undefined` while
   * the transfer is running. Afterwards it returns the keys and ranges that must still be sent as records.
   */
  poll(): RecordsToSendAfterSnapshot | 'failed' | undefined {
    const { store, probe } = this.#context;
    const { hasBegun, left } = this.#transfer;
    if (hasBegun) this.#note();
    else this.#noted = commitPositionOf(this.#state.replica.copy);
    if (left === undefined || left === 'failed') return left;
    if (this.#keys === undefined) probe.reached('leader: too much changed beside a transfer');
    const tail = store.eachKey([...(this.#keys ?? []), ...this.#state.replica.tail()]);
    return { tail, comparison: this.#keys === undefined ? undefined : { differing: left } };
  }

  #note(): void {
    const { backlog, term, touched } = this.#state;
    if (!backlog.reaches(this.#noted) || this.#keysBytes > MAX_KEYS_BYTES) this.#keys = undefined;
    if (this.#keys === undefined || this.#context.flaws.transferMissesChanges) return;
    for (const keys of backlog.after(this.#noted)) {
      this.#keys.push(keys.slice());
      this.#keysBytes += keys.length;
    }
    this.#noted = { term, number: touched };
  }
}
