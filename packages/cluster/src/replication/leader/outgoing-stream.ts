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
import type { Frame, FrameCommand, Inquiry, Inventory, Join, Piece, Question } from '../messages.ts';
import { ITEM_BYTES, sizeOf } from '../codec/message-size.ts';
import type { Term } from '../term.ts';

/** The records that are still to be sent once the tables are in place. */
export interface Remainder {
  readonly tail: Keys[];
  readonly comparison: Comparison | undefined;
}

export type Stage =
  | { readonly at: 'unknown'; readonly fromMs: number }
  | { readonly at: 'asked' }
  /** An old copy: the leader gathers what it lacks of it, page by page. */
  | {
      readonly at: 'offers';
      readonly has: Inventory;
      /** Where the next page begins. */
      readonly from: Uint8Array;
      /** Of the frame that asks for it; 0: none does yet. */
      readonly number: number;
      /** It is asked for again then. */
      readonly againMs: number;
    }
  | {
      readonly at: 'known';
      readonly has: Inventory;
      /** The leader has all that an old copy had. */
      readonly isGathered?: boolean;
      /** It has to be copied: the last frame here when that was found, and until when a majority without the follower may still get it. */
      readonly copy?: { readonly touched: number; readonly untilMs: number };
    }
  | {
      readonly at: 'tables';
      /** Of the first piece. */
      readonly number: number;
      readonly inPlace: boolean;
      /** Undefined until that piece is acknowledged. */
      readonly transferring: { look(): Remainder | 'failed' | undefined } | undefined;
    }
  | {
      readonly at: 'copied';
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
  | { readonly at: 'joined'; readonly number: number };

/** `merge`: the leader takes what only the follower has, before it replaces the follower's copy. */
export type Repair = 'merge' | 'replace';

const NONE: readonly never[] = [];

export class Outgoing {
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
  readonly #stages = new Map<number, Stage>();
  /** Partitions that are not joined yet. */
  readonly #unfinished = new Set<number>();
  /** Partitions whose join is not acknowledged yet. */
  readonly #joining = new Set<number>();
  readonly #carried = new PartitionMap<boolean>();
  saidCommitted = 0;
  #saidHorizon = 0;
  /** Of what has gathered since the last frame. */
  #sizeBytes = 0;
  readonly #entries = new EntriesWriter();
  #commands: FrameCommand[] = [];
  #questions: Inquiry[] = [];
  #pieces: Piece[] = [];
  #joins: Join[] = [];
  readonly #left: number[] = [];
  readonly #yours: Question[] = [];
  #settled: number[] = [];

  constructor(to: number, name: StreamName) {
    this.to = to;
    this.name = name;
  }

  get partitions(): Iterable<number> {
    return this.#stages.keys();
  }

  get unfinished(): readonly number[] {
    return this.#unfinished.size === 0 ? NONE : [...this.#unfinished];
  }

  stageOf(partition: number): Stage | undefined {
    return this.#stages.get(partition);
  }

  enter(partition: number, stage: Stage): void {
    this.#stages.set(partition, stage);
    this.#carried.set(partition, stage.at === 'joined' || stage.at === 'copied');
    if (stage.at === 'joined') {
      this.#unfinished.delete(partition);
      this.#joining.add(partition);
    } else {
      this.#joining.delete(partition);
      this.#unfinished.add(partition);
    }
  }

  /** The partition begins anew, as one of `diverged`. False: it is not level, so its copy is being mended anyway. */
  diverge(partition: number, repair: Repair): boolean {
    if (!this.isLevel(partition)) return false;
    this.diverged.set(partition, repair);
    this.enter(partition, { at: 'unknown', fromMs: 0 });
    return true;
  }

  /** The partition is led no more. False: it never was on this stream. */
  leave(partition: number): boolean {
    this.#unfinished.delete(partition);
    this.#joining.delete(partition);
    this.#carried.set(partition, false);
    this.diverged.delete(partition);
    this.byRecords.delete(partition);
    const isOf = (item: { readonly partition: number }): boolean => item.partition !== partition;
    this.#entries.remove(partition);
    this.#commands = this.#commands.filter(isOf);
    this.#questions = this.#questions.filter(isOf);
    this.#pieces = this.#pieces.filter(isOf);
    this.#joins = this.#joins.filter(isOf);
    this.#settled = this.#settled.filter((settled) => settled !== partition);
    return this.#stages.delete(partition);
  }

  /** Whether what it acknowledges counts in this partition. */
  isLevel(partition: number): boolean {
    const stage = this.#stages.get(partition);
    return stage?.at === 'joined' && stage.number <= this.acked;
  }

  /** Whether changes of this partition travel on it. */
  carries(partition: number): boolean {
    return this.#carried.get(partition) === true;
  }

  /** Takes an acknowledgement, and gives the partitions that are level now. */
  ack(number: number, sentMs: number): readonly number[] {
    this.acked = Math.max(this.acked, number);
    this.ackedSentMs = Math.max(this.ackedSentMs, sentMs);
    if (this.#joining.size === 0) return NONE;
    const level = [...this.#joining].filter((partition) => this.isLevel(partition));
    for (const partition of level) this.#joining.delete(partition);
    return level;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  addEntry(partition: number, changes: ChangeRange, command?: FrameCommand): void {
    this.#sizeBytes += ITEM_BYTES + changes.end - changes.start;
    this.#entries.add(partition, changes);
    if (command === undefined) return;
    this.#sizeBytes += ITEM_BYTES + command.reply.length;
    this.#commands.push(command);
  }

  /** The turn's last frame has left. Its bytes stay as they are until the next entry. */
  endTurn(): void {
    this.#entries.rewind();
  }

  addQuestion(question: Inquiry): void {
    this.#questions.push(question);
  }

  addPiece(piece: Piece): void {
    this.#sizeBytes += sizeOf(piece);
    this.#pieces.push(piece);
  }

  addJoin(join: Join): void {
    this.#sizeBytes += sizeOf(join);
    this.#joins.push(join);
  }

  /** Everything that the old copy at the other end had is committed. */
  addSettled(partition: number): void {
    this.#settled.push(partition);
  }

  /** This node leads the partition no more; the receiver shall, where it is said so. */
  addLeft(partition: number, handedOver: Term | undefined): void {
    if (handedOver === undefined) this.#left.push(partition);
    else this.#yours.push({ partition, term: handedOver });
  }

  /** What has gathered since the last frame; undefined: nothing. */
  frame(head: Pick<Frame, 'number' | 'committed' | 'sentMs' | 'stamp' | 'horizon'>): Frame | undefined {
    const notes = this.#questions.length + this.#left.length + this.#yours.length + this.#settled.length;
    const carried = this.#pieces.length + this.#joins.length;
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
      questions: drain(this.#questions),
      pieces: drain(this.#pieces),
      joins: drain(this.#joins),
      yours: drain(this.#yours),
      horizon: head.horizon > this.#saidHorizon ? head.horizon : 0,
      settled: drain(this.#settled),
      commands: drain(this.#commands),
      receipt: undefined,
    };
    this.isWanted = false;
    this.sentMs = head.sentMs;
    this.#sizeBytes = 0;
    this.saidCommitted = head.committed;
    this.#saidHorizon = head.horizon;
    return frame;
  }
}

function drain<T>(list: T[]): readonly T[] {
  return list.length === 0 ? NONE : list.splice(0);
}
