/**
 * The part of a request's state that only a delayed request needs. It is created by the first timer tick that finds the
 * request open, or by the first result that does not end it. Most requests never have one.
 *
 * Its durations are counted by the ticks, and exclude this node's own stalls (`UnresponsiveLeaderDetector.tick`).
 */
import type { RequestOutcome, RoutedRequest, SlotRanges, WithdrawalReason } from '../request.ts';

export class RequestDelay {
  /** The time since the request arrived or last made progress (`request-deadline.ts`). */
  idleMs = 0;
  /** The time since it was last sent, reported as running, or released by its predecessor. */
  unansweredMs = 0;
  /** Whether it waits for a leader, a lock or a follower, and so is no part of the ring's load. */
  isStalled = false;
  /** The result of a request in the state `answered`. */
  outcome: RequestOutcome | undefined = undefined;
  /** The latest time at which the receiver of an abandoned attempt might still start this write. */
  inFlightUntilMs = 0;

  /** The number of attempts that a leader has returned because it could not start them in time. */
  lateCount = 0;
  /** The number of successive leaders that have reported the request as running, and whether the current one has. */
  reportingLeaderCount = 0;
  hasLeaderReported = false;
  hasStallExtension = false;

  /** See `ForwardedCommand.hintedSlots`. */
  hintedSlots: SlotRanges | undefined = undefined;
  /** The deadline when a leader first returned the request because of `hintedSlots`. Only hints renew it. */
  hintDeadlineMs: number | undefined = undefined;

  /** The reason of the last withdrawal that was sent for this attempt, unless the leader has reported since. */
  withdrawal: WithdrawalReason | undefined = undefined;
  /** A request is deferred at most once. */
  wasDeferred = false;
}

export function delayOf(request: RoutedRequest): RequestDelay {
  return (request.delay ??= new RequestDelay());
}
