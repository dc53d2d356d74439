/** The volatile state of one partition's leader, for one term. */
import type { Backlog } from '../backlog.ts';
import type { ReplicaSetCommitState } from './commits.ts';
import type { OutgoingStream } from './outgoing-stream.ts';
import type { Replica } from '../replica.ts';
import type { Term } from '../term.ts';

export interface CommitWaiter {
  readonly number: number;
  /**
   * How the commit is reported. A function is called directly. A number is passed to the node code that runs this
   * protocol.
   */
  readonly token: number | (() => void);
}

export class LeaderState {
  readonly replica: Replica;
  /** `partition` and `backlog` are cached from `replica`, because every write needs them. */
  readonly partition: number;
  readonly backlog: Backlog;
  readonly term: Term;
  /** The term's first append, Raft's no-op entry. Committing it commits all entries of earlier terms. */
  readonly first: number;
  readonly beganMs: number;
  /**
   * A new leader merges the records of followers whose data was restored from a backup or written by an earlier
   * release. This is the log index of the last such merge. The leader serves no commands until that index is committed.
   */
  gathered = 0;
  /** The number of the last append (replication message) that changed the partition. */
  touched: number;
  group: ReplicaSetCommitState | undefined;
  /** The streams to the partition's other replicas. */
  streams: readonly OutgoingStream[] = [];
  /** The number of log entries written in this term. */
  writes = 0;
  /**
   * For each lagging follower, the number of log entries that had been written in this term (`writes`) when it was last
   * caught up. 0 if it has never been caught up.
   */
  readonly absentSince: Map<number, number> = new Map();
  serves = false;
  /** Whether new commands are held back: during a leadership transfer, or while a majority is unresponsive. */
  isHolding = false;
  /** Whether new commands are held back because a new replica configuration is about to end the term. */
  isDraining = false;
  /**
   * Whether this leader must transfer leadership and is waiting for a successor to respond. New commands are held back
   * meanwhile.
   */
  isLeaving = false;
  /** Whether a follower has reported a higher term. New commands are then held back until the leader steps down. */
  isSuperseded = false;
  /** Whether nothing may run or be merged, because a database is about to leave this partition. */
  isFrozen = false;
  /** Deadline of the hand-over. */
  handOverEndMs = 0;
  successor: number | undefined;
  /** The operations that are waiting for a commit, sorted by the log index that they wait for. */
  readonly waits: CommitWaiter[] = [];
  waitingSinceMs = 0;
  /** Whether an operation was added to `waits` in this event-loop turn although its append is already committed. */
  hasFinishedWait = false;

  /**
   * The last time at which a follower made progress in catching up. A new leader that cannot serve commands yet steps
   * down after a timeout, but not while such progress continues.
   */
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
    return (
      this.serves && !this.isHolding && !this.isDraining && !this.isLeaving && !this.isSuperseded && !this.isFrozen
    );
  }

  /** Whether the term's first append is committed, and enough followers are caught up to commit further writes. */
  get hasMajority(): boolean {
    return this.serves && (this.group?.followers.length ?? 0) + 1 >= this.replica.majority;
  }

  /** Whether a follower is getting a full copy, and so may lack the base of a patch. */
  get isSendingPieces(): boolean {
    for (const stream of this.streams) if (stream.isSendingPieces(this.partition)) return true;
    return false;
  }

  /** Updates `absentSince`. Call it after `group` has changed. */
  noteAbsences(leader: number): void {
    for (const { node } of this.replica.placement.replicas) {
      if (node === leader || this.group?.followers.some(({ to }) => to === node) === true)
        this.absentSince.delete(node);
      else if (!this.absentSince.has(node)) this.absentSince.set(node, this.writes);
    }
  }

  /**
   * Whether the partition has pending work: its leader is not serving yet, is holding back commands, has commands
   * waiting for a commit, or is about to step down.
   */
  get isBusy(): boolean {
    return !this.serves || this.isHolding || this.waits.length > 0 || this.successor !== undefined || this.isSuperseded;
  }
}
