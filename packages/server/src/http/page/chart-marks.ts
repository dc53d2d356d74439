/** Records the last hour's events that the charts mark: outages, restarts, and changes of members and settings. */
import { sizeText } from '@torc/base/quantity-text';
import { CHART_HISTORY_MS, type ChartMark } from '@torc/dashboard/model';
import { unshardedDatabaseUsage } from '@torc/control/status/database-status';
import type { Budget } from '@torc/node/eviction/budget';
import type { TorcNode } from '@torc/node/node';
import { membershipChangeText } from '../../health/change-text.ts';
import { databaseListText } from '../../settings/database-list.ts';
import type { MembershipChangeStatus } from '../../status.ts';
import type { CollectedMemberHealthReports } from './collect-reports.ts';

/** Published in `docs/reference/limits.md`. */
export const MAX_CHART_MARKS = 100;

export interface Observation extends Pick<CollectedMemberHealthReports, 'missing'> {
  readonly reports: ReadonlyMap<string, { readonly runId: string }>;
  /** A description of each setting's value, always in the same order. When one changes, it becomes a mark's text. */
  readonly settings: readonly string[];
}

interface Member {
  readonly isDown: boolean;
  /** Undefined until the member has sent a report. */
  readonly runId: string | undefined;
}

export class ChartMarks {
  #marks: ChartMark[] = [];
  /** The members that have been seen running. */
  #members: ReadonlyMap<string, Member> = new Map();
  #settings: readonly string[] | undefined;

  /** Adds a mark for each difference between this poll and the previous one. */
  observe(nowMs: number, { reports, missing, settings }: Observation): void {
    const members = new Map<string, Member>();
    const mark = (kind: ChartMark['kind'], text: string): void => void this.#marks.push({ timeMs: nowMs, kind, text });
    for (const node of [...reports.keys(), ...missing.keys()]) {
      const [before, runId, why] = [this.#members.get(node), reports.get(node)?.runId, missing.get(node)];
      if (why === undefined || why === 'unsupported') {
        if (before?.runId !== undefined && runId !== undefined && before.runId !== runId)
          mark('up', `${node} restarted`);
        else if (before?.isDown === true) mark('up', `${node} is back`);
        members.set(node, { isDown: false, runId });
      } else if (before !== undefined) {
        if (why === 'unreachable' && !before.isDown) mark('down', `${node} went down`);
        members.set(node, { ...before, isDown: before.isDown || why === 'unreachable' });
      }
    }
    for (const [at, text] of settings.entries()) if (text !== (this.#settings ?? settings)[at]) mark('change', text);
    this.#members = members;
    this.#settings = settings;
    this.#marks = recent(this.#marks, nowMs);
  }

  /** Returns the marks, oldest first. Membership changes are not polled, because `changes` has their exact times. */
  list(nowMs: number, changes: readonly MembershipChangeStatus[]): ChartMark[] {
    const ofChanges = changes.flatMap((change): ChartMark[] => {
      const title = `Change ${change.id} (${membershipChangeText(change)})`;
      const began: ChartMark = { timeMs: change.beganMs, kind: 'change', text: `${title} began` };
      return change.endedMs === null ? [began] : [began, { ...began, timeMs: change.endedMs, text: `${title} ended` }];
    });
    return recent([...this.#marks, ...ofChanges], nowMs);
  }
}

/** Describes the layouts and the budgets, for `Observation.settings`. */
export function settingSentences(node: TorcNode): string[] {
  const databases = node.buckets.map(({ db }) => db);
  const unsharded = unshardedDatabaseUsage(node);
  const sharded = databases.filter((db) => !unsharded.has(db));
  const { settings } = node.evictor;
  const text = ({ maxBytes, policy }: Budget): string =>
    `${maxBytes === 0 ? 'no limit' : sizeText(maxBytes)}, ${policy}`;
  return [
    `Sharded databases changed to ${sharded.length === 0 ? 'none' : databaseListText(sharded)}`,
    `maxmemory changed to ${text(settings.maxmemory)}`,
    ...databases.map((db) => {
      const budget = settings.cacheOf(db);
      return `Budget of database ${db} ${budget === undefined ? 'removed' : `changed to ${text(budget)}`}`;
    }),
  ];
}

function recent(marks: readonly ChartMark[], nowMs: number): ChartMark[] {
  return marks
    .filter(({ timeMs }) => timeMs > nowMs - CHART_HISTORY_MS)
    .sort((a, b) => a.timeMs - b.timeMs)
    .slice(-MAX_CHART_MARKS);
}
