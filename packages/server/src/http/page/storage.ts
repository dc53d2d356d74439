/** Summarizes eviction budgets and databases. A budget applies per node, so the fullest node's usage is shown. */
import type { BudgetUse, DatabaseSummary } from '@torc/dashboard/model';
import type { DatabaseStatus } from '../../status.ts';
import type { HealthReportDetailsByNode } from './activity.ts';

/** Lists the budgets that the node `self` reports. `maxmemory` is omitted if it has neither a limit nor a policy. */
export function budgetUses(self: string, details: HealthReportDetailsByNode): BudgetUse[] {
  const budgets = details.get(self)?.eviction.budgets ?? [];
  const reported = [...details.values()].flatMap(({ eviction }) => eviction.budgets);
  return budgets
    .filter(({ db, maxBytes, policy }) => db !== null || maxBytes > 0 || policy !== 'noeviction')
    .map(({ db, maxBytes, policy }) => ({ db, maxBytes, policy, liveBytes: highestLiveBytes(reported, db) }));
}

/** Empty databases are left out, except database 0 and those with a budget. */
export function databaseSummaries(
  databases: readonly DatabaseStatus[],
  budgets: readonly BudgetUse[],
  details: HealthReportDetailsByNode,
): DatabaseSummary[] {
  const reported = [...details.values()].flatMap(({ eviction }) => eviction.databases);
  return databases
    .filter(({ db, keys }) => db === 0 || keys !== 0 || budgets.some((budget) => budget.db === db))
    .map(({ db, layout, leader, keys, bytes }) => ({
      db,
      layout,
      leader,
      keys,
      sizeBytes: bytes,
      liveBytes: highestLiveBytes(reported, db),
    }));
}

function highestLiveBytes(reported: readonly Pick<BudgetUse, 'db' | 'liveBytes'>[], db: number | null): number | null {
  const sizes = reported.flatMap((one) => (one.db === db ? (one.liveBytes ?? []) : []));
  return sizes.length === 0 ? null : Math.max(...sizes);
}
