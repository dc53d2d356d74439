/** The ring as commands of a server see it: requests, and where the members' own servers are. */
import { createHash } from 'node:crypto';
import { KEY_SCOPES, MULTI_OVER_SLOTS, type RingAccess, type RoutingOptions } from '@torc/commands/ring-access';
import type { RingApi } from '@torc/node/admin/ring-api';
import type { Autoscaler } from '@torc/node/autoscale/autoscaler';
import { DEFAULT_HINT_POLICY, type HintPolicy } from '@torc/node/hints/hint-policy';
import { DEFAULT_SPARE_AFTER_MS } from '@torc/node/moves/mover';
import { LEADER_PLACEMENTS, type LeaderPlacement, WITHOUT_MAJORITY, type WithoutMajority } from '@torc/node/request';
import type { JoinAnswer } from '../join/join-answer.ts';
import type { ListedMember, MemberAddress } from '../join/peer-list.ts';

/** What becomes of a command at a node that has no replica of its slot: it is forwarded, or answered `MOVED`. */
export const REDIRECTS = ['off', 'moved'] as const;

export {
  DEFAULT_HINT_POLICY,
  DEFAULT_SPARE_AFTER_MS,
  KEY_SCOPES,
  LEADER_PLACEMENTS,
  MULTI_OVER_SLOTS,
  WITHOUT_MAJORITY,
};

/** How an operator wants a ring to answer. */
export interface RingOptions extends Partial<HintPolicy>, RoutingOptions {
  readonly redirect?: (typeof REDIRECTS)[number];
  readonly withoutMajority?: WithoutMajority;
  readonly leaderPlacement?: LeaderPlacement;
  /** Infinite: no spare takes replicas. */
  readonly spareAfterMs?: number;
}

export interface RingHost extends RingOptions, RingAccess {
  /** By the node's name; `undefined`: nobody told where that member is. */
  placeOf(node: string): MemberAddress | undefined;
  /** The members at the start. */
  readonly listed: readonly ListedMember[];
  /** Of a server whose members may move. Throws a `JoinRefusal`. */
  readonly answerJoin?: (asker: ListedMember) => JoinAnswer;
  /** Of a member that was started with a policy. */
  readonly autoscaler?: Pick<Autoscaler, 'status'> | undefined;
}

/** 40 hexadecimal digits, as Redis Cluster names a node: always the same for a node of a cluster. */
export function redisNodeId({ clusterId }: RingApi, node: string): string {
  return createHash('sha1').update(`${clusterId}/${node}`).digest('hex');
}
