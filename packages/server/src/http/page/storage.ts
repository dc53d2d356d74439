/** Summarizes eviction budgets and databases. A budget applies per node, so the fullest node's usage is shown. */
import { readFeedStatus } from '@torc/commands/feed/feed-shares';
import type { BudgetUse, DatabaseSummary, FeedSummary, KeyIndexSummary } from '@torc/dashboard/model';
import type { ServerInfo } from '../../admin/server-info.ts';
import type { DatabaseStatus } from '../../status.ts';
import type { HealthReportDetailsByNode } from './activity.ts';

/** The time for which a poll waits for the leaders of a feed. */
const FEED_STATUS_MS = 1000;

type FeedsByDatabase = ReadonlyMap<number, DatabaseSummary['feed']>;

/** Lists the budgets that the node `self` reports. `maxmemory` is omitted if it has neither a limit nor a policy. */
export function budgetUses(self: string, details: HealthReportDetailsByNode): BudgetUse[] {
  const budgets = details.get(self)?.eviction.budgets ?? [];
  const reported = [...details.values()].flatMap(({ eviction }) => eviction.budgets);
  return budgets
    .filter(({ db, maxBytes, policy }) => db !== null || maxBytes > 0 || policy !== 'noeviction')
    .map(({ db, maxBytes, policy }) => ({ db, maxBytes, policy, liveBytes: highestLiveBytes(reported, db) }));
}

/** Asks only about the databases in which some member has a feed, because each question goes to all leaders. */
export async function readFeeds(info: ServerInfo, details: HealthReportDetailsByNode): Promise<FeedsByDatabase> {
  const read = async (db: number): Promise<FeedSummary | 'unknown' | null> => {
    const feed = await readFeedStatus(info, db, FEED_STATUS_MS);
    if ('outcome' in feed) return 'unknown';
    return feed.state === 'off' ? null : { ...feed, isPartial: feed.state === 'partial' };
  };
  const databases = new Set([...details.values()].flatMap(({ feedDatabases = [] }) => feedDatabases));
  return new Map(await Promise.all([...databases].map(async (db) => [db, await read(db)] as const)));
}

/** Empty databases are left out, except database 0 and those with a budget, a feed or a key index. */
export function databaseSummaries(
  databases: readonly DatabaseStatus[],
  budgets: readonly BudgetUse[],
  details: HealthReportDetailsByNode,
  feeds: FeedsByDatabase,
): DatabaseSummary[] {
  const reported = [...details.values()].flatMap(({ eviction }) => eviction.databases);
  return databases
    .map(({ db, layout, leader, keys, bytes }) => ({
      db,
      layout,
      leader,
      keys,
      sizeBytes: bytes,
      liveBytes: highestLiveBytes(reported, db),
      feed: feeds.get(db) ?? null,
      keyIndex: keyIndexOf(db, details),
    }))
    .filter(
      ({ db, keys, feed, keyIndex }) =>
        db === 0 || keys !== 0 || (feed ?? keyIndex) !== null || budgets.some((budget) => budget.db === db),
    );
}

function keyIndexOf(db: number, details: HealthReportDetailsByNode): KeyIndexSummary | null {
  const all = [...details.values()].flatMap(
    ({ status }) => status.engine.keyIndexes?.find((one) => one.db === db) ?? [],
  );
  const [least] = all.filter(({ state }) => state !== 'complete').sort((a, b) => a.progress - b.progress);
  const shown = all.find(({ state }) => state !== 'complete' && state !== 'building') ?? least ?? all[0];
  if (shown === undefined) return null;
  return { state: shown.state, progress: shown.progress, nodesWithout: details.size - all.length };
}

function highestLiveBytes(reported: readonly Pick<BudgetUse, 'db' | 'liveBytes'>[], db: number | null): number | null {
  const sizes = reported.flatMap((one) => (one.db === db ? (one.liveBytes ?? []) : []));
  return sizes.length === 0 ? null : Math.max(...sizes);
}
