/**
 * The local replica of one partition: the highest term that it has promised, the state of its data, and its role.
 *
 * ```
 *               pre-vote won               election won
 *   leaderless ──────────────▶ candidate ──────────────▶ leader
 *        └── a leader sends a catch-up, or starts a full copy ──▶ follower
 * ```
 *
 * A replica returns to `leaderless` from any role when it promises a higher term, after a timeout, when the replica
 * configuration changes, or when its leader's replication stream ends.
 *
 * Raft's follower role is split in two here. A `leaderless` replica has an election timeout running. A `follower` has
 * none.
 */
import { assert } from '@torc/base/assert';
import { HYBRID_CLOCK_STAMPS_PER_MS } from '@torc/base/record/dot';
import type { Backlog, BacklogEntry, ChangedKeyHistory } from './backlog.ts';
import type { EncodedRecordChanges, EncodedKeys } from './changes.ts';
import { type RequestLogLimits, RequestLog } from './request-log.ts';
import {
  commitPositionOf,
  type ReplicaDataState,
  type PersistedPartitionState,
  type LogRangeWithoutPartitionWrites,
  stateAfterLeavingReplicationStream,
} from './persisted-state.ts';
import type { ReplicatedRequest, ReplicaStateForNewLeader } from './messages.ts';
import { comparePositions, ZERO_POSITION, type LogPosition } from './position.ts';
import { compareTerms, NO_TERM, type Term } from './term.ts';
import type { IncomingStream } from './follower/incoming-stream.ts';
import type { LeaderState } from './leader/leader-state.ts';

/** A partition's replicas in order of preference: Raft's configuration. A replica with `counts: false` is a learner. */
export interface ReplicaConfiguration {
  readonly number: number;
  readonly replicas: readonly { readonly node: number; readonly counts: boolean }[];
  /**
   * Whether an election needs every vote. Set after fencing a data centre removed several replicas at once, because a
   * majority of the remaining replicas might then lack a committed write.
   */
  readonly isUnanimous?: boolean;
}

export type Role =
  | { readonly kind: 'leaderless'; dueMs: number }
  | {
      readonly kind: 'candidate';
      readonly term: Term;
      readonly votes: Map<number, ReplicaStateForNewLeader>;
      dueMs: number;
    }
  | { readonly kind: 'leader'; readonly state: LeaderState }
  | {
      readonly kind: 'follower';
      readonly incoming: IncomingStream;
      readonly term: Term;
      readonly copying: FullCopyProgress | undefined;
    };

/** A full copy in progress, at the follower. */
export interface FullCopyProgress {
  readonly firstAppend: number;
  /**
   * The records of the full copy that have arrived so far. They are buffered here when the replica's existing data must
   * stay intact until the copy is complete. Undefined if the records are written to storage as they arrive.
   */
  readonly staged: EncodedRecordChanges[] | undefined;
  /**
   * The keys that the leader has changed since it began to send this full copy, and the keys that had uncommitted
   * changes at that time. When the copy completes, these become the replica's list of recently changed keys
   * (`Replica.backlog`).
   */
  readonly recent: Backlog;
}

export const RESTORED_REPLICA_STATE: ReplicaDataState = {
  state: 'old',
  at: ZERO_POSITION,
  commit: ZERO_POSITION,
  horizon: 0,
  stream: undefined,
};

export const EMPTY_REPLICA_STATE: ReplicaDataState = { ...RESTORED_REPLICA_STATE, state: 'empty' };

