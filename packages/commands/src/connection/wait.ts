/** WAIT: blocks until a number of followers have the recent writes of this connection on disk. */
import { NOT_AN_INTEGER } from '../args.ts';
import type { Call } from '../call.ts';
import type { RingAccess } from '../ring-access.ts';
import type { CommandTableRow } from '../table/row.ts';
import { clampToSafeInteger } from '../values/int64.ts';

/**
 * The maximum timeout. It also applies to a timeout of 0 (forever), because a blocked connection does not detect that
 * its client has disconnected. Published in `docs/reference/limits.md`.
 */
const MAX_WAIT_MS = 60_000;

interface Request {
  readonly followers: number;
  readonly timeoutMs: number;
}

export const wait: CommandTableRow = {
  name: 'wait',
  group: 'generic',
  categories: ['connection'],
  tips: ['request_policy:all_shards', 'response_policy:agg_min'],
  since: '3.0.0',
  summary:
    'Waits until `numreplicas` followers have the writes of this connection on disk, and returns the number of followers that have them.',
  syntax: 'numreplicas:integer timeout:integer',
  comesAfterAll: true,
  // As in Redis, WAIT is allowed inside MULTI and scripts, where it does not block.
  mayQueue: () => true,
  begin(call): Promise<void> | undefined {
    const { ringHost } = call;
    const { recentWrites } = call.session;
    const request = parse(call);
    const { rangeIds } = recentWrites;
    if (ringHost === undefined || typeof request === 'string' || rangeIds.length === 0) return undefined;
    const { replicaCounter } = ringHost.ring;
    const replicas = replicaCounter.minReplicaCountOf(rangeIds);
    const [known, wanted] = [recentWrites.confirmedReplicaCount(replicas), request.followers + 1];
    if (known >= wanted || wanted > replicas) return undefined;
    const deadlineMs = ringHost.ring.monotonicMs() + request.timeoutMs;
    const counted = replicaCounter.wait(rangeIds, {
      known,
      wanted,
      deadlineMs,
      isCancelled: () => call.session.closing,
    });
    return counted.then((count) => recentWrites.confirm(count));
  },
  run(call): void {
    const { ringHost, reply } = call;
    const { recentWrites } = call.session;
    const request = parse(call);
    if (typeof request === 'string') return reply.error(request);
    if (ringHost === undefined) call.waitForAll();
    const followers = ringHost === undefined ? 0 : Math.max(0, replicaCountOf(call, ringHost) - 1);
    if (followers >= request.followers) recentWrites.seal();
    reply.integer(followers);
  },
};

/** Parses the arguments. A string result is an error reply. */
function parse(call: Call): Request | string {
  const [followers, timeoutMs] = [call.int64(1), call.int64(2)];
  if (followers === undefined) return NOT_AN_INTEGER;
  if (timeoutMs === undefined) return 'ERR timeout is not an integer or out of range';
  if (timeoutMs < 0) return 'ERR timeout is negative';
  return {
    followers: clampToSafeInteger(followers),
    timeoutMs: Math.min(clampToSafeInteger(timeoutMs) || MAX_WAIT_MS, MAX_WAIT_MS),
  };
}

/**
 * Counts the replicas that have the connection's recent writes. If there are no such writes, it counts the replicas
 * that are up, as Redis does. Returning 0 in that case would break cluster clients, which send WAIT to all masters and
 * report the lowest count.
 */
function replicaCountOf({ db, session: { recentWrites } }: Call, { ring }: RingAccess): number {
  const { rangeIds } = recentWrites;
  if (rangeIds.length > 0) return recentWrites.confirmedReplicaCount(ring.replicaCounter.minReplicaCountOf(rangeIds));
  const counts = ring.slots(db).map(({ replicas }) => replicas.filter((actor) => !ring.isDown(actor)).length);
  return counts.length === 0 ? 0 : Math.min(...counts);
}
