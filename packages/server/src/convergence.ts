/** The parts of a node's answers about convergence that the command line reads. */
import type { FollowerReport, PartitionReport } from '@torc/node/admin/compare-partition';
import { type Unconverged, unconvergedOf } from '@torc/node/admin/ring-status';

export { type FollowerReport, type PartitionReport, type Unconverged, unconvergedOf };
