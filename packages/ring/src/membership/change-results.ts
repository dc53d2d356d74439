/** The results of membership and topology changes. They are plain JSON, and their field names are public. */
import type { MemberChangePlan } from '@torc/cluster/moves/change-plan';
import {
  type MemberChangeRequest,
  type JoiningNode,
  type RefusalCode,
  MemberChangeRefusal,
} from '@torc/cluster/moves/requests';
import type { FailureDomainReport } from '@torc/cluster/placement/failure-domain-report';
import type { ReplicationSummary } from '@torc/cluster/placement/fault-tolerance';
import type { MemberChange } from '@torc/cluster/topology/member-change';
import { type Topology, TopologyError } from '@torc/cluster/topology/topology';
import type { TopologyChange } from './topology-change-proposer.ts';

export type { MemberChangePlan, MemberChangeRequest, JoiningNode };
export { additionOf, MAX_NODES_PER_REQUEST } from '@torc/cluster/moves/requests';

export interface RefusedTopologyChange {
  readonly refused: RefusalCode;
  /** The reason for the rejection, with advice on what to do instead. */
  readonly message: string;
}

export interface TopologyEditApi {
  /** Proposes an edit. `change` may be retried, so it must be idempotent. */
  edit(change: TopologyChange): Promise<RefusedTopologyChange | undefined>;
}

export interface MembershipChangeStatus {
  readonly id: number;
  readonly kind: MemberChange['kind'];
  readonly node: string | null;
  readonly replacement: string | null;
  readonly weight: number | null;
  /** The requested replication factor. Only for the kind `replicas`. */
  readonly factor?: string;
  readonly state: MemberChange['state'];
  readonly by: string;
  readonly beganMs: number;
  readonly endedMs: number | null;
  /**
   * `replicas` is the total number of replicas that the change copies, and `replicasLeft` the number still to copy.
   * After a cancellation, both count the replicas to move back. `bytes` and `bytesLeft` are their estimated sizes.
   * If the replication factor falls, the counts include the replicas to drop.
   */
  readonly replicas: number;
  readonly replicasLeft: number;
  readonly bytes: number;
  readonly bytesLeft: number;
  /** A description of the obstacle, if the change is blocked. */
  readonly waitsFor: string | null;
  /** Present if a rebalance has ended without these unreachable members, which get their replicas on their return. */
  readonly skipped?: readonly string[];
  readonly log: readonly { readonly timeMs: number; readonly text: string }[];
}

export interface StartedMembershipChange extends MembershipChangeStatus {
  /** If the request names several nodes: the changes of the second and later ones. */
  readonly others?: readonly MembershipChangeStatus[];
}

export interface ReplicationStatus extends ReplicationSummary {
  /** Unlike `survives`, this takes failed replicas into account. */
  readonly failureDomains: FailureDomainReport;
  /** The change of the replication factor that is in progress. */
  readonly change: MembershipChangeStatus | null;
}

/** The data that a new node needs to start as a member. */
export interface NewMemberBootstrapData {
  readonly actor: number;
  /** The encoded topology. */
  readonly topology: Uint8Array;
  /** The change that adds the node. Null if that change has ended, or the node is an original member. */
  readonly change: MembershipChangeStatus | null;
}

export interface MembershipChangeOptions {
  /** Addresses by member name. They are stored for members that have no address in the topology yet. */
  readonly addresses?: Readonly<Record<string, string>>;
  /** The free disk space of each joining node, and the `notes` that concern only that node, by its name. */
  readonly joiners?: ReadonlyMap<string, { readonly freeBytes: number; readonly notes: readonly string[] }>;
  /** Further warnings for the plan and for the change's log, in printable ASCII. */
  readonly notes?: readonly string[];
  /** A check of the topology that the proposal changes, which may be newer than the one that the caller saw. */
  readonly refusalIn?: (topology: Topology) => RefusedTopologyChange | undefined;
  /** Rejects the removal of an unreachable member, whose hints only an operator may give up. */
  readonly requiresReachable?: boolean;
  /** The databases that an addition shards. */
  readonly shards?: readonly number[] | undefined;
  /** Shards those even if they have run commands that would then fail. */
  readonly forcesSharding?: boolean | undefined;
  /** The databases that an addition shards only if the ring gets more members than replicas, and if that is safe. */
  readonly mayShard?: readonly number[] | undefined;
}

/** Runs `work`, and converts a `TopologyError` into a `RefusedTopologyChange` result. */
export async function catchTopologyError<T>(work: () => Promise<T>): Promise<T | RefusedTopologyChange> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof TopologyError)) throw error;
    return { refused: error instanceof MemberChangeRefusal ? error.code : 'invalid', message: error.message };
  }
}
