/**
 * A partition that this node leads: its term, and what waits for a commit.
 */
import type { Backlog } from '../backlog.ts';
import type { Group } from './commits.ts';
import type { Replica } from '../replica.ts';
import type { Term } from '../term.ts';

export interface Wait {
  readonly number: number;
  /** What the host gave, or what the protocol itself does then. */
  readonly token: number | (() => void);
}

export class LeaderState {
  readonly replica: Replica;
  /** Of the replica; at hand here, since each write needs them. */
  readonly partition: number;
  readonly backlog: Backlog;
  readonly term: Term;
  /** The frame with which the term began. When that is committed, so is all that earlier terms acknowledged. */
  readonly first: number;
  readonly beganMs: number;
  /** The last frame with anything that an old copy had: this node serves when it is committed, too. */
  gathered = 0;
  /** The last frame that changed something here. */
  touched: number;
  group: Group | undefined;
  /** Entries of this term. */
  writes = 0;
  /** By follower that is not level: `writes` when it last was, or 0. */
  readonly absentSince: Map<number, number> = new Map();
  serves = false;
  /** Takes no new commands: it hands over, or a majority has been silent for too long. */
  isHolding = false;
  /** Takes no new commands either: the term is about to end. */
  isDraining = false;
  /** Takes no new commands either: it has to hand over, and waits for a successor to answer. */
  isLeaving = false;
  /** The hand-over is called off then. */
  handOverEndMs = 0;
  /** The successor, once leading is to be handed over. */
  successor: number | undefined;
  /** In the order of their numbers. */
  readonly waits: Wait[] = [];
  /** When the oldest of `waits` began to wait. */
  waitingSinceMs = 0;

  /** When it began, or when a follower whose copy is replaced last came further: without that follower nobody may be able to lead. */
  progressMs: number;

  constructor(replica: Replica, term: Term, first: number, sinceMs: number) {
    this.replica = replica;
    this.partition = replica.partition;
    this.backlog = replica.backlog;
    this.beganMs = sinceMs;
    this.progressMs = sinceMs;
    this.term = term;
    this.first = first;
    this.touched = first;
  }

  get runsCommands(): boolean {
    return this.serves && !this.isHolding && !this.isDraining && !this.isLeaving;
  }

  /** To be called when `group` has changed. */
  noteAbsences(leader: number): void {
    for (const { node } of this.replica.placement.replicas) {
      if (node === leader || this.group?.followers.some(({ to }) => to === node) === true)
        this.absentSince.delete(node);
      else if (!this.absentSince.has(node)) this.absentSince.set(node, this.writes);
    }
  }

  /** Whether the next commit matters to anybody. */
  get isBusy(): boolean {
    return !this.serves || this.waits.length > 0 || this.successor !== undefined;
  }
}
