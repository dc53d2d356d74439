/** Asks the leaders of a database, or a standalone node, for their shares of its change feed. */
import { DamageError, Refusal } from '@torc/base/errors';
import { totalsOf } from '@torc/node/feed/feed-page';
import { type FeedStatus, feedStatusOf } from '@torc/node/feed/feed-totals';
import type { FeedQuery, FeedShare } from '@torc/wire/peer/feed-messages';
import type { Call } from '../call.ts';
import { type RejectedOutcome, rejectedOutcome } from '../ring-access.ts';

export type FeedHost = Pick<Call, 'node' | 'ringHost'>;

/** Asks only for the heads. */
export const PRESENT: FeedQuery = { prefix: new Uint8Array(0), maxKeys: 0, maxBytes: 0 };

export async function readShares(
  { node, ringHost }: FeedHost,
  db: number,
  query: FeedQuery,
  timeoutMs?: number,
): Promise<readonly FeedShare[] | RejectedOutcome> {
  if (ringHost !== undefined) return ringHost.ring.readFeed(db, query, timeoutMs);
  try {
    return [await node.whileOpen(node.feeds.readAll(db, query))];
  } catch (error) {
    // After a loss of writes, the first read renews the feeds.
    if (error instanceof Refusal && error.code === 'disk-full') return rejectedOutcome('disk-full', error.message);
    if (!(error instanceof DamageError)) throw error;
    return rejectedOutcome('damaged', `${error.message}; stop and start the feed to use it again`);
  }
}

export async function readFeedStatus(
  host: FeedHost,
  db: number,
  timeoutMs?: number,
): Promise<FeedStatus | RejectedOutcome> {
  const shares = await readShares(host, db, PRESENT, timeoutMs);
  if ('outcome' in shares) return shares;
  const lagSeconds = Math.max(host.node.feeds.lagSeconds(db), ...shares.map((share) => share.lagSeconds ?? 0));
  return feedStatusOf(totalsOf(shares), host.node.wallMs(), lagSeconds);
}
