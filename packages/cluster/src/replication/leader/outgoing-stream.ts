/**
 * The stream of frames to one other node, as the leader sees it.
 *
 * A partition on it goes through these stages: `unknown` (what does the follower have?), `asked`, `known`, then either `joined` or, where too much
 * differs, `copied` piece by piece and then `joined`. A copy that may have nothing gets `tables` before the pieces.
 * It counts for majorities once the number of its join is acknowledged.
 */
import { PartitionMap } from '../../ring/partition-map.ts';
import type { ChangeRange, Comparison, Keys } from '../changes.ts';
import { EntriesWriter } from '../codec/entries.ts';
import type { StreamName } from '../marks.ts';
import type { Frame, FrameRequest, ProbeRequest, Inventory, CatchUp, Piece, PartitionTerm } from '../messages.ts';
import { ITEM_BYTES, sizeOf } from '../codec/message-size.ts';
import type { Term } from '../term.ts';

/** The records that are still to be sent once the tables are in place. */
export interface Remainder {
  readonly tail: Keys[];
  readonly comparison: Comparison | undefined;
}

export type Progress =
  | { readonly phase: 'needs-probe'; readonly fromMs: number }
  | { readonly phase: 'probing' }
  /** An old copy: the leader gathers what it lacks of it, page by page. */
  | {
      readonly phase: 'gathering';
      readonly inventory: Inventory;
      /** Where the next page begins. */
      readonly from: Uint8Array;
      /** Of the frame that asks for it; 0: none does yet. */
      readonly number: number;
      /** It is asked for again then. */
      readonly againMs: number;
    }
  | {
      readonly phase: 'catching-up';
      readonly inventory: Inventory;
      /** The leader has all that an old copy had. */
      readonly isGathered?: boolean;
      /** It has to be copied: the last frame here when that was found, and until when a majority without the follower may still get it. */
      readonly copy?: { readonly touched: number; readonly untilMs: number };
    }
  | {
      readonly phase: 'sending-tables';
      /** Of the first piece. */
      readonly number: number;
      readonly inPlace: boolean;
      /** Undefined until that piece is acknowledged. */
      readonly tracker: { poll(): Remainder | 'failed' | undefined } | undefined;
    }
  | {
      readonly phase: 'sending-pieces';
      /** Keys that were not known to be committed when it began: their records are sent once more, before the pieces. */
      readonly tail: Keys[];
      /** Says which ranges the pieces have. Undefined: it begins when the follower takes this partition's changes. */
      readonly comparison: Comparison | undefined;
      /** Where the next piece begins. */
      readonly from: Uint8Array | undefined;
      /** All pieces are sent; the join is next. */
      readonly isLast: boolean;
      readonly inPlace: boolean;
      readonly isOld: boolean;
      /** Of the last piece: the next one waits until that is acknowledged. */
      readonly number: number;
    }
  | { readonly phase: 'replicating'; readonly number: number };

/** `merge`: the leader takes what only the follower has, before it replaces the follower's copy. */
export type Repair = 'merge' | 'replace';

const NONE: readonly never[] = [];

export class OutgoingStream {
  readonly to: number;
  readonly name: StreamName;
  acked = 0;
  /** When the newest acknowledged frame was sent. */
  ackedSentMs: number = Number.NEGATIVE_INFINITY;
  /** When the newest frame was sent. */
  sentMs: number = Number.NEGATIVE_INFINITY;
  /** A frame is wanted even if it carries nothing: for what its acknowledgement says. */
  isWanted = false;
  /** Partitions in which the follower was level, and had other records all the same. */
  readonly diverged: Map<number, Repair> = new Map();
  /** Partitions whose tables did not arrive: the next copy is by records. */
  readonly byRecords: Set<number> = new Set();
  /** A newer stream has taken its place, or its connection is gone. */
  isOver = false;
  readonly #progress = new Map<number, Progress>();
  /** Partitions that are not joined yet. */
  readonly #lagging = new Set<number>();
  /** Partitions whose join is not acknowledged yet. */
  readonly #unconfirmed = new Set<number>();
  readonly #carried = new PartitionMap<boolean>();
  sentCommit = 0;
  #sentHorizon = 0;
  /** Of what has gathered since the last frame. */
  #sizeBytes = 0;
  readonly #entries = new EntriesWriter();
  #requests: FrameRequest[] = [];
  #probes: ProbeRequest[] = [];
  #pieces: Piece[] = [];
  #catchUps: CatchUp[] = [];
  readonly #left: number[] = [];
  readonly #handOvers: PartitionTerm[] = [];
  #settled: number[] = [];

  constructor(to: number, name: StreamName) {
    this.to = to;
    this.name = name;
  }

  get partitions(): Iterable<number> {
    return this.#progress.keys();
  }

  get lagging(): readonly number[] {
    return this.#lagging.size === 0 ? NONE : [...this.#lagging];
  }

  progressOf(partition: number): Progress | undefined {
    return this.#progress.get(partition);
  }

