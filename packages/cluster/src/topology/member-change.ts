/** The record of a membership change in the topology, from request to completion: `docs/internals/moves.md`. */
import type { ReplicationFactor } from './replication-factor.ts';

/**
 * The kinds and (below) the states of a membership change. The topology encoding stores each as its index in the list.
 */
export const MEMBER_CHANGE_KINDS = ['add', 'remove', 'replace', 'weight', 'rebalance', 'replicas'] as const;
export const MEMBER_CHANGE_STATES = ['running', 'paused', 'cancelling', 'done', 'cancelled'] as const;

export interface MemberChangeLogLine {
  readonly wallMs: number;
  /**
   * The message of this entry in a membership change's progress log. It may contain only printable ASCII characters.
   */
  readonly text: string;
}

export interface MemberChange {
  /** The id of this membership change. Ids start at 1 and increase. */
  readonly id: number;
  readonly kind: (typeof MEMBER_CHANGE_KINDS)[number];
  readonly state: (typeof MEMBER_CHANGE_STATES)[number];
  /** The name of the affected member; empty if the change concerns the whole ring. */
  readonly node: string;
  /** The name of the member that replaces `node`; empty for other kinds of change. */
  readonly replacement: string;
  /**
   * If the change sets a member's weight, `weight` is the new value and `formerWeight` the old one. Otherwise both are
   * 0.
   */
  readonly weight: number;
  readonly formerWeight: number;
  /** Only for the kind `replicas`: the new replication factor, and the one that cancelling restores. */
  readonly factors?: { readonly from: ReplicationFactor; readonly to: ReplicationFactor };
  /**
   * Whether the leaving member was unreachable at the time of the request. If so, it is removed without waiting for it
   * to deliver the hints that it holds.
   */
  readonly isDead: boolean;
  /**
   * `replicas` is the number of replicas that the change is planned to copy, and `bytes` is their total size. If the
   * replication factor falls, `replicas` also includes those to drop.
   */
  readonly replicas: number;
  readonly bytes: number;
  /** The name of the member that received the request. */
  readonly by: string;
  /**
   * The progress log of this membership change. The first line records the request. Once the change has finished, the
   * last line records its end.
   */
  readonly log: readonly MemberChangeLogLine[];
}

export function isMemberChangeUnfinished({ state }: MemberChange): boolean {
  return state !== 'done' && state !== 'cancelled';
}
