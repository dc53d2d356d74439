/** Sends forwarded commands to leaders. */
import type { Level } from '@torc/base/consistency-level';
import {
  RoutedRequestWithCallback,
  type RequestCaller,
  type RouterApi,
  type RoutedRequestInit,
  type RequestOutcome,
} from '@torc/ring/request';
import type { Call } from '../call.ts';
import type { RingAccess } from '../ring-access.ts';
import type { Session } from '../session.ts';
import { consistencyLevelOf, type LevelTraits } from './levels.ts';
import { isErrorReplyBytes } from './reply-parsing.ts';

export interface HashRangeRequest {
  readonly rangeId: number;
  readonly body: Uint8Array;
}

/** Yields the requests that may be sent together, and is resumed with their outcomes, in the same order. */
export type RequestRounds<Result> = Generator<readonly HashRangeRequest[], Result, readonly RequestOutcome[]>;

/** Calls `ended` with all outcomes, in the order of the requests. */
export function sendCallToLeaders(
  call: Call,
  ringHost: RingAccess,
  requests: readonly HashRangeRequest[],
  asked: LevelTraits,
  ended: (outcomes: readonly RequestOutcome[]) => void,
): void {
  sendRequestsToLeaders(ringHost.leaders, requestSettingsOf(call, ringHost, asked), requests, ended);
}

/**
 * Like `sendCallToLeaders`, for the deletes of a flush that has begun. They outlast their client's departure unless
 * they are stuck, so that a short client timeout does not leave half of a database.
 */
export function sendFlushToLeaders(
  call: Call,
  ringHost: RingAccess,
  db: number,
  requests: readonly HashRangeRequest[],
  level?: Level,
): Promise<readonly RequestOutcome[]> {
  const { session } = call;
  const caller: RequestCaller = {
    get departure() {
      return session.departure && 'closed';
    },
    set departure(departure) {
      session.departure = departure;
    },
  };
  const usual = requestSettingsOf(call, ringHost, { writes: true, databases: () => [db] });
  const settings = { ...usual, level: level ?? usual.level, caller };
  return new Promise((resolve) => sendRequestsToLeaders(ringHost.leaders, settings, requests, resolve));
}

function requestSettingsOf(call: Call, ringHost: RingAccess, asked: LevelTraits): ForwardedRequestSettings {
  const deadlineMs = deadlineOf(call, ringHost);
  return { session: call.session, writes: asked.writes, level: consistencyLevelOf(call, asked), deadlineMs };
}

export function deadlineOf({ origin }: Call, { ring }: RingAccess): number {
  return origin.deadlineMs ?? ring.monotonicMs() + ring.options.deadlineMs;
}

/** The settings of a forwarded command. If the command is split among several leaders, every request uses them. */
export interface ForwardedRequestSettings
  extends Pick<RoutedRequestInit, 'writes' | 'level' | 'role' | 'budget' | 'caller'> {
  readonly session: Session;
  readonly deadlineMs: number;
}

/**
 * Sends requests to their leaders, and calls `ended` with the outcomes. Unlike `sendCallToLeaders` it does not need the
 * `Call`, which the connection may already have reused for a later command.
 */
export function sendRequestsToLeaders(
  leaders: RouterApi,
  { session, writes, level, deadlineMs, role = 'command', budget, caller = session }: ForwardedRequestSettings,
  requests: readonly HashRangeRequest[],
  ended: (outcomes: readonly RequestOutcome[]) => void,
): void {
  const outcomes = new Array<RequestOutcome>(requests.length);
  let missing = requests.length;
  if (missing === 0) return ended(outcomes);
  requests.forEach(({ rangeId, body }, i) => {
    const onEnd = (outcome: RequestOutcome): void => {
      if (writes) recordWriteForWaitCommand(session, rangeId, outcome);
      else recordReadForExec(session, outcome);
      outcomes[i] = outcome;
      missing -= 1;
      if (missing === 0) ended(outcomes);
    };
    const head = { rangeId, body, writes, level, client: session.id, role, caller, budget };
    leaders.run(new RoutedRequestWithCallback(head, deadlineMs, onEnd));
  });
}

/** Fails the next EXEC if the connection watches keys, and the read was served without the leader. */
export function recordReadForExec(session: Session, outcome: RequestOutcome): void {
  const { transaction } = session;
  if (transaction === undefined || !session.isWatching) return;
  if (outcome.outcome === 'answered' && outcome.mayBeStale === true) transaction.hasStaleRead = true;
}

/** Records a write for WAIT, unless it was rejected. */
export function recordWriteForWaitCommand({ recentWrites }: Session, rangeId: number, outcome: RequestOutcome): void {
  if (outcome.outcome === 'rejected' || (outcome.outcome === 'answered' && isErrorReplyBytes(outcome.reply))) return;
  recentWrites.addForwarded(rangeId, outcome.outcome === 'unknown' ? 0 : outcome.disks);
  if (outcome.outcome !== 'answered' || outcome.writtenRangeIds === undefined) return;
  for (const other of outcome.writtenRangeIds) recentWrites.addForwarded(other, outcome.disks);
}
