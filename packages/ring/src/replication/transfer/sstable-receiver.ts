/**
 * Receives the SSTables that a leader sends to rebuild a replica on this node (`docs/internals/rebuilding.md`).
 *
 * 1. The tables for a key range are accepted only under two conditions. The range must be empty on this node. The
 *    request must belong to the rebuild that is currently in progress, which is identified by the number of the
 *    replication append that began it. Both conditions are checked again when the tables are installed.
 * 2. It is always safe to reject a range. The leader then falls back to the slower method of comparing the replicas and
 *    sending individual records.
 */
import { DamageError, DiskError, ExecutorError, Refusal, fallbackOn } from '@torc/base/errors';
import type { Timer } from '@torc/base/ports/clock';
import { readBucketFromKeyPrefix } from '@torc/storage/key';
import { runInBackground } from '@torc/storage/background-errors';
import { rangeHasNoEntries, RangeImport } from '@torc/storage/transfer/range-import';
import { TransferSliceBufferPool } from '@torc/storage/transfer/slice-buffer-pool';
import type { SstableSliceTransferRequest } from '@torc/wire/peer/transfer-messages';
import type { NodeParts } from '@torc/node/node-parts';
import type { ReplicaComparisonDeps } from '../../anti-entropy/replica-parts.ts';
import { type ReplyBody, refusalReply } from '../../peers/peer-request.ts';

/** Maximum number of key ranges being received at once, from all leaders together. Each needs about 2 MiB of memory. */
const MAX_OPEN = 128;

/** Maximum time to wait for the next slice (one message of table data) of a key range that is being received. */
const IDLE_MS = 30_000;

const FAILURES = [DamageError, DiskError, ExecutorError, Refusal];
const TAKEN: ReplyBody = { kind: 'slice-taken' };
const NOT_WAITING = refusalReply(
  'not-replica',
  'this replica rejected the table files: it is not waiting for this transfer',
);

export interface SstableReceiverDeps extends ReplicaComparisonDeps {
  readonly node: Pick<NodeParts, 'engine' | 'ports'>;
}

interface Receiving {
  readonly name: string;
  readonly range: RangeImport;
  index: number;
  /** A promise chain that processes the range's slices one at a time. Resolves to false once its transfer has ended. */
  turn: Promise<boolean>;
  idle: Timer | undefined;
}

export class SstableReceiver {
  receivedBytes = 0;
  readonly #deps: SstableReceiverDeps;
  readonly #open = new Map<string, Receiving>();
  readonly #rooms = new TransferSliceBufferPool();
  #isClosed = false;

  constructor(deps: SstableReceiverDeps) {
    this.#deps = deps;
  }

  /** Handles a message that carries part of an SSTable. The message's bytes are valid only until this call returns. */
  async serve(from: number, request: SstableSliceTransferRequest): Promise<ReplyBody> {
    const { bucket, append, index, partition, term } = request;
    const name = [partition, term.placement, term.count, term.node, append, bucket].join();
    const receiving = this.#open.get(name) ?? (index === 0 ? this.#begin(name, request) : undefined);
    if (receiving?.index !== index || term.node !== from) return NOT_WAITING;
    receiving.index += 1;
    const slice = this.#rooms.hold(request.slice);
    receiving.turn = receiving.turn.then((goesOn) => goesOn && this.#take(receiving, { ...request, slice }));
    try {
      return (await receiving.turn) ? TAKEN : NOT_WAITING;
    } finally {
      this.#rooms.release(slice);
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const receiving of this.#open.values()) this.#end(receiving);
  }

  #begin(name: string, request: SstableSliceTransferRequest): Receiving | undefined {
    const { engine } = this.#deps.node;
    if (!this.#waitsFor(request) || this.#open.size >= MAX_OPEN) return undefined;
    const ranges = this.#deps.partitions().rangesOf(request.partition);
    const range = ranges.find(({ from }) => readBucketFromKeyPrefix(from, 0) === request.bucket);
    if (range === undefined || !fallbackOn(FAILURES, false, () => rangeHasNoEntries(engine, range))) return undefined;
    const turn = Promise.resolve(true);
    const receiving = { name, range: new RangeImport(engine, range), index: 0, turn, idle: undefined };
    this.#open.set(name, receiving);
    return receiving;
  }

  async #take(receiving: Receiving, request: SstableSliceTransferRequest): Promise<boolean> {
    const { range } = receiving;
    let [isTaken, isLast] = [false, true];
    receiving.idle?.cancel();
    try {
      if (!this.#waitsFor(request)) return false;
      isLast = await range.take(request.slice);
      isTaken = !isLast || (this.#waitsFor(request) && (await range.install(() => this.#waitsFor(request))));
      if (isTaken) this.receivedBytes += request.slice.length;
      return isTaken;
    } catch (error) {
      if (!FAILURES.some((kind) => error instanceof kind)) throw error;
      this.#deps.node.ports.probe.reached('transfer: a slice failed');
      return false;
    } finally {
      if (isLast || this.#isClosed) this.#end(receiving);
      else receiving.idle = this.#deps.node.ports.clock.setTimer(IDLE_MS, () => this.#end(receiving));
    }
  }

  /**
   * Ends a transfer. Once the current slice has been processed, removes the received tables that were not installed.
   */
  #end(receiving: Receiving): void {
    receiving.idle?.cancel();
    if (!this.#open.delete(receiving.name)) return;
    const abandoned = receiving.turn.then(() => receiving.range.abandon());
    void runInBackground(this.#deps.node.ports.clock, abandoned);
  }

  #waitsFor({ append, partition, term }: SstableSliceTransferRequest): boolean {
    const maintenance = this.#deps.leadership()?.maintenance;
    return maintenance?.canInstallTables(partition, term, append) === true && !this.#deps.mayLoseRecords(partition);
  }
}
