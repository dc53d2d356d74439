/** Collects the reports of all members, or that of a standalone node. */
import { estimateClockOffset } from '@torc/base/clock-offset';
import type { MissingDashboardReportReason } from '@torc/ring/peers/peer-dashboard-reports';
import type { ServerInfo } from '../../admin/server-info.ts';
import type { MemberHealthReport, MemberHealthReporter } from '../../health/member-report.ts';

const STANDALONE_NAME = 'this node';

export interface CollectedMemberHealthReports {
  readonly self: string;
  /** By node name. It always includes `self`. */
  readonly reports: ReadonlyMap<string, MemberHealthReport>;
  readonly missing: ReadonlyMap<string, MissingDashboardReportReason>;
}

/** Resolves to `undefined` if the node began to stop meanwhile, because its engine may be closed by then. */
export async function collectMemberHealthReports(
  { node, ringHost }: ServerInfo,
  reporter: MemberHealthReporter,
  isDetailed: boolean,
  closing: AbortSignal,
): Promise<CollectedMemberHealthReports | undefined> {
  const ring = ringHost?.ring;
  const [reports, missing] = [new Map<string, MemberHealthReport>(), new Map<string, MissingDashboardReportReason>()];
  const others = ring?.members.filter(({ actor }) => actor !== ring.actor) ?? [];
  await Promise.all(
    others.map(async ({ id, actor }) => {
      const askedMs = node.wallMs();
      const answer = (await ring?.reports.ask(actor, isDetailed)) ?? 'unreachable';
      if (typeof answer === 'string') missing.set(id, answer);
      else
        reports.set(
          id,
          withClock(JSON.parse(new TextDecoder().decode(answer)) as MemberHealthReport, askedMs, node.wallMs()),
        );
    }),
  );
  if (closing.aborted) return undefined;
  const self = ring?.nameOf(ring.actor) ?? STANDALONE_NAME;
  const own = reporter.report(isDetailed);
  const ownMs = own.details?.status.timeMs ?? 0;
  reports.set(self, withClock(own, ownMs, ownMs));
  return { self, reports, missing };
}

/** Adds to the status how the member's clock compares with this node's. */
function withClock(report: MemberHealthReport, askedMs: number, answeredMs: number): MemberHealthReport {
  const { details } = report;
  if (details === undefined) return report;
  const clock = estimateClockOffset({ askedMs, answeredMs, remoteMs: details.status.timeMs });
  return { ...report, details: { ...details, status: { ...details.status, clock } } };
}