  setProgress(partition: number, progress: Progress): void {
    this.#progress.set(partition, progress);
    this.#carried.set(partition, progress.phase === 'replicating' || progress.phase === 'sending-pieces');
    if (progress.phase === 'replicating') {
      this.#lagging.delete(partition);
      this.#unconfirmed.add(partition);
    } else {
      this.#unconfirmed.delete(partition);
      this.#lagging.add(partition);
    }
  }

  /** The partition begins anew, as one of `diverged`. False: it is not level, so its copy is being mended anyway. */
  diverge(partition: number, repair: Repair): boolean {
    if (!this.isCaughtUp(partition)) return false;
    this.diverged.set(partition, repair);
    this.setProgress(partition, { phase: 'needs-probe', fromMs: 0 });
    return true;
  }

  /** The partition is led no more. False: it never was on this stream. */
  leave(partition: number): boolean {
    this.#lagging.delete(partition);
    this.#unconfirmed.delete(partition);
    this.#carried.set(partition, false);
    this.diverged.delete(partition);
    this.byRecords.delete(partition);
    const isOf = (item: { readonly partition: number }): boolean => item.partition !== partition;
    this.#entries.remove(partition);
    this.#requests = this.#requests.filter(isOf);
    this.#probes = this.#probes.filter(isOf);
    this.#pieces = this.#pieces.filter(isOf);
    this.#catchUps = this.#catchUps.filter(isOf);
    this.#settled = this.#settled.filter((settled) => settled !== partition);
    return this.#progress.delete(partition);
  }

  /** Whether what it acknowledges counts in this partition. */
  isCaughtUp(partition: number): boolean {
    const progress = this.#progress.get(partition);
    return progress?.phase === 'replicating' && progress.number <= this.acked;
  }

  /** Whether changes of this partition travel on it. */
  carries(partition: number): boolean {
    return this.#carried.get(partition) === true;
  }

  /** Takes an acknowledgement, and gives the partitions that are level now. */
  ack(number: number, sentMs: number): readonly number[] {
    this.acked = Math.max(this.acked, number);
    this.ackedSentMs = Math.max(this.ackedSentMs, sentMs);
    if (this.#unconfirmed.size === 0) return NONE;
    const caughtUp = [...this.#unconfirmed].filter((partition) => this.isCaughtUp(partition));
    for (const partition of caughtUp) this.#unconfirmed.delete(partition);
    return caughtUp;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  addEntry(partition: number, changes: ChangeRange, request?: FrameRequest): void {
    this.#sizeBytes += ITEM_BYTES + changes.end - changes.start;
    this.#entries.add(partition, changes);
    if (request === undefined) return;
    this.#sizeBytes += ITEM_BYTES + request.reply.length;
    this.#requests.push(request);
  }

  /** The turn's last frame has left. Its bytes stay as they are until the next entry. */
  endTurn(): void {
    this.#entries.rewind();
  }

  addProbe(probe: ProbeRequest): void {
    this.#probes.push(probe);
  }

  addPiece(piece: Piece): void {
    this.#sizeBytes += sizeOf(piece);
    this.#pieces.push(piece);
  }

  addCatchUp(catchUp: CatchUp): void {
    this.#sizeBytes += sizeOf(catchUp);
    this.#catchUps.push(catchUp);
  }

  /** Everything that the old copy at the other end had is committed. */
  addSettled(partition: number): void {
    this.#settled.push(partition);
  }

  /** This node leads the partition no more; the receiver shall, where it is said so. */
  addLeft(partition: number, handedOver: Term | undefined): void {
    if (handedOver === undefined) this.#left.push(partition);
    else this.#handOvers.push({ partition, term: handedOver });
  }

  /** What has gathered since the last frame; undefined: nothing. */
  frame(head: Pick<Frame, 'number' | 'committed' | 'sentMs' | 'stamp' | 'horizon'>): Frame | undefined {
    const notes = this.#probes.length + this.#left.length + this.#handOvers.length + this.#settled.length;
    const carried = this.#pieces.length + this.#catchUps.length;
    if (!this.isWanted && this.#entries.isEmpty && notes + carried === 0) return undefined;
    const frame: Frame = {
      type: 'frame',
      stream: this.name,
      number: head.number,
      committed: head.committed,
      sentMs: head.sentMs,
      stamp: head.stamp,
      left: drain(this.#left),
      entries: this.#entries.take(),
      probes: drain(this.#probes),
      pieces: drain(this.#pieces),
      catchUps: drain(this.#catchUps),
      handOvers: drain(this.#handOvers),
      horizon: head.horizon > this.#sentHorizon ? head.horizon : 0,
      settled: drain(this.#settled),
      requests: drain(this.#requests),
      receipt: undefined,
    };
    this.isWanted = false;
    this.sentMs = head.sentMs;
    this.#sizeBytes = 0;
    this.sentCommit = head.committed;
    this.#sentHorizon = head.horizon;
    return frame;
  }
}

function drain<T>(list: T[]): readonly T[] {
  return list.length === 0 ? NONE : list.splice(0);
}
