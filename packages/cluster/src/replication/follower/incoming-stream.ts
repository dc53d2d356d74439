/**
 * The follower's end of the replication stream from one leader. It tracks the lease granted to that leader, and the
 * acknowledgements that cannot be sent until the local disk has synced.
 */
import { assert } from '@torc/base/assert';
import { PartitionMap } from '../../ring/partition-map.ts';
import type { Backlog } from '../backlog.ts';
import type { PersistedReplicationStreamState, ReplicationStreamId } from '../persisted-state.ts';
import type { Ack, Append, ReplicaStateForNewLeader, FollowerRecordsToMerge, PartitionTerm } from '../messages.ts';
import { splitMessage } from '../codec/message-size.ts';
import type { Term } from '../term.ts';

/**
 * Used in place of a storage batch number when an append writes nothing to disk. It is lower than every real batch
 * number, so the append's acknowledgement waits only for earlier acknowledgements, not for a disk sync.
 */
export const NO_STORAGE_BATCH_NUMBER = -1;

const NONE: readonly never[] = [];

interface Due {
  readonly batch: number;
  readonly number: number;
  readonly echoMs: number;
}

export class IncomingStream {
  readonly from: number;
  readonly mark: PersistedReplicationStreamState;
  /** End of the lease granted to the leader, by this node's clock. */
  leaseEndMs = 0;
  /**
   * Partitions for which this node rejects the stream's appends. Every acknowledgement lists them, until the leader
   * restarts their catch-up or steps down.
   */
  readonly rejected: Set<number> = new Set();
  /**
   * Maps each partition that is caught up on this replication stream to its local replica's list of recently changed
   * keys. The setter of `Replica.role` keeps this map up to date.
   */
  readonly replicating: PartitionMap<Backlog> = new PartitionMap();
  #echoMs = 0;
  /**
   * The sequence number of the last replication message from the leader that was not just a heartbeat. Undefined until
   * the first message arrives.
   */
  #lastChange: number | undefined;
  readonly #due: Due[] = [];
  readonly #offers: { readonly batch: number; readonly offer: FollowerRecordsToMerge }[] = [];
  readonly #inventories: { readonly batch: number; readonly report: Ack['inventories'][number] }[] = [];

  constructor(from: number, name: ReplicationStreamId) {
    this.from = from;
    this.mark = { from, name, number: 0, committed: 0, horizon: 0 };
  }

  get owesAck(): boolean {
    return this.#due.length > 0;
  }

  /**
   * Advances this follower's position in the leader's replication stream. Returns whether the new position must be
   * persisted.
   *
   * That is unnecessary for a pure heartbeat, which changes no record, commits no write, and allows no more tombstones
   * to be purged. After a crash, the stored position may therefore be lower than the acknowledged one. This is
   * harmless, because the records are the same at both positions.
   */
  advance(append: Append): boolean {
    const { mark } = this;
    const hasContent = append.entries.index.length > 0 || hasControlItems(append);
    const isChange = hasContent || this.#lastChange === undefined || append.horizon > mark.horizon;
    const commitsChange = mark.committed < Math.min(append.committed, this.#lastChange ?? 0);
    if (isChange) this.#lastChange = append.number;
    mark.number = Math.max(mark.number, append.number);
    mark.committed = Math.max(mark.committed, append.committed);
    mark.horizon = Math.max(mark.horizon, append.horizon);
    return isChange || commitsChange;
  }

  /**
   * Schedules the acknowledgement of the append `number`, to be sent once the local storage batch `batch` is on disk.
   */
  scheduleAck(batch: number, number: number, echoMs: number): void {
    const lastBatch = this.#due.at(-1)?.batch ?? batch;
    assert(batch >= lastBatch || batch === NO_STORAGE_BATCH_NUMBER, 'acknowledgements wait for their batches in order');
    this.#due.push({ batch, number, echoMs });
    this.#echoMs = echoMs;
  }

  repeatAck(batch: number): void {
    this.scheduleAck(batch, this.mark.number, this.#echoMs);
  }

  reportInventory(batch: number, partition: number, term: Term, inventory: ReplicaStateForNewLeader): void {
    this.#inventories.push({ batch, report: { partition, term, inventory } });
  }

  reportOffer(batch: number, offer: FollowerRecordsToMerge): void {
    this.#offers.push({ batch, offer });
  }

  /**
   * Returns the acknowledgements to send for the appends that have become durable. Normally there is at most one, and
   * it covers all those appends. An acknowledgement also carries per-partition reports, and is split into several if
   * these do not fit in one message.
   */
  acks(durable: number, promisedIn: (partition: number) => Term, maxBytes: number, condition: number): Ack[] {
    let last: Due | undefined;
    while (this.owesAck && (this.#due[0] as Due).batch <= durable) last = this.#due.shift();
    if (last === undefined) return [];
    const rejected: readonly PartitionTerm[] =
      this.rejected.size === 0
        ? NONE
        : [...this.rejected].map((partition) => ({ partition, term: promisedIn(partition) }));
    const { number, echoMs } = last;
    const ack: Ack = {
      type: 'ack',
      stream: this.mark.name,
      number,
      echoMs,
      rejected,
      inventories: NONE,
      offers: NONE,
      condition,
    };
    if (this.#inventories.length + this.#offers.length === 0) return [ack];
    const reports = {
      inventories: takeUntil(this.#inventories, durable).map(({ report }) => report),
      offers: takeUntil(this.#offers, durable).map(({ offer }) => offer),
    };
    if (reports.inventories.length === 0 && reports.offers.length === 0) return [ack];
    const parts = [...splitMessage(reports, maxBytes)];
    return parts.map((part) => ({ ...ack, ...part }));
  }
}

function hasControlItems({ left, settled, probes, pieces, catchUps, handOvers }: Append): boolean {
  return left.length + settled.length + probes.length + pieces.length + catchUps.length + handOvers.length > 0;
}

function takeUntil<T extends { readonly batch: number }>(list: T[], durable: number): T[] {
  let count = 0;
  while (count < list.length && (list[count] as T).batch <= durable) count += 1;
  return list.splice(0, count);
}
