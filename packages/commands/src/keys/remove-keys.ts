/** Deletes the keys that FLUSHDB has found, by sending the deletes to the keys' leaders. */
import { asciiBytes } from '@torc/base/bytes';
import type { Level } from '@torc/base/consistency-level';
import { ringPositionOf } from '@torc/base/position';
import { argsFromValues } from '../args.ts';
import type { Call } from '../call.ts';
import type { RingAccess } from '../ring-access.ts';
import { encodeForwardedCommand } from '../routing/wire-format.ts';
import { replyFromLeaderResult } from '../routing/reply-from-leader-result.ts';
import { isError, firstLineOf } from '../routing/reply-parsing.ts';
import { sendFlushToLeaders } from '../routing/send.ts';
import { unroutableError } from '../routing/shared-hash-range.ts';
import { OK_REPLY } from '../table/row.ts';

/** Maximum attempts per delete. Deletes are idempotent, so one with an unknown outcome is retried too. */
const MAX_TRIES = 5;

/**
 * Deletes the keys by sending the deletes to their leaders. Resolves with an error reply if some keys might not have
 * been deleted. Without a `level`, they have the call's.
 */
export async function deleteViaLeaders(
  call: Call,
  ringHost: RingAccess,
  db: number,
  keys: readonly Uint8Array[],
  level?: Level,
): Promise<string | undefined> {
  await ringHost.leaders.pauseOf(db);
  const groups = new Map<number, Uint8Array[]>();
  for (const key of keys) {
    const rangeId = ringHost.leaders.rangeIdAt(db, ringPositionOf(key, 0, key.length));
    if (rangeId === undefined) return unroutableError(ringHost.leaders, db);
    const group = groups.get(rangeId);
    if (group === undefined) groups.set(rangeId, [key]);
    else group.push(key);
  }
  let left = [...groups].map(([rangeId, group]) => ({
    rangeId,
    body: encodeForwardedCommand(argsFromValues(['UNLINK', ...group]), db, 2),
  }));
  let problem: string | undefined;
  for (let tries = 0; tries < MAX_TRIES && left.length > 0; tries += 1) {
    const requests = left;
    const outcomes = await sendFlushToLeaders(call, ringHost, db, requests, level);
    const replies = outcomes.map((outcome) =>
      outcome.outcome === 'done' ? asciiBytes(OK_REPLY) : replyFromLeaderResult(outcome),
    );
    const failed = replies.find(isError);
    problem = failed === undefined ? undefined : firstLineOf(failed);
    // A request has already waited for a majority before it is rejected as unavailable.
    const isFinal = outcomes.some((one) => one.outcome === 'rejected' && one.code === 'unavailable');
    left =
      isFinal || call.session.departure === 'left' ? [] : requests.filter((_, i) => isError(replies[i] as Uint8Array));
  }
  return problem;
}
