/** Re-exports the convergence report types that the command line needs. */
import type { FollowerReport, PartitionReport } from '@torc/node/admin/compare-partition';
import { type ReplicationBacklogCounts, replicationBacklogCountsOf } from '@torc/node/admin/ring-status';

export { type FollowerReport, type PartitionReport, type ReplicationBacklogCounts, replicationBacklogCountsOf };