export class Replica {
  readonly partition: number;
  placement: ReplicaConfiguration;
  promised: Term = NO_TERM;
  copy: ReplicaDataState = EMPTY_REPLICA_STATE;
  /**
   * A hash of the records that this replica had at startup, or 0 if unknown. If two replicas have the same hash, they
   * can differ only in the keys changed since startup. It is used only for replicas in state `old`, whose data was
   * restored from a backup or written by an earlier release.
   */
  base = 0;
  /**
   * The list of recently changed keys, from which lagging followers catch up. Other objects keep a reference to this
   * list while the replica is a leader or a caught-up follower, so it must not be replaced in those roles.
   */
  backlog: Backlog;
  readonly requests: RequestLog;
  #role: Role = { kind: 'leaderless', dueMs: Number.POSITIVE_INFINITY };
  /**
   * The pre-vote that this replica is running, if any. A pre-vote changes no term, so the replica keeps its role
   * meanwhile.
   */
  preVote: { readonly term: Term; readonly votes: Set<number>; readonly sinceMs: number } | undefined;
  /**
   * Whether this replica has already skipped one chance to start an election. A replica that is unfit to lead skips one
   * election timeout, so that another replica can campaign first.
   */
  hasYielded = false;
  /** How often this replica has begun to lead or to follow since it was loaded. */
  leaderChanges = 0;
  /**
   * The number of election terms that this replica has promised (its own or another candidate's) since it last served
   * as leader or followed one.
   */
  electionAttempts = 0;
  /** When this node voted in the current election, for itself or another candidate. */
  votedMs: number = Number.NEGATIVE_INFINITY;
  highestSeen: Term = NO_TERM;
  /** The last term whose candidate had this replica's log position, or a later one in the same term. */
  continuedIn: Term = NO_TERM;
  /**
   * The leader that this replica last accepted. It is not checked again while its stream lasts, because the probe that
   * begins a repair makes the replica stop following, and a rejection would then end the repair.
   */
  trusted: { readonly incoming: IncomingStream; readonly term: Term } | undefined;
  /**
   * Identifies the leader to which this replica granted a lease, by that leader's replication stream. It stays set
   * after the replica stops following the leader, because the replica must not vote for another node until the lease
   * expires (invariant I5).
   */
  lease: IncomingStream | undefined;

  /**
   * `stamp` is the timestamp at which the replica starts to record request ids. The replica can recognize a retry only
   * if the request was first sent after that time.
   */
  constructor(partition: number, placement: ReplicaConfiguration, stamp: number, backlog: Backlog) {
    this.backlog = backlog;
    this.requests = new RequestLog(stamp);
    this.partition = partition;
    this.placement = placement;
  }

  get role(): Role {
    return this.#role;
  }

