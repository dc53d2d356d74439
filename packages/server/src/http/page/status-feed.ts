/**
 * Polls the members, and shares each result among all open pages. Without viewers, it asks every five seconds for the
 * few figures that the history needs. With viewers, it asks every second, and for details.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { ClusterOverview, DatabaseSummary } from '@torc/dashboard/model';
import { standaloneDatabases } from '@torc/control/status/database-status';
import type { ServerInfo } from '../../admin/server-info.ts';
import { MemberHealthReporter } from '../../health/member-report.ts';
import type { HealthReportDetailsByNode } from './activity.ts';
import { ChartMarks, settingSentences } from './chart-marks.ts';
import { ErrorHistory } from './error-history.ts';
import { withRecentErrors } from './headline.ts';
import { LoadHistory, SAMPLE_INTERVAL_MS } from './load-history.ts';
import { NodeLoadMeter } from './load-meter.ts';
import { ClusterOverviewBuilder } from './overview.ts';
import { collectMemberHealthReports } from './collect-reports.ts';
import { budgetUses, databaseSummaries, readFeeds } from './storage.ts';

const WATCHED_POLL_MS = 1000;

/** A ring of more than 20 members is polled less often, so that the cost per second stays the same. */
const POLL_MS_PER_MEMBER = 50;

export interface StatusFeedEvent {
  readonly overview: ClusterOverview;
  readonly details: HealthReportDetailsByNode;
  readonly databases: readonly DatabaseSummary[];
}

export type FeedListener = (frame: StatusFeedEvent) => void;

export class StatusFeed {
  readonly history: LoadHistory = new LoadHistory();
  readonly #info: ServerInfo;
  readonly #closing: AbortSignal;
  readonly #reporter: MemberHealthReporter;
  readonly #meter = new NodeLoadMeter();
  readonly #errors = new ErrorHistory();
  readonly #marks = new ChartMarks();
  readonly #viewers = new Set<FeedListener>();
  #overviews = new ClusterOverviewBuilder();
  /** The result of the latest poll, if it had details. */
  #frame: StatusFeedEvent | undefined;
  /** Undefined while a poll is in progress. */
  #timer: Timer | undefined;

  /** Polls until `closing` aborts. */
  constructor(info: ServerInfo, closing: AbortSignal) {
    this.#info = info;
    this.#closing = closing;
    this.#reporter = new MemberHealthReporter(info);
    closing.addEventListener('abort', () => this.#timer?.cancel());
    this.#pollIn(0);
  }

  get viewers(): number {
    return this.#viewers.size;
  }

  /** Calls the viewer with the current frame as soon as there is one, and then with each new one. */
  add(viewer: FeedListener): void {
    this.#viewers.add(viewer);
    if (this.#frame !== undefined) viewer(this.#frame);
    else if (this.#timer !== undefined) this.#pollIn(0);
  }

  remove(viewer: FeedListener): void {
    this.#viewers.delete(viewer);
  }

  #pollIn(delayMs: number): void {
    this.#timer?.cancel();
    if (!this.#closing.aborted) this.#timer = this.#info.clock.setTimer(delayMs, () => void this.#poll());
  }

  async #poll(): Promise<void> {
    this.#timer = undefined;
    const { node, ringHost } = this.#info;
    const isWatched = this.#viewers.size > 0;
    const [found, databases] = await Promise.all([
      collectMemberHealthReports(this.#info, this.#reporter, isWatched, this.#closing),
      isWatched ? (ringHost?.ring.databases.listWithoutChanges() ?? standaloneDatabases(node)) : [],
    ]);
    if (found === undefined || this.#closing.aborted) return;
    const details = new Map([...found.reports].flatMap(([name, one]) => (one.details ? [[name, one.details]] : [])));
    const feeds = await readFeeds(this.#info, details);
    if (this.#closing.aborted) return;
    const loads = this.#meter.measure(found.reports);
    const nowMs = node.wallMs();
    this.history.add(nowMs, [...loads.values()]);
    this.#errors.add(nowMs, found.reports, found.missing);
    this.#marks.observe(nowMs, { ...found, settings: settingSentences(node) });
    const own = details.get(found.self)?.status;
    if (own === undefined) {
      this.#frame = undefined;
      this.#overviews = new ClusterOverviewBuilder();
      // Aim at the middle of the next sample's interval, so that the timer's drift skips none.
      return this.#pollIn(this.#viewers.size > 0 ? 0 : 1.5 * SAMPLE_INTERVAL_MS - (nowMs % SAMPLE_INTERVAL_MS));
    }
    const ring = this.#overviews.build(found, own, loads);
    const [errors, budgets] = [this.#errors.summaries, budgetUses(found.self, details)];
    const marks = this.#marks.list(nowMs, ringHost?.ring.growth.list() ?? []);
    const overview = { ...ring, headline: withRecentErrors(ring.headline, errors, nowMs), budgets, errors, marks };
    const frame = { overview, details, databases: databaseSummaries(databases, budgets, details, feeds) };
    this.#frame = frame;
    for (const viewer of this.#viewers) viewer(frame);
    this.#pollIn(
      Math.min(SAMPLE_INTERVAL_MS, Math.max(WATCHED_POLL_MS, POLL_MS_PER_MEMBER * frame.overview.nodes.length)),
    );
  }
}
