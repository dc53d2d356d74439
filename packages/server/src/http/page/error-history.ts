/** Counts the last hour's error replies by code, from the differences between each node's consecutive reports. */
import { CHART_HISTORY_MS, type ErrorSummary } from '@torc/dashboard/model';
import type { MemberHealthReport } from '../../health/member-report.ts';

/**
 * Additional codes share one row, because scripts can return arbitrary ones. Published in `docs/reference/limits.md`.
 */
export const MAX_ERROR_CODES = 20;

const MINUTE_MS = 60_000;

type Counters = Pick<MemberHealthReport, 'runId' | 'errorCodes'>;
type Code = ErrorSummary['code'];

interface Row {
  readonly latest: Omit<ErrorSummary, 'count'>;
  /** Maps the start time of each minute to its number of errors. */
  readonly counts: Map<number, number>;
}

export class ErrorHistory {
  /** Each node's last counters. They are kept if the node misses a poll, so that no errors are lost. */
  readonly #counters = new Map<string, Counters>();
  readonly #rows = new Map<Code, Row>();

  /** The most recent first. */
  get summaries(): ErrorSummary[] {
    return [...this.#rows.values()]
      .map(({ latest, counts }) => ({ ...latest, count: [...counts.values()].reduce((sum, one) => sum + one, 0) }))
      .sort((a, b) => b.lastMs - a.lastMs || b.count - a.count);
  }

  /** `missing` has the members that sent no report. A node's first report only sets its baseline. */
  add(nowMs: number, reports: ReadonlyMap<string, Counters>, missing: ReadonlyMap<string, unknown>): void {
    this.#expire(nowMs);
    for (const node of this.#counters.keys()) if (!reports.has(node) && !missing.has(node)) this.#counters.delete(node);
    for (const [node, report] of reports) {
      const before = this.#counters.get(node) ?? report;
      const baseline = before.runId === report.runId ? before.errorCodes : [];
      for (const { code, count, command } of report.errorCodes) {
        const earlier = baseline.find((one) => one.code === code)?.count ?? 0;
        // CONFIG RESETSTAT makes a counter start again.
        const added = count < earlier ? count : count - earlier;
        if (added > 0) this.#count({ code, command, node, lastMs: nowMs }, added);
      }
      this.#counters.set(node, { runId: report.runId, errorCodes: report.errorCodes });
    }
  }

  #count(latest: Row['latest'], added: number): void {
    const named = this.#rows.size - Number(this.#rows.has(null));
    const code = this.#rows.has(latest.code) || named < MAX_ERROR_CODES ? latest.code : null;
    const counts = this.#rows.get(code)?.counts ?? new Map<number, number>();
    const minuteMs = latest.lastMs - (latest.lastMs % MINUTE_MS);
    counts.set(minuteMs, (counts.get(minuteMs) ?? 0) + added);
    this.#rows.set(code, { latest: { ...latest, code }, counts });
  }

  /** Drops counts older than an hour, and counts in the future, which exist after the clock has been set back. */
  #expire(nowMs: number): void {
    for (const [code, { counts }] of this.#rows) {
      for (const minuteMs of counts.keys()) {
        if (minuteMs <= nowMs - CHART_HISTORY_MS || minuteMs > nowMs) counts.delete(minuteMs);
      }
      if (counts.size === 0) this.#rows.delete(code);
    }
  }
}
