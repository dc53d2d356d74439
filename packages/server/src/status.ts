/** The JSON of TORC.STATUS, which `torc status`, `torc ring` and starting members read. Its names are published. */
import type { ChangeStatus, Refused } from '@torc/node/admin/change-results';
import type { RingStatus } from '@torc/node/admin/ring-status';
import type { MemberAddress } from './join/peer-list.ts';
import type { CertificateDays } from './tls/expiry.ts';

export type { ChangeStatus, Refused };
export type { TimedPlan } from './join/member-changes.ts';
export type { DcAction, DcPlan, DcStatus } from '@torc/node/admin/dc-api';
export type { QuiesceStatus } from '@torc/node/admin/quiesce-api';
export type { TopologyHistory, VotersReport } from '@torc/node/admin/topology-api';

export interface EngineStatus {
  readonly keys: number;
  readonly tables: number;
  readonly runs: number;
  readonly tableBytes: number;
  readonly memoryBytes: number;
  readonly memtableUsedBytes: number;
  readonly syncP99Ms: number;
  readonly readP99Ms: number;
  readonly damagedRanges: number;
  readonly isDiskFull: boolean;
}

export interface Status {
  readonly statusVersion: number;
  readonly version: string;
  readonly processId: number;
  readonly boot: number;
  readonly uptimeSeconds: number;
  readonly connections: number;
  readonly residentBytes: number;
  /** The room that the data directory takes on the disk, the log among it; older nodes do not say. */
  readonly diskBytes?: number;
  readonly engine: EngineStatus;
  /** By the clock that expiry is judged by: ms since 1970. Not there from an older node. */
  readonly timeMs?: number;
  /** How far that clock is ahead of the machine's, which has been set back. */
  readonly clockAheadMs?: number;
  readonly tls?: CertificateDays;
  /** Where the members are, by their names; on a ring. */
  readonly places?: Readonly<Record<string, MemberAddress>>;
  /** The changes of members that are under way, if there are any. */
  readonly changes?: readonly ChangeStatus[];
  /** Not there on a node that is alone. */
  readonly ring?: RingStatus;
}
