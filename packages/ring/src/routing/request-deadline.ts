/**
 * The rule for a request's deadline, which is a time on the monotonic clock: it moves only forwards, and only for one
 * of the causes in `RENEWALS`. The same causes shorten the request's idle time, which decides when it stops waiting
 * for a leader.
 *
 * Each cause either has a limit, or stands for work that is older than the request or is its own. Such work is finite,
 * so a request that is stuck times out however many others succeed.
 */
import { estimateEventLoopStallMs, MAX_STALL_WARNING_DURATION_MS } from '@torc/cluster/failure/stall-warning-tracker';
import type { RoutedRequest } from '../request.ts';
import { LEADER_WAIT_MS } from './partition-routing-table.ts';
import { delayOf } from './request-delay.ts';

/** The time that a command has left after each report from its leader. That is enough for a failover. */
const AFTER_REPORT_MS = 3000;

/** Maximum successive leaders whose reports renew a command's deadline. The command may be causing their failures. */
const MAX_REPORTING_LEADERS = 3;

const MAX_LATE_ATTEMPTS = 3;

/**
 * - `older-work`: the leader has answered an older request, or older leaderless commands have used the turn's budget.
 * - `older-hint`: a leader has committed a hint for which the request may be waiting.
 * - `hint-in-transit`: such a hint is on its way, and does not count as stuck yet.
 * - `running`: the leader has reported that the request is running.
 * - `late`: the leader has returned the request, because it could not start it in time.
 * - `deferred`: the request is making way for newer ones.
 * - `sent-with-predecessor`: it travels in the same message as the request that it follows.
 * - `predecessor-answered`: a leader has answered that request.
 * - `predecessor-ended`: that request has ended in another way.
 * - `stall-warning`: the deadline has passed during a long turn of this node or of a replica.
 */
export type RenewalCause =
  | 'older-work'
  | 'older-hint'
  | 'hint-in-transit'
  | 'running'
  | 'late'
  | 'deferred'
  | 'sent-with-predecessor'
  | 'predecessor-answered'
  | 'predecessor-ended'
  | 'stall-warning';

interface Renewal {
  /** Counts an occurrence of a cause that has a limit, and returns whether it is within that limit. */
  readonly count?: (request: RoutedRequest) => boolean;
  /** The earliest deadline afterwards. */
  readonly untilMs: (request: RoutedRequest, nowMs: number) => number;
  /** The longest idle time afterwards. */
  readonly maxIdleMs: number;
}

const afterTimeout: Renewal['untilMs'] = ({ timeoutMs }, nowMs) => nowMs + timeoutMs;

const RENEWALS: Readonly<Record<RenewalCause, Renewal>> = {
  'older-work': { untilMs: afterTimeout, maxIdleMs: 0 },
  'older-hint': { untilMs: afterTimeout, maxIdleMs: 0 },
  // The request keeps half of its wait, in which it can bypass the hints if they turn out to be stuck.
  'hint-in-transit': {
    untilMs: ({ timeoutMs }, nowMs) => nowMs + timeoutMs - LEADER_WAIT_MS / 2,
    maxIdleMs: LEADER_WAIT_MS / 2,
  },
  running: { count: countReport, untilMs: (_, nowMs) => nowMs + AFTER_REPORT_MS, maxIdleMs: 0 },
  late: { count: countLateAttempt, untilMs: afterLateAttempt, maxIdleMs: 0 },
  deferred: { untilMs: afterTimeout, maxIdleMs: 0 },
  'sent-with-predecessor': { untilMs: ({ previous }) => previous?.deadlineMs ?? 0, maxIdleMs: Infinity },
  'predecessor-answered': { untilMs: afterTimeout, maxIdleMs: 0 },
  'predecessor-ended': { untilMs: afterTimeout, maxIdleMs: Infinity },
  'stall-warning': {
    count: countStall,
    untilMs: (_, nowMs) => nowMs + MAX_STALL_WARNING_DURATION_MS,
    maxIdleMs: Infinity,
  },
};

export function renewDeadline(request: RoutedRequest, cause: RenewalCause, nowMs: number): void {
  const { count, untilMs, maxIdleMs } = RENEWALS[cause];
  if (count?.(request) === false) return;
  request.deadlineMs = Math.max(request.deadlineMs, untilMs(request, nowMs));
  const { delay } = request;
  if (delay === undefined) return;
  delay.idleMs = Math.min(delay.idleMs, maxIdleMs);
  if (cause === 'older-hint') delay.hintDeadlineMs &&= request.deadlineMs;
}

/**
 * The time within which a leader must start an attempt that is sent at `sentMs`. A write can become a hint only after
 * that time, so it gets less than its deadline allows. Each late attempt doubles it, because the next one would
 * otherwise be late in the same queue.
 */
export function timeToStartMs(request: RoutedRequest, sentMs: number): number {
  const { body, deadlineMs, delay, mayRunLeaderless, writes } = request;
  const maxMs =
    writes && mayRunLeaderless
      ? (LEADER_WAIT_MS << (delay?.lateCount ?? 0)) + estimateEventLoopStallMs(body.length)
      : Infinity;
  return Math.max(0, Math.floor(Math.min(deadlineMs - sentMs, maxMs)));
}

/** The next attempt's time to start, and the wait for a leader, must both end before the deadline. */
function afterLateAttempt(request: RoutedRequest, nowMs: number): number {
  const neededMs = request.mayRunLeaderless ? (LEADER_WAIT_MS << delayOf(request).lateCount) + LEADER_WAIT_MS : 0;
  return nowMs + Math.max(request.timeoutMs, neededMs);
}

function countReport(request: RoutedRequest): boolean {
  const delay = delayOf(request);
  if (!delay.hasLeaderReported && request.role === 'command') delay.reportingLeaderCount += 1;
  delay.hasLeaderReported = true;
  return delay.reportingLeaderCount <= MAX_REPORTING_LEADERS;
}

function countLateAttempt(request: RoutedRequest): boolean {
  const delay = delayOf(request);
  if (delay.lateCount === MAX_LATE_ATTEMPTS) return false;
  delay.lateCount += 1;
  return true;
}

function countStall(request: RoutedRequest): boolean {
  const delay = delayOf(request);
  if (delay.hasStallExtension) return false;
  delay.hasStallExtension = true;
  return true;
}
