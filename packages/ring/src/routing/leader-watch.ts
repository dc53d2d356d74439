/**
 * Watches the leaders for which a coordinator's requests wait. At each tick it renews the deadlines of the requests
 * whose leader is working through older ones, and finds the leaders that have failed.
 *
 * A leader that has sent a stall warning is not silent, so its requests are not sent elsewhere meanwhile.
 */
import type { StallWarningTracker } from '@torc/cluster/failure/stall-warning-tracker';
import type { HintBarrier } from '../hints/hint-barrier.ts';
import { isClientCommand, isReplicaCountQuery, type RoutedRequest } from '../request.ts';
import type { OpenRequests } from './open-requests.ts';
import { LEADER_WAIT_MS, type PartitionRoutingTable } from './partition-routing-table.ts';
import { renewDeadline } from './request-deadline.ts';
import { delayOf } from './request-delay.ts';
import { MIN_SILENCE_MS, UnresponsiveLeaderDetector } from './unresponsive-leader-detector.ts';

/** A long turn that ended this recently may still delay commands, because its writes have yet to be committed. */
const RECENTLY_BUSY_MS = 1000;

export interface LeaderWatchDeps {
  readonly node: number;
  readonly routes: Pick<
    PartitionRoutingTable,
    'to' | 'leaderOf' | 'hasLostLeader' | 'isReachable' | 'hasMajority' | 'replicasOf'
  >;
  readonly busy: Pick<StallWarningTracker, 'isBusy' | 'untilMs'>;
  readonly hints: Pick<HintBarrier, 'tick' | 'deliveryMs' | 'hasAdvancedFor' | 'isDeliveringFor'>;
}

export class LeaderWatch {
  readonly #deps: LeaderWatchDeps;
  readonly #open: OpenRequests;
  /** A planted bug: a slow leader counts as a failed one. */
  readonly #ignoresLoad: boolean;
  readonly #detector = new UnresponsiveLeaderDetector();
  /** For each node, the sequence number of the oldest request that it has answered since the last tick. */
  readonly #oldestAnswered = new Map<number, number>();
  readonly #hasRoute = (partition: number): boolean => this.#deps.routes.to(partition) !== undefined;

  constructor(deps: LeaderWatchDeps, open: OpenRequests, ignoresLoad: boolean) {
    this.#deps = deps;
    this.#open = open;
    this.#ignoresLoad = ignoresLoad;
  }

  /** How long an idle request waits for a leader. A slow one is suspected later, and the election still needs time. */
  get leaderWaitMs(): number {
    return LEADER_WAIT_MS + (this.#ignoresLoad ? 0 : Math.min(this.#detector.extraMs, LEADER_WAIT_MS / 2));
  }

  onMessage(node: number): void {
    this.#detector.onMessage(node);
  }

  onAnswered(node: number, request: RoutedRequest): void {
    const { count, delay } = request;
    if (delay !== undefined && !isReplicaCountQuery(request)) this.#detector.answered(delay.unansweredMs);
    if (count < (this.#oldestAnswered.get(node) ?? Infinity)) this.#oldestAnswered.set(node, count);
  }

  /** Returns the time since the last tick, without this node's own stalls. */
  tick(nowMs: number): number {
    const { hints } = this.#deps;
    const detector = this.#detector;
    const passedMs = detector.tick(nowMs);
    hints.tick(detector.awakeMs, this.#ignoresLoad ? Infinity : 2 * detector.limitMs, this.#hasRoute);
    // While all commands wait behind hints, there are no replies to show that the leader is slow.
    if (!this.#ignoresLoad) detector.answered(hints.deliveryMs);
    return passedMs;
  }

  /**
   * Call this or `forgetAnswers` after each `tick`. It calls `abandon` for the requests whose receiver will not
   * answer, and returns the partitions whose leader has been unresponsive for too long.
   */
  review(nowMs: number, abandon: (request: RoutedRequest) => void): ReadonlySet<number> {
    const { routes } = this.#deps;
    const silent = new Set<number>();
    this.#open.forEach((request) => {
      const { at, partition, state } = request;
      if (state === 'leaderless' || state === 'following' || state === 'deferred') return;
      const leader = at ?? routes.to(partition);
      if (leader !== undefined) this.#renewIfAdvanced(request, leader, nowMs);
      const isSilent = this.#isSilent(request, leader, nowMs);
      // Slow replies do not extend the timeout for an unreachable leader, or the backlog would become hints first.
      const isLost = routes.hasLostLeader(partition) && delayOf(request).unansweredMs >= MIN_SILENCE_MS;
      if (isSilent || (isLost && !this.#ignoresLoad)) silent.add(partition);
      if (at !== undefined && this.#hasFailed(at, partition, isSilent)) abandon(request);
    });
    this.forgetAnswers();
    return silent;
  }

  forgetAnswers(): void {
    if (this.#oldestAnswered.size > 0) this.#oldestAnswered.clear();
  }

  /** Whether the request may have lost its time to a long turn of this node or of a replica. */
  hasMetStall(request: RoutedRequest, nowMs: number): boolean {
    const { busy, node, routes } = this.#deps;
    if (isReplicaCountQuery(request)) return false;
    return [node, ...routes.replicasOf(request.partition)].some((one) => busy.untilMs(one) >= nowMs - RECENTLY_BUSY_MS);
  }

  #renewIfAdvanced(request: RoutedRequest, leader: number, nowMs: number): void {
    const { hints } = this.#deps;
    if (!isClientCommand(request) || this.#ignoresLoad) return;
    if (hints.hasAdvancedFor(request)) renewDeadline(request, 'older-hint', nowMs);
    if ((this.#oldestAnswered.get(leader) ?? Infinity) < request.count) renewDeadline(request, 'older-work', nowMs);
    if (request.at === undefined && hints.isDeliveringFor(request)) renewDeadline(request, 'hint-in-transit', nowMs);
  }

  #isSilent(request: RoutedRequest, leader: number | undefined, nowMs: number): boolean {
    const { busy, node } = this.#deps;
    const { at } = request;
    if (at !== undefined && at !== node && busy.isBusy(at, nowMs)) this.#detector.onMessage(at);
    // A `WAIT` request may be delayed by a slow follower, so its delay does not show that the leader is unresponsive.
    if (at !== undefined && isReplicaCountQuery(request)) return false;
    return this.#detector.isSilent(this.#ignoresLoad ? at : leader, delayOf(request).unansweredMs);
  }

  #hasFailed(at: number, partition: number, isSilent: boolean): boolean {
    const { node, routes } = this.#deps;
    if (at === node) return !routes.hasMajority(partition);
    return !routes.isReachable(at) || (isSilent && (routes.leaderOf(partition) ?? at) !== at);
  }
}