  set role(role: Role) {
    this.#assertTransition(role);
    if (this.#role.kind === 'follower') this.#role.incoming.replicating.set(this.partition, undefined);
    this.#role = role;
    if (role.kind === 'leader' || role.kind === 'follower') this.leaderChanges += 1;
    if (role.kind === 'leader') this.backlog.beginTerm(role.state.term);
    if (role.kind !== 'follower' || role.copying !== undefined) return;
    this.backlog.beginTerm(role.term);
    role.incoming.replicating.set(this.partition, this.backlog);
  }

  restore(
    mark: PersistedPartitionState,
    backlog: readonly BacklogEntry[],
    quiet?: LogRangeWithoutPartitionWrites,
    history?: ChangedKeyHistory,
  ): void {
    const { commit, state } = mark.copy;
    const isQuiet = state === 'whole' && quiet !== undefined && comparePositions(commit, quiet.upTo) <= 0;
    this.promised = mark.promised;
    this.highestSeen = mark.promised;
    this.copy = stateAfterLeavingReplicationStream(mark.copy);
    const last = isQuiet && comparePositions(quiet.from, commit) < 0 ? quiet.from : commit;
    this.backlog.restore(last, state === 'whole' ? history : undefined);
    for (const { at, changes } of backlog) this.backlog.add(at, changes);
  }

  /**
   * The range of log positions in which the partition's data did not change: from its last change to its commit
   * position. Undefined if that range is empty or the replica's data is incomplete.
   */
  get quietSpan(): LogRangeWithoutPartitionWrites | undefined {
    const [from, upTo] = [this.backlog.lastChange, commitPositionOf(this.copy)];
    return this.copy.state === 'whole' && comparePositions(from, upTo) < 0 ? { from, upTo } : undefined;
  }

  get mark(): PersistedPartitionState {
    return { promised: this.promised, copy: this.copy };
  }

  /**
   * Records the highest term seen. Terms of a newer replica configuration than this node's are ignored, because the
   * node cannot campaign in them.
   */
  observeTerm(term: Term): void {
    if (term.placement <= this.placement.number && compareTerms(term, this.highestSeen) > 0) this.highestSeen = term;
  }

  /** Returns the keys changed after the last log position that is known to be committed. */
  tail(): EncodedKeys[] {
    return this.backlog.after(commitPositionOf(this.copy));
  }

  holds(node: number): boolean {
    return this.placement.replicas.some((replica) => replica.node === node);
  }

  counts(node: number): boolean {
    return this.placement.replicas.some((replica) => replica.node === node && replica.counts);
  }

  get majority(): number {
    let counted = 0;
    for (const { counts } of this.placement.replicas) if (counts) counted += 1;
    return (counted >> 1) + 1;
  }

  get votesNeeded(): number {
    const { isUnanimous, replicas } = this.placement;
    return isUnanimous === true ? replicas.filter(({ counts }) => counts).length : this.majority;
  }

  /**
   * Drops the oldest committed entries from the list of recently changed keys, if the list is larger than
   * `backlogBytes`.
   */
  trim(backlogBytes: number): void {
    if (this.backlog.sizeBytes > backlogBytes) this.backlog.trim(commitPositionOf(this.copy), backlogBytes);
  }

  /**
   * Records the id and reply of a forwarded request that has run, so that a retry of it can be recognized. Evicts the
   * oldest ids and replies if `limits` are exceeded.
   */
  logRequest({ id, reply }: ReplicatedRequest, at: LogPosition, stamp: number, limits: RequestLogLimits): void {
    this.requests.add(id, at, stamp, reply);
    this.requests.trim(limits.maxRequestIds, limits.replyBytes, stamp - limits.retryMs * HYBRID_CLOCK_STAMPS_PER_MS);
  }

  /**
   * Returns the place of `node` in the order in which the voting replicas start elections; 0 is first. The previous
   * leader is left out of that order.
   */
  electionOrder(node: number): number {
    const others = this.placement.replicas.filter((replica) => replica.counts && replica.node !== this.lease?.from);
    return Math.max(
      0,
      others.findIndex((replica) => replica.node === node),
    );
  }

  /** The index of `node` in the order of preference. */
  rank(node: number): number {
    const at = this.placement.replicas.findIndex((replica) => replica.node === node);
    return at < 0 ? this.placement.replicas.length : at;
  }

  #assertTransition(next: Role): void {
    const { kind } = this.#role;
    const led = this.#role.kind === 'leader' ? this.#role.state : undefined;
    assert(led?.group === undefined, 'I7: a leader leaves its commit group before its term ends');
    assert(led === undefined || led.waits.length === 0, 'no command waits for a term that has ended');
    if (next.kind === 'leaderless') return;
    assert(kind !== 'leader', 'I2: a leader steps down before it takes another role');
    const term = next.kind === 'leader' ? next.state.term : next.term;
    const order = compareTerms(term, this.promised);
    assert(term.placement === this.placement.number, 'I1: a term belongs to the current placement');
    assert(order <= 0, 'I1: a term is promised before a role is taken in it');
    const isComplete = this.copy.state === 'whole' || this.copy.state === 'old';
    assert(
      isComplete || (next.kind === 'follower' && next.copying !== undefined),
      'I4: only a complete copy is elected or caught up',
    );
    const hasOwnPosition = next.kind === 'candidate' || (next.kind === 'follower' && next.copying !== undefined);
    assert(
      hasOwnPosition || compareTerms(this.copy.at.term, term) === 0,
      'I6: a copy gets the entries of its own term',
    );
    if (next.kind === 'follower') return;
    assert(order === 0, 'I1: a candidate or leader has promised no higher term');
    assert(kind === (next.kind === 'leader' ? 'candidate' : 'leaderless'), 'I2: a leader was a candidate first');
  }
}
