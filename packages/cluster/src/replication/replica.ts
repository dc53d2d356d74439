/**
 * A partition's replica at this node: what it has promised, how far its copy goes, and what it is doing.
 *
 * ```
 *           a majority would vote        a majority has voted
 *   alone ────────────────────────▶ claims ───────────────▶ leads
 *     ▲ └── a leader's join or first piece ──▶ follows          │
 *     └────── the leader left or is gone, or a higher term is promised
 * ```
 *
 * 1. Terms only rise. A promise is durable before anybody hears of it, and from then on the copy stays as it is until the leader of that term
 *    changes it.
 * 2. `lease` outlives the leader that it was given to: until it has run out nobody else gets a vote, whatever happened meanwhile.
 */
import type { Backlog, BacklogEntry } from './backlog.ts';
import type { Changes, Keys } from './changes.ts';
import { type RequestLimits, RequestLog } from './request-log.ts';
import { commitOf, type Copy, type PartitionMark, type QuietSpan, stopped } from './marks.ts';
import type { FrameRequest, Inventory } from './messages.ts';
import { comparePositions, NOWHERE, type Position } from './position.ts';
import { compareTerms, NO_TERM, type Term } from './term.ts';
import type { IncomingStream } from './follower/incoming-stream.ts';
import type { LeaderState } from './leader/leader-state.ts';

/** Who holds the partition, in order of preference. */
export interface Placement {
  readonly number: number;
  readonly replicas: readonly { readonly node: number; readonly counts: boolean }[];
  /** It follows on a fence, which took several replicas away at once. Only all together have every commit. */
  readonly isUnanimous?: boolean;
}

export type Role =
  | { readonly kind: 'leaderless'; dueMs: number }
  | { readonly kind: 'candidate'; readonly term: Term; readonly votes: Map<number, Inventory>; dueMs: number }
  | { readonly kind: 'leader'; readonly state: LeaderState }
  | {
      readonly kind: 'follower';
      readonly incoming: IncomingStream;
      readonly term: Term;
      readonly copying: Copying | undefined;
    };

/** A leader replaces the whole copy, piece by piece. */
export interface Copying {
  /** The frame with the first piece. */
  readonly firstFrame: number;
  /** All that came so far, where the old copy may still be needed; otherwise it is in place. */
  readonly staged: Changes[] | undefined;
  /** What the leader changed since the first piece, and what it did not know to be committed then. */
  readonly recent: Backlog;
}

/** A copy from before there were leaders. */
export const OLD_COPY: Copy = { state: 'old', at: NOWHERE, commit: NOWHERE, horizon: 0, stream: undefined };

export const EMPTY_COPY: Copy = { state: 'empty', at: NOWHERE, commit: NOWHERE, horizon: 0, stream: undefined };

export class Replica {
  readonly partition: number;
  placement: Placement;
  promised: Term = NO_TERM;
  copy: Copy = EMPTY_COPY;
  /**
   * What an old copy had when this node started, as a number: copies with the same one had the same records, and the backlog has every change since.
   * 0: that is not known.
   */
  base = 0;
  /** Replaced only while the replica neither leads nor has joined a leader. */
  backlog: Backlog;
  readonly requests: RequestLog;
  #role: Role = { kind: 'leaderless', dueMs: Number.POSITIVE_INFINITY };
  /** Would a majority vote for this node? Nothing is promised yet, and the node goes on with its role meanwhile. */
  preVote: { readonly term: Term; readonly votes: Set<number> } | undefined;
  /** It should not lead, and has let the other replicas try first. */
  hasYielded = false;
  /** Terms that it promised since it last served, or followed a leader. */
  electionAttempts = 0;
  /** The highest term that was heard of. */
  highestSeen: Term = NO_TERM;
  /** The stream whose leader may still count on this node's vote. */
  lease: IncomingStream | undefined;

  /** `stamp`: before it this node, which has just started, knows of no command. */
  constructor(partition: number, placement: Placement, stamp: number, backlog: Backlog) {
    this.backlog = backlog;
    this.requests = new RequestLog(stamp);
    this.partition = partition;
    this.placement = placement;
  }

  get role(): Role {
    return this.#role;
  }

  set role(role: Role) {
    if (this.#role.kind === 'follower') this.#role.incoming.replicating.set(this.partition, undefined);
    this.#role = role;
    if (role.kind === 'leader') this.backlog.beginTerm(role.state.term);
    if (role.kind !== 'follower' || role.copying !== undefined) return;
    this.backlog.beginTerm(role.term);
    role.incoming.replicating.set(this.partition, this.backlog);
  }

  restore(mark: PartitionMark, backlog: readonly BacklogEntry[], quiet?: QuietSpan): void {
    const { commit, state } = mark.copy;
    const isQuiet = state === 'whole' && quiet !== undefined && comparePositions(commit, quiet.upTo) <= 0;
    this.promised = mark.promised;
    this.highestSeen = mark.promised;
    this.copy = stopped(mark.copy);
    this.backlog.begin(isQuiet && comparePositions(quiet.from, commit) < 0 ? quiet.from : commit);
    for (const { at, changes } of backlog) this.backlog.add(at, changes);
  }

  /** Undefined: the copy is not whole, or its last change is not known to be committed. */
  get quietSpan(): QuietSpan | undefined {
    const [from, upTo] = [this.backlog.lastChange, commitOf(this.copy)];
    return this.copy.state === 'whole' && comparePositions(from, upTo) < 0 ? { from, upTo } : undefined;
  }

  get mark(): PartitionMark {
    return { promised: this.promised, copy: this.copy };
  }

  /** A term of replicas that this node does not know yet says nothing about the next one here. */
  observeTerm(term: Term): void {
    if (term.placement <= this.placement.number && compareTerms(term, this.highestSeen) > 0) this.highestSeen = term;
  }

  /** What was taken since the last known commit may have to be undone. */
  tail(): Keys[] {
    return this.backlog.after(commitOf(this.copy));
  }

  holds(node: number): boolean {
    return this.placement.replicas.some((replica) => replica.node === node);
  }

  counts(node: number): boolean {
    return this.placement.replicas.some((replica) => replica.node === node && replica.counts);
  }

  /** How many replicas are more than half of those that count. */
  get majority(): number {
    let counted = 0;
    for (const { counts } of this.placement.replicas) if (counts) counted += 1;
    return (counted >> 1) + 1;
  }

  /** How many votes elect a leader. */
  get votesNeeded(): number {
    const { isUnanimous, replicas } = this.placement;
    return isUnanimous === true ? replicas.filter(({ counts }) => counts).length : this.majority;
  }

  /** Lets go of what followers that were away for long would need. */
  trim(backlogBytes: number): void {
    if (this.backlog.isOver(backlogBytes)) this.backlog.trim(commitOf(this.copy), backlogBytes);
  }

  /** A forwarded command ran. The oldest names and replies make room for it. */
  logRequest({ id, reply }: FrameRequest, at: Position, stamp: number, limits: RequestLimits): void {
    this.requests.add(id, at, stamp, reply);
    this.requests.trim(limits.commandNames, limits.replyBytes);
  }

  /** How many replicas are to lead before this node, the one that led last left out. */
  electionOrder(node: number): number {
    const others = this.placement.replicas.filter((replica) => replica.counts && replica.node !== this.lease?.from);
    return Math.max(
      0,
      others.findIndex((replica) => replica.node === node),
    );
  }

  /** How many others are asked to lead before this node. */
  rank(node: number): number {
    const at = this.placement.replicas.findIndex((replica) => replica.node === node);
    return at < 0 ? this.placement.replicas.length : at;
  }
}
