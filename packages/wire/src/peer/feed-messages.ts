/** The messages that edit and read a database's change feed, since protocol 6 (`docs/internals/change-feed.md`). */
import type { Reply } from './envelope.ts';
import type { PositionsRequest } from './listing-messages.ts';

/** `renew` invalidates all cursors. `shorten` deletes entries early, once. */
export const FEED_ACTIONS = ['start', 'stop', 'renew', 'shorten'] as const;

export interface FeedEdit {
  readonly action: (typeof FEED_ACTIONS)[number];
  /** The retention, a positive u32. `start` stores it, and `shorten` uses it for one trimming round. */
  readonly keepSeconds: number;
  /**
   * Since protocol 7. With it, `shorten` deletes the entries from before this time, whatever the leader's clock says.
   */
  readonly beforeMs?: number | undefined;
}

/** The last entry that a reader has of a slot group's log. */
export interface FeedPlace {
  readonly group: number;
  readonly number: number;
  /** In a query, 0 has the leader report the check in `foundChecks` instead of comparing it. */
  readonly check: number;
}

export interface FeedQuery {
  /** Without it, the result has the places of the present, and no changes. */
  readonly after?: readonly FeedPlace[] | undefined;
  readonly prefix: Uint8Array;
  /** No further entry is read once the changes have reached either of these. */
  readonly maxKeys: number;
  readonly maxBytes: number;
}

export interface FeedTotals {
  readonly runningLogs: number;
  /** The sum of the logs' ids, modulo 2^32. */
  readonly ids: number;
  /** The shortest retention of the running logs, or 0. */
  readonly keepSeconds: number;
  readonly sizeBytes: number;
  /** The time of the oldest entry, or 0. */
  readonly oldestMs: number;
}

/** One leader's part of a page. */
export interface FeedShare {
  /** The number of slot groups in its positions. */
  readonly logs: number;
  readonly totals: FeedTotals;
  /** Whether a log no longer has the reader's place. */
  readonly isOvertaken: boolean;
  readonly isCurrent: boolean;
  readonly places: readonly FeedPlace[];
  /** Encoded as in an entry. */
  readonly changes: Uint8Array;
  /** The sum of the checks at the query's places that had none, modulo 2^32, unless it is 0. Since protocol 7. */
  readonly foundChecks?: number | undefined;
  /** The lag of the leader's slowest reader, if the query has no places. It needs `foundChecks`. Since protocol 7. */
  readonly lagSeconds?: number | undefined;
}

export interface EditFeedRequest extends PositionsRequest, FeedEdit {
  readonly kind: 'edit-feed';
}

export interface EditFeedReply extends Reply {
  readonly kind: 'feed-edited';
}

export interface ReadFeedRequest extends PositionsRequest, FeedQuery {
  readonly kind: 'read-feed';
}

export interface ReadFeedReply extends Reply, FeedShare {
  readonly kind: 'feed-share';
}

export type FeedMessage = EditFeedRequest | EditFeedReply | ReadFeedRequest | ReadFeedReply;
