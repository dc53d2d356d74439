/** The results of changes to the members or the topology. They are plain JSON, and their field names are published. */
import type { ChangePlan } from '@torc/cluster/moves/change-plan';
import { type ChangeRequest, type JoiningNode, type RefusalCode, ChangeRefusal } from '@torc/cluster/moves/requests';
import type { MemberChange } from '@torc/cluster/topology/member-change';
import { TopologyError } from '@torc/cluster/topology/topology';

export type { ChangePlan, ChangeRequest, JoiningNode };

export interface Refused {
  readonly refused: RefusalCode;
  /** Says what to do instead. */
  readonly message: string;
}

export interface ChangeStatus {
  readonly id: number;
  readonly kind: MemberChange['kind'];
  readonly node: string | null;
  readonly replacement: string | null;
  readonly weight: number | null;
  readonly state: MemberChange['state'];
  readonly by: string;
  readonly beganMs: number;
  readonly endedMs: number | null;
  /** To be copied, and not counted yet. After a cancel, of the way back. Bytes are estimates. */
  readonly replicas: number;
  readonly replicasLeft: number;
  readonly bytes: number;
  readonly bytesLeft: number;
  /** A sentence, if it cannot go on by itself. */
  readonly waitsFor: string | null;
  readonly log: readonly { readonly timeMs: number; readonly text: string }[];
}

/** All that a node needs to start as a member. */
export interface Admission {
  readonly actor: number;
  /** Encoded. */
  readonly topology: Uint8Array;
  /** Null: it is a member whose change has ended, or a founder. */
  readonly change: ChangeStatus | null;
}

export interface ChangeOptions {
  /** By name. Stored for the members that have no address in the topology yet. */
  readonly addresses?: Readonly<Record<string, string>>;
  /** On the disk of the joining node. */
  readonly freeBytes?: number;
}

/** Turns an edit of the topology that breaks a rule into a value. */
export async function refusing<T>(work: () => Promise<T>): Promise<T | Refused> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof TopologyError)) throw error;
    return { refused: error instanceof ChangeRefusal ? error.code : 'invalid', message: error.message };
  }
}
