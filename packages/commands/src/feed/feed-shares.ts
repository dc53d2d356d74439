/** Asks the leaders of a database, or a standalone node, for their shares of its change feed. */
import { totalsOf } from '@torc/node/feed/feed-page';
import { type FeedStatus, feedStatusOf } from '@torc/node/feed/feed-totals';
import type { RejectedOutcome } from '@torc/ring/outcome';
import type { FeedQuery, FeedShare } from '@torc/wire/peer/feed-messages';
import type { Call } from '../call.ts';

type Host = Pick<Call, 'node' | 'ringHost'>;

/** Asks only for the heads. */
export const PRESENT: FeedQuery = { prefix: new Uint8Array(0), maxKeys: 0, maxBytes: 0 };

export async function readShares(
  { node, ringHost }: Host,
  db: number,
  query: FeedQuery,
  timeoutMs?: number,
): Promise<readonly FeedShare[] | RejectedOutcome> {
  return ringHost?.ring.readFeed(db, query, timeoutMs) ?? [await node.whileOpen(node.feeds.readAll(db, query))];
}

export async function readFeedStatus(
  host: Host,
  db: number,
  timeoutMs?: number,
): Promise<FeedStatus | RejectedOutcome> {
  const shares = await readShares(host, db, PRESENT, timeoutMs);
  return 'outcome' in shares ? shares : feedStatusOf(totalsOf(shares), host.node.wallMs());
}
