/**
 * Takes back the requests that are no longer wanted (`docs/internals/waiting.md#clients-that-leave`).
 *
 * 1. A command whose client has left is not sent, and does not become a hint.
 * 2. A request that is at a leader ends only with that leader's result, so a withdrawal never changes what is known.
 */
import type { ClientPatience } from '@torc/node/scheduling/client-patience';
import {
  CLOSED_CLIENT_WAIT_MS,
  type RequestOutcome,
  type RoutedRequest,
  unknownOutcome,
  type WithdrawalReason,
} from '../request.ts';
import type { PickNodeDependencies } from '../shared-parts.ts';
import type { WithdrawalScope } from './command-codec.ts';
import type { OpenRequests } from './open-requests.ts';
import { markAsUnsent } from './request-chain.ts';
import { renewDeadline } from './request-deadline.ts';
import { delayOf } from './request-delay.ts';
import { ABANDONED } from './request-failures.ts';
import { enterState } from './request-state.ts';

export interface RequestWithdrawalsDeps extends PickNodeDependencies<'clock' | 'probe'> {
  readonly patience: ClientPatience;
  /**
   * Asks the node that has the command to return it with the result `withdrawn`. It may send another result instead.
   */
  withdraw(node: number, request: RoutedRequest, scope: WithdrawalScope): void;
  /** Schedules the end of this event-loop turn. */
  wake(): void;
}

interface CoordinatorParts {
  readonly open: OpenRequests;
  end(request: RoutedRequest, outcome: RequestOutcome): void;
}

export class RequestWithdrawals {
  /** Whether a client has left since the last `review`. */
  isReviewDue = false;
  readonly #deps: RequestWithdrawalsDeps;
  readonly #parts: CoordinatorParts;
  /** A planted bug: a leader does not learn that a client has left. */
  readonly #keepsAbandoned: boolean;

  constructor(deps: RequestWithdrawalsDeps, parts: CoordinatorParts) {
    this.#deps = deps;
    this.#parts = parts;
    this.#keepsAbandoned = deps.probe.planted('abandoned-command-starts');
  }

  onClientLeft(): void {
    this.isReviewDue = true;
    this.#deps.wake();
  }

  /** Applies the clients' departures, their patience and the latency budget to the requests that have been started. */
  review(nowMs: number): void {
    this.isReviewDue = false;
    this.#parts.open.forEach((request) => {
      const { at, leaderless, state } = request;
      if (leaderless?.hasWritten === false && request.caller?.departure === 'left') this.endIfAbandoned(request);
      if (at === undefined || state !== 'sent' || this.#keepsAbandoned) return;
      const reason = this.#withdrawalReasonOf(request, nowMs);
      if (reason === undefined || reason === request.delay?.withdrawal) return;
      delayOf(request).withdrawal = reason;
      // Work that has begun is cancelled only if its client is known to have left.
      this.#deps.withdraw(at, request, reason === 'left' ? 'uncommitted' : 'queued');
    });
  }

  /** Ends or defers a request that its leader has returned. Returns false if it must be sent again instead. */
  onWithdrawn(request: RoutedRequest): boolean {
    const { clock, patience, probe } = this.#deps;
    const nowMs = clock.monotonicMs();
    const reason = this.#withdrawalReasonOf(request, nowMs);
    probe.reached('request: withdrawn');
    if (request.previous !== undefined || reason === undefined) return false;
    markAsUnsent(request);
    if (reason === 'over-budget' && request.budget !== undefined) this.#parts.end(request, request.budget.reject());
    else if (reason !== 'deferred') this.#endAbandoned(request);
    else {
      enterState(request, 'deferred');
      delayOf(request).wasDeferred = true;
      this.#parts.open.setStalled(request, true);
      patience.onDeferred(nowMs);
    }
    return true;
  }

  /** Call at each tick for a deferred request. Returns whether it must start again. */
  endsDeferral(request: RoutedRequest, nowMs: number): boolean {
    if (this.endIfAbandoned(request)) return false;
    renewDeadline(request, 'deferred', nowMs);
    delayOf(request).unansweredMs = 0;
    return this.#deps.patience.endsDeferral(nowMs - request.waitingSinceMs, nowMs);
  }

  /** Ends a request that no leader has, if its client's departure forbids it to start. Returns whether it did. */
  endIfAbandoned(request: RoutedRequest): boolean {
    // The time for which an earlier attempt was running does not count as waiting.
    if (departureReasonOf(request, request.delay?.idleMs ?? 0) === undefined) return false;
    this.#endAbandoned(request);
    return true;
  }

  #endAbandoned(request: RoutedRequest): void {
    const { caller, mayHaveWritten, writes } = request;
    if (caller?.departure === 'closed' || (caller?.departure === 'reset' && writes)) {
      caller.departure = 'left';
      this.onClientLeft();
    }
    this.#parts.end(
      request,
      mayHaveWritten ? unknownOutcome('the client closed the connection during a failover') : ABANDONED,
    );
  }

  /** Returns the reason to withdraw a request that is at a leader, if there is one. */
  #withdrawalReasonOf(request: RoutedRequest, nowMs: number): WithdrawalReason | undefined {
    if (request.caller === undefined) return undefined;
    const waitedMs = nowMs - request.waitingSinceMs;
    const departure = departureReasonOf(request, waitedMs);
    // A retry may have run already, and then only fetches its reply.
    if (departure !== undefined || request.previous !== undefined || request.isRetry) return departure;
    if (request.budget !== undefined && nowMs - request.sentMs > request.budget.ms) return 'over-budget';
    const mayDefer = request.delay?.wasDeferred !== true;
    return mayDefer && this.#deps.patience.isRunningOut(waitedMs, nowMs) ? 'deferred' : undefined;
  }
}

/** Returns the reason why a request must not start because of its client's departure, if there is one. */
function departureReasonOf(request: RoutedRequest, waitedMs: number): 'left' | 'closed' | undefined {
  const departure = request.caller?.departure;
  if (departure === undefined) return undefined;
  if (departure === 'left' || (departure === 'reset' && !request.writes)) return 'left';
  return request.previous === undefined && waitedMs >= CLOSED_CLIENT_WAIT_MS ? 'closed' : undefined;
}
