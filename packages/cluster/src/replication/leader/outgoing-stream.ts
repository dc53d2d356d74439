/**
 * The leader's end of the replication stream to one node. It holds the append (replication message) being assembled,
 * and the follower's progress in each partition.
 *
 * A partition normally goes through the phases `needs-probe`, `probing`, `catching-up` and `replicating`. If the
 * leader's list of recent changes does not reach back far enough, it sends a full copy (`sending-pieces`) before
 * `replicating`. An empty replica first receives SSTables (`sending-tables`). A follower without disk space waits in
 * `suspended`.
 *
 * A follower is *caught up* once it has acknowledged the append with which `replicating` began. Only then do its
 * acknowledgements count towards commits.
 */
import { assert } from '@torc/base/assert';
import { PartitionMap } from '../../ring/partition-map.ts';
import type {
  RecordChangesByteRange,
  RunningReplicaComparison,
  ReplicaToMergeIntoLeader,
  EncodedKeys,
} from '../changes.ts';
import { EntriesWriter } from '../codec/entries.ts';
import type { ReplicationStreamId } from '../persisted-state.ts';
import type {
  Append,
  ReplicatedRequest,
  ProbeRequest,
  ReplicaStateForNewLeader,
  CatchUpMessage,
  FullCopyChunk,
  PartitionTerm,
} from '../messages.ts';
import { MESSAGE_ITEM_OVERHEAD_BYTES, estimateMessageItemBytes } from '../codec/message-size.ts';
import type { Term } from '../term.ts';

/** The records that remain to be sent after the table files have been transferred. */
export interface RecordsToSendAfterSnapshot {
  readonly tail: EncodedKeys[];
  readonly comparison: RunningReplicaComparison | undefined;
}

export type FollowerProgress =
  | { readonly phase: 'needs-probe'; readonly fromMs: number }
  | { readonly phase: 'probing' }
  /**
   * The leader is fetching the follower's records page by page, to merge them into its own replica. This phase is used
   * when the follower's data was restored from a backup or written by an earlier release.
   */
  | {
      readonly phase: 'gathering';
      readonly source: ReplicaToMergeIntoLeader;
      readonly inventory: ReplicaStateForNewLeader;
      /** The first key of the next page of records to request from the follower. */
      readonly from: Uint8Array;
      /**
       * The number of the append that asked the follower for the next page of its records; 0 if no request has been
       * sent yet.
       */
      readonly number: number;
      /** The time at which an unanswered page request is repeated. */
      readonly againMs: number;
    }
  | {
      readonly phase: 'catching-up';
      readonly inventory: ReplicaStateForNewLeader;
      /**
       * Whether the leader has merged the follower's records into its own replica. This is needed when the follower's
       * data was restored from a backup or written by an earlier release.
       */
      readonly isGathered?: boolean;
      /**
       * Set while the leader postpones sending this follower a full copy of the partition. The leader waits until
       * `touched`, the last append (replication message) that changed the partition, is committed. The follower can
       * then overwrite its data in place instead of buffering the whole copy. The wait ends at `untilMs`, or later
       * if commits are only slow.
       */
      readonly copy?: { readonly touched: number; readonly untilMs: number };
    }
  | {
      readonly phase: 'sending-tables';
      /** The number of the append that carried the first piece of the full copy. */
      readonly number: number;
      readonly inPlace: boolean;
      /**
       * Tracks the transfer of the SSTables. Undefined until the follower has acknowledged the first message of the
       * full copy.
       */
      readonly tracker: { poll(): RecordsToSendAfterSnapshot | 'failed' | undefined } | undefined;
    }
  | {
      readonly phase: 'sending-pieces';
      /**
       * The keys that had uncommitted changes when the full copy began. Their records are sent before the rest of the
       * data.
       */
      readonly tail: EncodedKeys[];
      /**
       * The comparison of the two replicas, which selects the key ranges to send. Undefined until the follower has
       * started to receive this partition's log entries.
       */
      readonly comparison: RunningReplicaComparison | undefined;
      /**
       * The follower's report of its replica's state, set only if that replica is complete. With the report, the leader
       * can send just the changed keys instead of comparing the two replicas.
       */
      readonly inventory?: ReplicaStateForNewLeader | undefined;
      /**
       * The keys whose records must still be sent to the follower. Set only if the full copy is limited to the keys
       * that are known to have changed.
       */
      readonly changed?: EncodedKeys[];
      /** The key at which the next piece of the full copy starts. */
      readonly from: Uint8Array | undefined;
      /** Whether all pieces of the full copy have been sent, so that only the final catch-up message remains. */
      readonly isLast: boolean;
      readonly inPlace: boolean;
      readonly isOld: boolean;
      /**
       * The number of the append that the follower must acknowledge before the full copy continues. It carried the
       * first piece, the end of `tail`, or the last piece.
       */
      readonly number: number;
    }
  | {
      readonly phase: 'suspended';
      /** The number of the append that told the follower. */
      readonly number: number;
      /** The last append that may have been committed with this follower's help. */
      readonly touched: number;
      /** Whether the follower may delete its records. */
      readonly isReleased: boolean;
    }
  | { readonly phase: 'replicating'; readonly number: number };

