/**
 * The JSON reply of TORC.STATUS, read by `torc status`, `torc ring` and starting members. `docs/reference/json.md` is
 * generated from these types.
 */
import type { FeedCut } from '@torc/node/feed/feed-space-guard';
import type { KeyIndexStatus } from '@torc/storage/key-index/key-index';
import type { MemberAddress } from '@torc/base/address';
import type { CertificateDaysLeft } from '@torc/commands/admin/admin-server';
import type { MembershipChangeStatus, RefusedTopologyChange } from '@torc/ring/membership/change-results';
import type { RingStatus } from '@torc/control/status/ring-status';
import type { SlowSyncs } from '@torc/storage/commit-log/recent-syncs';
import type { SaveStatus } from './directory/checkpoint-saver.ts';
import type { RestoreProgress, UnfinishedRestore } from './backup/unfinished-restore.ts';
import type { DiskSpace } from './directory/disk-space.ts';

export type { MembershipChangeStatus, RefusedTopologyChange };
export type { HotSpotReport } from '@torc/commands/admin/heat/hot-spot-report';
export type { ChangePlanWithDuration } from '@torc/commands/admin/ring/duration-estimate';
export {
  placementClassIndexOf,
  type DatabaseStatus,
  indexInPlacementClass,
  type ShardingLayout,
  UNSHARDED_PLACEMENT_CLASS,
} from '@torc/control/status/database-status';
export { multiSlotUsageWarnings } from '@torc/node/usage/multi-slot-usage-warnings';
export type { DcEvacuateFenceOrFailbackAction, DatacenterChangePlan, DcStatus } from '@torc/control/moves/dc-api';
export type { ReplicationStatus, StartedMembershipChange } from '@torc/ring/membership/change-results';
export type { QuiesceStatus } from '@torc/control/balancing/quiesce-api';
export type { TopologyHistory, VoterRecoveryReport } from '@torc/control/moves/topology-api';

export interface EngineStatus {
  /** The keys in this node's replicas. */
  readonly keys: number;
  readonly tables: number;
  /** The sorted runs that the tables form. */
  readonly runs: number;
  readonly tableBytes: number;
  readonly memoryBytes: number;
  readonly memtableUsedBytes: number;
  readonly syncP99Ms: number;
  /** The age of the unfinished log sync, or 0. */
  readonly pendingSyncMs: number;
  /** Present if the disk has been slow in the last minute. */
  readonly slowSyncs?: SlowSyncs;
  readonly readP99Ms: number;
  readonly damagedRanges: number;
  readonly isDiskFull: boolean;
  /** Absent if no database has a key index. */
  readonly keyIndexes?: readonly KeyIndexStatus[];
  /** The large databases that an index would save from repeated scans. Absent if there are none. */
  readonly unindexedScans?: readonly number[];
  /** The feeds that this node has had shortened in the last ten minutes. Absent if there are none. */
  readonly feedCuts?: readonly FeedCut[];
  /** Present while the disk keeps the caches below their budgets. */
  readonly cacheDiskLimitBytes?: number;
}

export interface NodeStatus {
  /** The version of this reply's format. */
  readonly statusVersion: number;
  readonly version: string;
  readonly processId: number;
  /** Equal for the running nodes of one machine. Embedded nodes omit it. */
  readonly machineId?: string;
  /** Increases with each start of the node. */
  readonly boot: number;
  readonly uptimeSeconds: number;
  readonly connections: number;
  readonly residentBytes: number;
  /** Disk space used by the data directory, including the log. */
  readonly diskBytes: number;
  /** What takes the space of the data directory's disk. */
  readonly space: DiskSpace;
  readonly saves: SaveStatus;
  /** The values of the flags that should be equal on all members, by the name of the flag. Only in a ring. */
  readonly flags?: Readonly<Record<string, string>>;
  /** Present while `torc backup restore` runs, and after its interruption. */
  readonly unfinishedRestore?: UnfinishedRestore;
  /** Present once such a restore has ended. */
  readonly finishedRestore?: RestoreProgress;
  /** The limit on a value or element. */
  readonly maxValueBytes: number;
  readonly engine: EngineStatus;
  /** The time of the clock used for expiry, in ms since 1970. */
  readonly timeMs: number;
  /** How far the expiry clock is ahead of the system clock, after the system clock was set back. */
  readonly clockAheadMs?: number;
  /** The latest command of this node's clients that got CROSSSLOT, if any. */
  readonly crossSlotError?: { readonly command: string; readonly ageMs: number };
  /** The number of waiting commands, for each reason that has any. */
  readonly waiting: Readonly<Record<string, number>>;
  readonly tls?: CertificateDaysLeft;
  /** Member addresses by name. Only in a ring. */
  readonly places?: Readonly<Record<string, MemberAddress>>;
  /** Membership changes in progress, if any. */
  readonly changes?: readonly MembershipChangeStatus[];
  /** This node's view of the ring. Absent on a standalone node. */
  readonly ring?: RingStatus;
}
