/**
 * Polls the members, and shares each result among all open pages. Without viewers, it asks every five seconds for the
 * few figures that the history needs. With viewers, it asks every second, and for details.
 */
import type { Timer } from '@torc/base/ports/clock';
import type { ClusterOverview } from '@torc/dashboard/model';
import type { ServerInfo } from '../../admin/server-info.ts';
import { MemberHealthReporter } from '../../health/member-report.ts';
import type { HealthReportDetailsByNode } from './activity.ts';
import { LoadHistory, SAMPLE_INTERVAL_MS } from './load-history.ts';
import { NodeLoadMeter } from './load-meter.ts';
import { ClusterOverviewBuilder } from './overview.ts';
import { collectMemberHealthReports } from './collect-reports.ts';

const WATCHED_POLL_MS = 1000;

/** A ring of more than 20 members is polled less often, so that the cost per second stays the same. */
const POLL_MS_PER_MEMBER = 50;

export interface StatusFeedEvent {
  readonly overview: ClusterOverview;
  readonly details: HealthReportDetailsByNode;
}

export type FeedListener = (frame: StatusFeedEvent) => void;

export class StatusFeed {
  readonly history: LoadHistory = new LoadHistory();
  readonly #info: ServerInfo;
  readonly #closing: AbortSignal;
  readonly #reporter: MemberHealthReporter;
  readonly #meter = new NodeLoadMeter();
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
    const found = await collectMemberHealthReports(this.#info, this.#reporter, this.#viewers.size > 0, this.#closing);
    if (found === undefined) return;
    const loads = this.#meter.measure(found.reports);
    const nowMs = this.#info.node.wallMs();
    this.history.add(nowMs, [...loads.values()]);
    const details = new Map([...found.reports].flatMap(([node, one]) => (one.details ? [[node, one.details]] : [])));
    const own = details.get(found.self)?.status;
    if (own === undefined) {
      this.#frame = undefined;
      this.#overviews = new ClusterOverviewBuilder();
      // Aim at the middle of the next sample's interval, so that the timer's drift skips none.
      return this.#pollIn(this.#viewers.size > 0 ? 0 : 1.5 * SAMPLE_INTERVAL_MS - (nowMs % SAMPLE_INTERVAL_MS));
    }
    const frame = { overview: this.#overviews.build(found, own, loads), details };
    this.#frame = frame;
    for (const viewer of this.#viewers) viewer(frame);
    this.#pollIn(
      Math.min(SAMPLE_INTERVAL_MS, Math.max(WATCHED_POLL_MS, POLL_MS_PER_MEMBER * frame.overview.nodes.length)),
    );
  }
}
