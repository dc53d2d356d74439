/**
 * Decides how much history each replica keeps in its backlog, the list of its recently changed keys. With enough
 * history, a lagging replica can catch up from the changed keys alone. This affects only performance: if the backlog is
 * too short for a follower, the two replicas are compared instead.
 *
 * 1. Backlogs are reviewed periodically. Each keeps all changes of the last two to three review intervals, regardless
 *    of their size. The log position at which that period starts is the backlog's *pin*. A replica's absence is
 *    detected within that period, so the changes that it missed are still in the backlog.
 * 2. While another replica is absent, the keys after the pin are saved when the backlog drops them (`missed-keys.ts`).
 *    Followers save them too, because any follower may be the leader when the absent replica returns.
 * 3. The saved keys are freed once no replica is absent.
 * 4. A backlog with no change after its pin is not reviewed until it changes again, so idle partitions cost nothing.
 */
import type { Backlog } from '../backlog.ts';
import type { Leader } from '../leader/leader.ts';
import { commitPositionOf } from '../persisted-state.ts';
import { comparePositions, type LogPosition } from '../position.ts';
import type { ReplicationProtocolContext } from '../protocol-context.ts';
import type { Replica } from '../replica.ts';
import { compareTerms } from '../term.ts';
import { type MissedKeysMemoryBudget, KeysMissedByFollower } from './missed-keys.ts';

/** The log position of a replica's newest change, as seen by the last periodic check and by the check before it. */
interface Samples {
  readonly last: LogPosition;
  readonly beforeLast: LogPosition;
}

export class BacklogRetention {
  readonly #context: ReplicationProtocolContext;
  readonly #leader: Leader;
  readonly #samples = new WeakMap<Backlog, Samples>();
  readonly #budget: MissedKeysMemoryBudget;
  /**
   * Iterates over the replicas whose lists of recently changed keys have not been trimmed yet in the current periodic
   * pass.
   */
  #round: Iterator<Replica, undefined>;
  #tickMs: number;
  #dueReviews = 0;

  constructor(context: ReplicationProtocolContext, leader: Leader) {
    this.#context = context;
    this.#leader = leader;
    this.#budget = { freeBytes: context.options.missedKeysBytes };
    this.#round = context.reviewed.values();
    this.#tickMs = context.nowMs;
  }

  /** Reviews each backlog once per interval, spread evenly over the ticks. */
  tick(): void {
    const { nowMs, options, reviewed } = this.#context;
    this.#dueReviews += reviewed.size * Math.min((nowMs - this.#tickMs) / options.backlogReviewMs, 1);
    this.#tickMs = nowMs;
    while (this.#dueReviews >= 1 && reviewed.size > 0) {
      const replica = this.#round.next().value;
      if (replica === undefined) this.#beginRound();
      else {
        this.#dueReviews -= 1;
        this.#review(replica);
      }
    }
  }

  /**
   * Starts a new pass over the replicas' lists of recently changed keys.
   *
   * The keys that absent replicas have missed are tracked within a memory budget. This method also recomputes the
   * unused part of that budget, which reclaims the memory charged to replicas that have since been replaced or removed.
   */
  #beginRound(): void {
    const { options, reviewed } = this.#context;
    this.#round = reviewed.values();
    this.#budget.freeBytes = options.missedKeysBytes;
    for (const { backlog } of reviewed) this.#budget.freeBytes -= backlog.missed?.sizeBytes ?? 0;
  }

  #review(replica: Replica): void {
    const { store, options, replicas, reviewed } = this.#context;
    const { backlog, partition, placement, role } = replica;
    if (replicas.get(partition) !== replica) return void reviewed.delete(replica);
    // Skip a replica that has no leader. Its list of changed keys cannot change, and the other replicas' log positions
    // are not known yet.
    if (role.kind === 'leaderless' || role.kind === 'candidate') return;
    const { lastChange, pinned, since } = backlog;
    const { last, beforeLast } = this.#samples.get(backlog) ?? { last: since, beforeLast: since };
    this.#samples.set(backlog, { last: lastChange, beforeLast: last });
    if (!this.#hasAbsentPeer(replica, last)) backlog.missed = undefined;
    else if (backlog.missed === undefined) {
      const from = pinned !== undefined && backlog.reaches(pinned) ? pinned : since;
      backlog.missed = new KeysMissedByFollower(from, store.keySet(), this.#budget);
    }
    backlog.pinned = placement.replicas.length > 1 ? beforeLast : undefined;
    // Trim the list of recently changed keys. Writes trim it too, but must keep entries that are uncommitted or
    // retained for other replicas, so this periodic trim drops those entries later.
    //
    // Skip it while trimmed keys are being saved for an absent replica. Saving them makes trimming expensive, and it is
    // better to spread that cost over the writes.
    if (backlog.missed?.isComplete !== true) replica.trim(options.backlogBytes);
    const isSettled = [beforeLast, commitPositionOf(replica.copy)].every((at) => comparePositions(at, lastChange) >= 0);
    if (isSettled && backlog.missed === undefined) this.#pause(replica);
  }

  #pause(replica: Replica): void {
    const { reviewed } = this.#context;
    const { backlog } = replica;
    reviewed.delete(replica);
    backlog.onChange = (): void => {
      backlog.onChange = undefined;
      reviewed.add(replica);
    };
  }

  /**
   * Whether another replica of the partition is absent. A replica is absent if its node is disconnected. On the leader,
   * a follower also counts as absent if it is not caught up or has not acknowledged the log position `sent`.
   */
  #hasAbsentPeer({ partition, placement, role }: Replica, sent: LogPosition): boolean {
    return placement.replicas.some(({ node }) => {
      if (node === this.#context.node) return false;
      const stream = this.#leader.streamTo(node);
      if (stream === undefined) return true;
      if (role.kind !== 'leader') return false;
      const isSilent = compareTerms(sent.term, role.state.term) === 0 && stream.acked < sent.number;
      return isSilent || !stream.isCaughtUp(partition);
    });
  }
}
