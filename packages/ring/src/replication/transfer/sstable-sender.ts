/**
 * Sends SSTables from a leader to a follower whose replica is being rebuilt (`docs/internals/rebuilding.md`).
 * Partitions are queued per follower. Each partition is read from one snapshot, one database at a time. Sending is
 * throttled as background work of the kind `catch-up`.
 */
import { DamageError, DiskError, Refusal } from '@torc/base/errors';
import type { SstableTransfer, SstableTransferRequest } from '@torc/cluster/replication/changes';
import { readBucketFromKeyPrefix, type KeyRange } from '@torc/storage/key';
import type { Snapshot } from '@torc/storage/read/snapshot';
import { rangeHasAtLeastBytes, RangeExport } from '@torc/storage/transfer/range-export';
import { BACKGROUND_SLICE_MS } from '@torc/node/pacing/background-work-pacer';
import type { NodeParts } from '@torc/node/node-parts';
import { PerFollowerJobQueues } from '../../pacing/per-follower-job-queues.ts';
import type { PickNodeDependencies } from '../../shared-parts.ts';
import type { Partitions } from '../partitions.ts';

/**
 * Maximum concurrent partition transfers per follower. With two, the follower can receive one partition while it syncs
 * the tables of another.
 */
const MAX_AT_ONCE = 2;

/**
 * Size limits for sending SSTables to a follower:
 *
 * - `sliceBytes`: the table data in one message. It must fit the message buffer.
 * - `windowBytes`: the unacknowledged data. It is small because replication appends queue behind that data.
 * - `minBytes`: a key range smaller than this is sent as individual records instead of as a table.
 */
const SIZES = { sliceBytes: 480 * 1024, windowBytes: 2 * 480 * 1024, minBytes: 256 * 1024 };
/** Sizes for simulations, whose tables are tiny. */
const CRUEL_SIZES = { sliceBytes: 256, windowBytes: 1024, minBytes: 1 };

/**
 * Timeout for the follower to acknowledge a slice of a table. It is long because the last slice may wait for a
 * compaction. An unresponsive follower is disconnected much sooner.
 */
const TAKE_MS = 3_600_000;

export interface SstableSenderDeps extends PickNodeDependencies<'peers'> {
  readonly node: Pick<NodeParts, 'engine' | 'pacer' | 'ports'>;
  partitions(): Partitions;
  wake(): void;
}

interface Sending extends SstableTransfer {
  readonly order: SstableTransferRequest;
  readonly ranges: readonly KeyRange[];
  hasBegun: boolean;
  left: SstableTransfer['left'];
}

export class SstableSender {
  sentBytes = 0;
  readonly #deps: SstableSenderDeps;
  readonly #sizes: typeof SIZES;
  readonly #queues: PerFollowerJobQueues;
  #isClosed = false;

  constructor(deps: SstableSenderDeps) {
    this.#deps = deps;
    this.#queues = new PerFollowerJobQueues(deps.node.ports.clock, MAX_AT_ONCE);
    this.#sizes = deps.node.ports.probe.cruel('small-ranges-go-as-tables') ? CRUEL_SIZES : SIZES;
  }

  suit(follower: number): boolean {
    const { node, peers } = this.#deps;
    return peers.isConnected(follower) && node.engine.parts.versionSet.liveBytes >= this.#sizes.minBytes;
  }