export type FollowerProgressInPhase<P> = Extract<FollowerProgress, { phase: P }>;

/**
 * How a diverged follower is repaired. With `merge`, the leader first fetches the records that only the follower has.
 */
export type DivergedFollowerRepairMode = 'merge' | 'replace';

/** The phases that may follow each phase. Any phase may also restart at `needs-probe`. */
const NEXT_PHASES: Readonly<Record<FollowerProgress['phase'], readonly FollowerProgress['phase'][]>> = {
  'needs-probe': ['probing'],
  probing: ['catching-up'],
  'catching-up': ['catching-up', 'gathering', 'suspended', 'sending-tables', 'sending-pieces', 'replicating'],
  suspended: ['suspended'],
  gathering: ['gathering', 'catching-up'],
  'sending-tables': ['sending-tables', 'sending-pieces'],
  'sending-pieces': ['sending-pieces', 'replicating'],
  replicating: [],
};

/** The leader's work lists. A stream adds itself to a list when it has work of that kind. */
export interface OutgoingStreamsByPendingWork {
  /** Streams that were given something to send in this event-loop turn. */
  readonly pending: OutgoingStream[];
  /** Streams whose follower still has to catch up in at least one partition. */
  readonly lagging: Set<OutgoingStream>;
  /** The streams to all nodes that hold a replica of at least one partition led by this node. */
  readonly partners: Set<OutgoingStream>;
}

/** The weight of a new sample in the average round trip. */
const SAMPLE_WEIGHT = 1 / 8;

const NONE: readonly never[] = [];

/** The parts of an append that start or end a partition's replication. Most appends have none. */
interface ControlItems {
  probes: ProbeRequest[];
  pieces: FullCopyChunk[];
  catchUps: CatchUpMessage[];
  settled: number[];
  readonly left: number[];
  readonly handOvers: PartitionTerm[];
}

export class OutgoingStream {
  readonly to: number;
  readonly name: ReplicationStreamId;
  acked = 0;
  /** When the newest acknowledged append was sent. */
  ackedSentMs: number = Number.NEGATIVE_INFINITY;
  /** The time at which the last append message was sent to this follower. */
  sentMs: number = Number.NEGATIVE_INFINITY;
  /** Whether the append being assembled must be sent now instead of being deferred (`append-batcher.ts`). */
  isUrgent = false;
  /**
   * The total size of the replication messages to this follower that are being delayed for batching. The count restarts
   * when a message is sent without delay.
   */
  deferredBytes = 0;
  /**
   * The partitions in which the follower's records were found to differ from the leader's even though the follower was
   * caught up. Each maps to the kind of repair to perform.
   */
  readonly diverged: Map<number, DivergedFollowerRepairMode> = new Map();
  /** Partitions whose transfer of table files failed. Their next full copy sends individual records instead. */
  readonly byRecords: Set<number> = new Set();
  /** Whether the stream was replaced or its connection closed. */
  isOver = false;
  readonly #index: OutgoingStreamsByPendingWork;
  #isPending = false;
  #roundTripMs = 0;
  /**
   * The send time of the append whose round trip is being measured, or infinity if there is none. Only appends that are
   * sent without delay are measured.
   */
  #timedMs = Number.POSITIVE_INFINITY;
  /** Send the next append even if it is empty. */
  #isForced = false;
  readonly #progress = new Map<number, FollowerProgress>();
  /** Partitions in which the follower is catching up: those in neither of the phases `replicating` and `suspended`. */
  readonly #lagging = new Set<number>();
  /** Partitions whose catch-up message has been sent but not yet acknowledged. */
  readonly #unconfirmed = new Set<number>();
  readonly #carried = new PartitionMap<boolean>();
  sentCommit = 0;
  #sentHorizon = 0;
  #sentNumber = 0;
  /** Estimated size of the append being assembled. */
  #sizeBytes = 0;
  readonly #entries = new EntriesWriter();
  #requests: ReplicatedRequest[] = [];
  #control: ControlItems | undefined;

  constructor(to: number, name: ReplicationStreamId, index: OutgoingStreamsByPendingWork) {
    this.#index = index;
    this.to = to;
    this.name = name;
  }

  get partitions(): Iterable<number> {
    return this.#progress.keys();
  }

  get lagging(): readonly number[] {
    return this.#lagging.size === 0 ? NONE : [...this.#lagging];
  }

