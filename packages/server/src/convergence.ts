/** Re-exports the convergence report types that the command line needs. */
import type { FollowerComparisonReport, PartitionComparisonReport } from '@torc/node/admin/compare-partition';
import { type ReplicationBacklogCounts, replicationBacklogCountsOf } from '@torc/node/admin/ring-status';

export {
  type FollowerComparisonReport,
  type PartitionComparisonReport,
  type ReplicationBacklogCounts,
  replicationBacklogCountsOf,
};