  /**
   * Queues a transfer. The replication protocol calls this synchronously, so no disk read or log commit may start
   * before it returns.
   */
  send(order: SstableTransferRequest): SstableTransfer {
    const { follower, partition } = order;
    const ranges = this.#deps.partitions().rangesOf(partition);
    const sending: Sending = { order, ranges, hasBegun: false, left: undefined };
    this.#queues.add(follower, partition, async () => {
      sending.left = await this.#sendAll(sending);
      this.#deps.wake();
    });
    return sending;
  }

  close(): void {
    this.#isClosed = true;
  }

  async #sendAll(sending: Sending): Promise<SstableTransfer['left']> {
    const { engine, pacer } = this.#deps.node;
    if (this.#isWanted(sending)) await pacer.slice('catch-up');
    if (!this.#isWanted(sending)) return 'failed';
    sending.hasBegun = true;
    const snapshot = engine.snapshots.take();
    try {
      const left: KeyRange[] = [];
      for (const range of sending.ranges) {
        // Send small ranges as records: a table for a few records would cost more than it saves.
        if (!(await this.#isLarge(snapshot, range))) left.push(range);
        else if (!(await this.#sendRange(sending, snapshot, range))) return 'failed';
      }
      return left;
    } catch (error) {
      // Give up on sending tables. The leader then sends individual records, and that path hits the same error and
      // handles it.
      if (error instanceof DamageError || error instanceof DiskError || error instanceof Refusal) return 'failed';
      throw error;
    } finally {
      snapshot.close();
    }
  }

  /** This reads an index block of every sorted run, so a range of an empty bucket is not looked at. */
  async #isLarge(snapshot: Snapshot, range: KeyRange): Promise<boolean> {
    const { engine, pacer, ports } = this.#deps.node;
    if (engine.valueCount(readBucketFromKeyPrefix(range.from, 0)) === 0) return false;
    const beganMs = ports.clock.monotonicMs();
    const isLarge = rangeHasAtLeastBytes(snapshot, range, engine.parts.compressor, this.#sizes.minBytes);
    pacer.worked('catch-up', beganMs);
    if (ports.clock.monotonicMs() - beganMs >= BACKGROUND_SLICE_MS) await pacer.slice('catch-up');
    return isLarge;
  }

  /** Resolves to whether the follower has installed the whole range. */
  async #sendRange(sending: Sending, snapshot: Snapshot, range: KeyRange): Promise<boolean> {
    const { engine, pacer, ports } = this.#deps.node;
    const { sliceBytes, windowBytes } = this.#sizes;
    const slices = new RangeExport(snapshot, range, engine.parts.compressor, sliceBytes);
    const underWay: { readonly bytes: number; readonly isTaken: Promise<boolean> }[] = [];
    const paced = <T>(work: () => T): T => {
      const beganMs = ports.clock.monotonicMs();
      const result = work();
      pacer.worked('catch-up', beganMs);
      return result;
    };
    for (let index = 0; !slices.isDone; index += 1) {
      await pacer.slice('catch-up');
      if (!this.#isWanted(sending)) return false;
      const slice = await paced(() => slices.next());
      while (underWay.length > 0 && underWay.reduce((sum, { bytes }) => sum + bytes, slice.length) > windowBytes) {
        if ((await underWay.shift()?.isTaken) !== true) return false;
      }
      if (!this.#isWanted(sending)) return false;
      underWay.push({ bytes: slice.length, isTaken: paced(() => this.#put(sending.order, range, index, slice)) });
    }
    const taken = await Promise.all(underWay.map(({ isTaken }) => isTaken));
    return taken.every(Boolean) && this.#isWanted(sending);
  }

  async #put(order: SstableTransferRequest, { from }: KeyRange, index: number, slice: Uint8Array): Promise<boolean> {
    const { node, peers } = this.#deps;
    const { follower, append, partition, term } = order;
    const ask = {
      kind: 'put-slice',
      partition,
      term,
      append,
      bucket: readBucketFromKeyPrefix(from, 0),
      index,
      slice,
    } as const;
    const reply = await peers.ask(follower, ask, node.ports.clock.monotonicMs() + TAKE_MS);
    if (typeof reply === 'string' || reply.kind !== 'slice-taken') return false;
    this.sentBytes += slice.length;
    return true;
  }

  #isWanted({ order }: Sending): boolean {
    return !this.#isClosed && order.isWanted();
  }
}
