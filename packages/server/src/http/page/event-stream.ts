/** Sends the feed to one page as server-sent events. The credentials and rights are checked again for each event. */
import type { ServerResponse } from 'node:http';
import type { CompiledAclRights } from '@torc/commands/acl/rights';
import type { DashboardFeedEvent } from '@torc/dashboard/model';
import type { ServerInfo } from '../../admin/server-info.ts';
import type { RequestCommandRunner } from '../request-command-runner.ts';
import { HttpError } from '../http-error.ts';
import { EVENT_STREAM_HEADERS } from '../responses.ts';
import { clusterActivityVisibleToUser } from './activity.ts';
import type { StatusFeed, FeedListener } from './status-feed.ts';
import { shardingIncompatibilitiesForUser } from './sharding-findings.ts';

/** Published in `docs/reference/limits.md`. */
export const MAX_STATUS_PAGE_VIEWERS = 64;

export function streamStatusFeed(
  feed: StatusFeed,
  info: ServerInfo,
  caller: RequestCommandRunner,
  outgoing: ServerResponse,
): void {
  if (feed.viewers >= MAX_STATUS_PAGE_VIEWERS) {
    throw new HttpError(
      'OVERLOADED',
      `${MAX_STATUS_PAGE_VIEWERS} pages are open on this node: close one, or use another node`,
    );
  }
  const user = Buffer.from(caller.user, 'latin1').toString();
  let sentUntilMs = 0;
  const viewer: FeedListener = ({ overview, details, databases: summaries }) => {
    const rights = currentUserRightsOf(info, caller);
    if (rights === undefined) return end();
    // A slow reader misses events instead of making the node queue them. Each event contains the whole state.
    if (outgoing.writableNeedDrain) return;
    const databases = info.node.buckets
      .map(({ db }) => db)
      .filter(
        (db) => rights.readablePatterns(db).length > 0 && (db === 0 || caller.mayRun(['SELECT', String(db)], db)),
      );
    const [mayScan, mayExplain] = [rights.allows('scan') || rights.allows('torc.scan'), rights.allows('torc.explain')];
    const snapshot = rights.allows('torc.status')
      ? {
          ...overview,
          ...clusterActivityVisibleToUser(rights, details),
          shardingFindings: shardingIncompatibilitiesForUser(rights, info.node),
          databases: rights.allows('torc.db|list') ? summaries : null,
        }
      : null;
    const samples = snapshot === null ? [] : feed.history.since(sentUntilMs);
    sentUntilMs = samples.at(-1)?.timeMs ?? 0;
    const event: DashboardFeedEvent = { user, databases, mayScan, mayExplain, snapshot, samples };
    outgoing.write(`data: ${JSON.stringify(event)}\n\n`);
  };
  const end = (): void => {
    feed.remove(viewer);
    outgoing.end();
  };
  const { signal } = caller;
  outgoing.writeHead(200, EVENT_STREAM_HEADERS).flushHeaders();
  if (signal.aborted || outgoing.req.method === 'HEAD') return end();
  signal.addEventListener('abort', end, { once: true });
  feed.add(viewer);
}

/** Returns `undefined` if the user has been deleted or disabled, or no longer has the request's password. */
export function currentUserRightsOf(
  { access }: ServerInfo,
  caller: RequestCommandRunner,
): CompiledAclRights | undefined {
  return caller.isAuthenticated ? access.users.find(caller.user)?.rights : undefined;
}
