/** Re-exports the convergence report types that the command line needs. */
import type { FollowerComparisonReport, PartitionComparisonReport } from '@torc/control/status/compare-partition';
import { type ReplicationBacklogCounts, replicationBacklogCountsOf } from '@torc/control/status/ring-status';

export {
  type FollowerComparisonReport,
  type PartitionComparisonReport,
  type ReplicationBacklogCounts,
  replicationBacklogCountsOf,
};
