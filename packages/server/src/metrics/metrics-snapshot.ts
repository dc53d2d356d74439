/** The snapshot of statistics that all metrics of one scrape read. */
import type { DurationHistogram } from '@torc/base/duration-histogram';
import type { RingApi, RingStats } from '@torc/control/ring-api';
import type { NodeStats, TorcNode } from '@torc/node/node';
import type { FailureDomainReport } from '@torc/control/status/failure-domain-status';
import { STATE_LAST_BACKUP_MS, STATE_LAST_RECOVERY_POINT_MS } from '@torc/storage/state-variable-ids';
import type { JobCountsAndDurations } from '../log/job-monitor.ts';
import type { LogOutput } from '../log/log-output.ts';
import type { ServerInfo } from '../admin/server-info.ts';
import { PeerTraffic } from '../transport/peer-connection.ts';

/** The sources of the statistics. */
export interface MetricSources {
  readonly node: TorcNode;
  readonly info: ServerInfo;
  /** Event loop delays. */
  readonly lags: DurationHistogram;
  /** Counters of background jobs, by kind of job. */
  readonly jobs: ReadonlyMap<string, JobCountsAndDurations>;
  readonly logOutput?: LogOutput | undefined;
  readonly ring?: RingApi | undefined;
}

export interface MetricsSnapshot extends Pick<MetricSources, 'info' | 'lags' | 'jobs' | 'logOutput'>, NodeStats {
  readonly isReady: boolean;
  readonly lastBackupMs: number;
  readonly lastRecoveryPointMs: number;
  readonly ring:
    | (RingStats & {
        readonly clusterId: string;
        readonly node: string;
        readonly nameOf: (actor: number) => string;
        readonly traffic: PeerTraffic;
        readonly failureDomains: FailureDomainReport;
      })
    | undefined;
}

export function takeMetricsSnapshot({ node, info, lags, jobs, logOutput, ring }: MetricSources): MetricsSnapshot {
  const nameOf = (actor: number): string => ring?.nameOf(actor) ?? '';
  const traffic = info.ringHost?.traffic ?? new PeerTraffic();
  const member = ring && {
    ...ring.figures(),
    clusterId: ring.clusterId,
    node: nameOf(ring.actor),
    nameOf,
    traffic,
    failureDomains: ring.failureDomains(),
  };
  const backups = {
    lastBackupMs: node.engine.state(STATE_LAST_BACKUP_MS),
    lastRecoveryPointMs: node.engine.state(STATE_LAST_RECOVERY_POINT_MS),
  };
  return { ...node.figures(), info, lags, jobs, logOutput, ...backups, isReady: isReady(ring), ring: member };
}

/**
 * Whether the node is ready for clients. A member stays ready when another member fails, because it can still serve
 * some commands. If it reported otherwise, a load balancer would stop using the healthy nodes too.
 */
export function isReady(ring: Pick<RingApi, 'isReady'> | undefined): boolean {
  return ring === undefined || ring.isReady;
}