  progressOf(partition: number): FollowerProgress | undefined {
    return this.#progress.get(partition);
  }

  setProgress(partition: number, progress: FollowerProgress): void {
    // A partition with no recorded phase is treated as `probing`, that is, waiting for the follower to report its
    // replica's state. A follower's vote carries that same report, so the vote request has served as the probe.
    const allowed = NEXT_PHASES[this.#progress.get(partition)?.phase ?? 'probing'];
    assert(progress.phase === 'needs-probe' || allowed.includes(progress.phase), 'I9: catch-up skips no phase');
    this.#progress.set(partition, progress);
    this.#carried.set(partition, progress.phase === 'replicating' || progress.phase === 'sending-pieces');
    if (progress.phase === 'replicating') this.#unconfirmed.add(partition);
    else this.#unconfirmed.delete(partition);
    if (progress.phase === 'replicating' || progress.phase === 'suspended') this.#lagging.delete(partition);
    else this.#lagging.add(partition);
    this.#reindex();
  }

  /** Asks the follower for the state of its replica, with the append being assembled. */
  probe(partition: number, term: Term): void {
    this.addProbe({ partition, term, from: undefined });
    this.setProgress(partition, { phase: 'probing' });
  }

  /**
   * Removes the partition from this stream and from the append being assembled. Returns false if the stream did not
   * have it.
   */
  leave(partition: number): boolean {
    this.#lagging.delete(partition);
    this.#unconfirmed.delete(partition);
    this.#carried.set(partition, false);
    this.diverged.delete(partition);
    this.byRecords.delete(partition);
    const isOf = (item: { readonly partition: number }): boolean => item.partition !== partition;
    this.#entries.remove(partition);
    this.#requests = this.#requests.filter(isOf);
    const control = this.#control;
    if (control !== undefined) {
      control.probes = control.probes.filter(isOf);
      control.pieces = control.pieces.filter(isOf);
      control.catchUps = control.catchUps.filter(isOf);
      control.settled = control.settled.filter((settled) => settled !== partition);
    }
    const wasOnStream = this.#progress.delete(partition);
    this.#reindex();
    return wasOnStream;
  }

  #reindex(): void {
    if (this.isOver) return;
    const { lagging, partners } = this.#index;
    if (this.#lagging.size > 0) lagging.add(this);
    else lagging.delete(this);
    if (this.#progress.size > 0) partners.add(this);
    else partners.delete(this);
  }

  /** Whether the follower is caught up in this partition, so that its acknowledgements count towards commits (I9). */
  isCaughtUp(partition: number): boolean {
    const progress = this.#progress.get(partition);
    return progress?.phase === 'replicating' && progress.number <= this.acked;
  }

  /** Whether the follower is caught up in all partitions in which it is not suspended. */
  get isAllCaughtUp(): boolean {
    return this.#lagging.size + this.#unconfirmed.size === 0;
  }

  /** Whether the partition's entries are sent on this stream. */
  carries(partition: number): boolean {
    return this.#carried.get(partition) === true;
  }

  /** Whether the follower gets the partition's entries, but may lack the records that they change. */
  isSendingPieces(partition: number): boolean {
    return this.#lagging.size > 0 && this.#progress.get(partition)?.phase === 'sending-pieces';
  }

  /** Records an acknowledgement, and returns the partitions in which the follower has thereby become caught up. */
  ack(number: number, sentMs: number): readonly number[] {
    this.acked = Math.max(this.acked, number);
    this.ackedSentMs = Math.max(this.ackedSentMs, sentMs);
    if (this.#unconfirmed.size === 0) return NONE;
    const caughtUp = [...this.#unconfirmed].filter((partition) => this.isCaughtUp(partition));
    for (const partition of caughtUp) this.#unconfirmed.delete(partition);
    return caughtUp;
  }

  /** Updates the average round-trip time. Call it for each acknowledgement, with the `sentMs` that it echoes. */
  timeRoundTrip(sentMs: number, nowMs: number): void {
    if (sentMs < this.#timedMs) return;
    const weight = this.#roundTripMs === 0 ? 1 : SAMPLE_WEIGHT;
    this.#roundTripMs += weight * (nowMs - this.#timedMs - this.#roundTripMs);
    this.#timedMs = Number.POSITIVE_INFINITY;
  }

  /**
   * Returns the estimated round-trip time to the follower. This is the measured average, unless the message currently
   * being timed has already been unacknowledged for longer; then it is that message's age.
   */
  roundTripMs(nowMs: number): number {
    return Math.max(this.#roundTripMs, nowMs - this.#timedMs);
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** Forces the next append to be sent, even if it is empty. */
  forceSend(): void {
    this.#isForced = true;
    this.isUrgent = true;
    this.#markPending();
  }

  /** Returns the control items of the next append, which is then sent without delay. */
  #openControl(): ControlItems {
    this.forceSend();
    return (this.#control ??= { probes: [], pieces: [], catchUps: [], settled: [], left: [], handOvers: [] });
  }

  #markPending(): void {
    if (this.#isPending || this.isOver) return;
    this.#isPending = true;
    this.#index.pending.push(this);
  }

  addEntry(partition: number, changes: RecordChangesByteRange, requests: readonly ReplicatedRequest[] = []): void {
    this.#markPending();
    this.#sizeBytes += MESSAGE_ITEM_OVERHEAD_BYTES + changes.end - changes.start;
    this.#entries.add(partition, changes);
    for (const request of requests) {
      if (request.id.node === this.to) this.isUrgent = true;
      this.#sizeBytes += MESSAGE_ITEM_OVERHEAD_BYTES + request.reply.length;
      this.#requests.push(request);
    }
  }

  /**
   * Resets the buffer of log entries for reuse. Call it after sending the last replication message of an event-loop
   * turn. The bytes of that message stay valid until the next entry is added.
   */
  endTurn(): void {
    this.#isPending = false;
    this.#entries.rewind();
  }

  addProbe(probe: ProbeRequest): void {
    this.#openControl().probes.push(probe);
  }

  addPiece(piece: FullCopyChunk): void {
    const progress = this.#progress.get(piece.partition);
    assert(piece.isFirst !== this.carries(piece.partition), 'I9: a full copy begins before its follower gets entries');
    assert(progress?.phase !== 'sending-pieces' || !progress.isLast, 'I9: no piece follows the last one');
    this.#sizeBytes += estimateMessageItemBytes(piece);
    this.#openControl().pieces.push(piece);
  }

  addCatchUp(catchUp: CatchUpMessage): void {
    const progress = this.#progress.get(catchUp.partition);
    const hasAllPieces = progress?.phase === 'sending-pieces' && progress.isLast && progress.number <= this.acked;
    assert(progress?.phase === 'catching-up' || hasAllPieces, 'I9: a full copy ends after its last acknowledged piece');
    this.#sizeBytes += estimateMessageItemBytes(catchUp);
    this.#openControl().catchUps.push(catchUp);
  }

  addSettled(partition: number): void {
    this.#openControl().settled.push(partition);
  }

  /**
   * Adds a notice to the next append that this node has stepped down as the partition's leader. If `handedOver` is set,
   * the notice also tells the follower that it is the chosen successor.
   */
  addStepDown(partition: number, handedOver: Term | undefined): void {
    const { left, handOvers } = this.#openControl();
    if (handedOver === undefined) left.push(partition);
    else handOvers.push({ partition, term: handedOver });
  }

  /**
   * Finishes and returns the replication message (append) that is being assembled for this follower. Returns
   * `undefined` if there is nothing to send.
   */
  append(head: Pick<Append, 'number' | 'committed' | 'sentMs' | 'stamp' | 'horizon'>): Append | undefined {
    if (!this.#isForced && this.#entries.isEmpty) return undefined;
    assert(head.horizon >= this.#sentHorizon, 'the horizon that a follower is sent never falls');
    const control = this.#control;
    assert(
      this.#sizeBytes === 0 || head.number > this.#sentNumber,
      'I7: no earlier acknowledgement covers new records',
    );
    assert(head.committed >= this.sentCommit, 'I7: the commit number that a follower is sent never falls');
    assert(this.isUrgent || control === undefined, 'only log entries are deferred');
    const append: Append = {
      type: 'append',
      stream: this.name,
      number: head.number,
      committed: head.committed,
      sentMs: head.sentMs,
      stamp: head.stamp,
      left: control?.left ?? NONE,
      entries: this.#entries.take(),
      probes: control?.probes ?? NONE,
      pieces: control?.pieces ?? NONE,
      catchUps: control?.catchUps ?? NONE,
      handOvers: control?.handOvers ?? NONE,
      horizon: head.horizon > this.#sentHorizon ? head.horizon : 0,
      settled: control?.settled ?? NONE,
      requests: this.#requests.length === 0 ? NONE : this.#requests.splice(0),
      receipt: undefined,
    };
    this.deferredBytes = this.isUrgent ? 0 : this.deferredBytes + this.#sizeBytes;
    if (this.isUrgent) this.#timedMs = Math.min(this.#timedMs, head.sentMs);
    this.isUrgent = false;
    this.#isForced = false;
    this.#control = undefined;
    this.sentMs = head.sentMs;
    this.#sizeBytes = 0;
    this.sentCommit = head.committed;
    this.#sentHorizon = head.horizon;
    this.#sentNumber = head.number;
    return append;
  }
}
