/**
 * Decides when a request stops waiting for a leader, and drives the requests in the state `leaderless`. A write in that
 * state is stored as a *hint*, which is delivered to the leader later.
 *
 * A write becomes a hint only when no leader can start an earlier attempt of it any more. An attempt that started after
 * the client got its reply would overwrite later writes.
 */
import { assert } from '@torc/base/assert';
import type { Clock } from '@torc/base/ports/clock';
import type { LeaderlessCommand } from '../hints/leaderless-command.ts';
import type { PeerWorkBudget } from '../pacing/peer-work-budget.ts';
import type { RequestOutcome, RoutedRequest } from '../request.ts';
import type { LargeRequestFailures } from './large-request-failures.ts';
import type { LeaderWatch } from './leader-watch.ts';
import type { OpenRequests } from './open-requests.ts';
import { LEADER_WAIT_MS, type PartitionRoutingTable } from './partition-routing-table.ts';
import { canRunLeaderlessWithoutReordering } from './request-chain.ts';
import type { RequestCounts } from './request-counts.ts';
import { renewDeadline } from './request-deadline.ts';
import { NO_LEADER, NO_MAJORITY, unavailable, withSloppyAdvice } from './request-failures.ts';
import { enterState } from './request-state.ts';

export interface LeaderlessRequestsDeps {
  readonly clock: Clock;
  readonly counts: RequestCounts;
  readonly peerWork: Pick<PeerWorkBudget, 'attempt'>;
  readonly routes: Pick<PartitionRoutingTable, 'to' | 'hasMajority'>;
  /** Schedules the end of this event-loop turn. */
  wake(): void;
  /**
   * Prepares to serve a command without the leader. Returns `'never'` if only a leader can run the command, and
   * `'later'` if this node's store of hinted writes is unavailable at the moment.
   */
  prepareLeaderless(
    request: RoutedRequest,
    onEnd: (outcome: RequestOutcome) => void,
  ): LeaderlessCommand | 'never' | 'later';
}

interface CoordinatorParts {
  readonly open: OpenRequests;
  readonly watch: LeaderWatch;
  readonly largeFailures: LargeRequestFailures;
  end(request: RoutedRequest, outcome: RequestOutcome): void;
}

export class LeaderlessRequests {
  /** In the order in which they began. */
  readonly running: Set<RoutedRequest> = new Set();
  readonly #deps: LeaderlessRequestsDeps;
  readonly #parts: CoordinatorParts;

  constructor(deps: LeaderlessRequestsDeps, parts: CoordinatorParts) {
    this.#deps = deps;
    this.#parts = parts;
  }

  /** Whether the request has waited long enough for a leader, or has no reason to wait. */
  mayStopWaiting(request: RoutedRequest): boolean {
    const { largeFailures, watch } = this.#parts;
    const { delay, demand, partition } = request;
    const isTime =
      demand.leaderless?.isFallback === false ||
      (delay?.idleMs ?? 0) >= watch.leaderWaitMs ||
      largeFailures.meetsOutage(request) ||
      this.#isCutOff(partition);
    return isTime && !this.isInFlight(request);
  }

  /** Whether the receiver of an abandoned attempt might still start it. */
  isInFlight({ delay }: RoutedRequest): boolean {
    return delay !== undefined && this.#deps.clock.monotonicMs() < delay.inFlightUntilMs;
  }

  /** Returns false if the request cannot be served without a leader now. */
  begin(request: RoutedRequest): boolean {
    if (!request.mayRunLeaderless || !canRunLeaderlessWithoutReordering(request)) return false;
    const leaderless = this.#deps.prepareLeaderless(request, (outcome) => this.#parts.end(request, outcome));
    if (leaderless === 'never') request.mayRunLeaderless = false;
    if (typeof leaderless === 'string') return false;
    assert(!this.isInFlight(request), 'no leader can start a write that becomes a hint');
    enterState(request, 'leaderless');
    this.#deps.counts.routed(request.writes ? 'write' : 'read', 'here');
    this.#parts.open.setStalled(request, false);
    request.leaderless = leaderless;
    this.running.add(request);
    leaderless.begin();
    return true;
  }

  /** Returns the outcome of a request that needs a leader, if it should not wait for one. */
  rejectionOf(request: RoutedRequest): RequestOutcome | undefined {
    if (request.mayRunLeaderless || request.mayHaveWritten) return undefined;
    if (this.#isCutOff(request.partition)) return unavailable(request, withSloppyAdvice(NO_MAJORITY, request.level));
    return this.#parts.largeFailures.meetsOutage(request) ? unavailable(request, NO_LEADER) : undefined;
  }

  /** If a whole backlog became hints in one turn, this node and the other holders would look dead, and cause more. */
  advance(nowMs: number): void {
    for (const request of this.running) {
      if (this.#deps.peerWork.attempt('leaderless', () => request.leaderless?.advance(nowMs))) continue;
      renewDeadline(request, 'older-work', nowMs);
      this.#deps.wake();
    }
  }

  lost(node: number): void {
    for (const { leaderless } of this.running) leaderless?.lost(node);
  }

  onEnded(request: RoutedRequest): void {
    request.leaderless?.close();
    this.running.delete(request);
  }

  #isCutOff(partition: number): boolean {
    const { routes } = this.#deps;
    return !routes.hasMajority(partition, LEADER_WAIT_MS) && routes.to(partition) === undefined;
  }
}
