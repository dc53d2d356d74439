/**
 * Decides when a coordinator takes back a request that has not run (`docs/internals/waiting.md#clients-that-leave`).
 * A request that is at a leader ends only with that leader's result, so a withdrawal never changes what is known.
 */
import type { ClientPatience } from '@torc/node/scheduling/client-patience';
import {
  CLOSED_CLIENT_WAIT_MS,
  type RequestOutcome,
  type RoutedRequest,
  unknownOutcome,
  type WithdrawalReason,
} from '../request.ts';
import type { WithdrawalScope } from './command-codec.ts';
import { ABANDONED } from './request-failures.ts';

/** Returns the reason why a request must not start because of its client's departure, if there is one. */
export function departureReasonOf(request: RoutedRequest, waitedMs: number): 'left' | 'closed' | undefined {
  const departure = request.caller?.departure;
  if (departure === undefined) return undefined;
  if (departure === 'left' || (departure === 'reset' && !request.writes)) return 'left';
  return request.previous === undefined && waitedMs >= CLOSED_CLIENT_WAIT_MS ? 'closed' : undefined;
}

/** Returns the reason to withdraw a request that is at a leader, if there is one. */
export function withdrawalReasonOf(
  request: RoutedRequest,
  patience: ClientPatience,
  nowMs: number,
): WithdrawalReason | undefined {
  if (request.caller === undefined) return undefined;
  const waitedMs = nowMs - request.waitingSinceMs;
  const departure = departureReasonOf(request, waitedMs);
  // A retry may have run already, and then only fetches its reply.
  if (departure !== undefined || request.previous !== undefined || request.isRetry) return departure;
  const sentMs = request.beginByMs - request.withinMs;
  if (request.budget !== undefined && nowMs - sentMs > request.budget.ms) return 'over-budget';
  return !request.wasDeferred && patience.isRunningOut(waitedMs, nowMs) ? 'deferred' : undefined;
}

/** Work that has begun is cancelled only if its client is known to have left. */
export function scopeOf(reason: WithdrawalReason): WithdrawalScope {
  return reason === 'left' ? 'uncommitted' : 'queued';
}

/** The outcome of a request whose client has departed, and that no leader has at the moment. */
export function abandonedOutcomeOf({ mayHaveWritten }: RoutedRequest): RequestOutcome {
  return mayHaveWritten ? unknownOutcome('the client closed the connection during a failover') : ABANDONED;
}
