/** The ring as commands of a server see it: requests, and where the members' own servers are. */
import { DEFAULT_HINT_POLICY, type HintPolicy } from '@torc/node/hints/hint-policy';
import { createHash } from 'node:crypto';
import type { RingApi } from '@torc/node/admin/ring-api';
import type { Autoscaler } from '@torc/node/autoscale/autoscaler';
import {
  LEADER_PLACEMENTS,
  type LeaderApi,
  type LeaderPlacement,
  WITHOUT_MAJORITY,
  type WithoutMajority,
} from '@torc/node/request';
import { DEFAULT_SPARE_AFTER_MS } from '@torc/node/moves/mover';
import type { JoinAnswer } from '../join/join-answer.ts';
import type { ListedMember, MemberAddress } from '../join/peer-list.ts';
import type { ScanScope } from '@torc/commands/routing/scan-scope';

/** What becomes of a MULTI whose keys are in several slots, where every command may be done by itself. */
export const MULTI_OVER_SLOTS = ['each', 'refuse'] as const;

/** Whose keys a command about all keys is for. `node`: those that the asked node leads, so that what all masters answer adds up. */
export const KEY_SCOPES = ['ring', 'node'] as const;

/** What becomes of a command at a node that has no replica of its slot: it is forwarded, or answered `MOVED`. */
export const REDIRECTS = ['off', 'moved'] as const;

export { DEFAULT_HINT_POLICY, DEFAULT_SPARE_AFTER_MS, LEADER_PLACEMENTS, WITHOUT_MAJORITY };

/** How an operator wants a ring to answer. */
export interface RingOptions extends Partial<HintPolicy> {
  readonly multiOverSlots?: (typeof MULTI_OVER_SLOTS)[number];
  readonly redirect?: (typeof REDIRECTS)[number];
  readonly withoutMajority?: WithoutMajority;
  readonly leaderPlacement?: LeaderPlacement;
  /** Infinite: no spare takes replicas. */
  readonly spareAfterMs?: number;
  readonly keyScope?: (typeof KEY_SCOPES)[number];
}

export interface RingHost extends RingOptions {
  readonly ring: RingApi;
  /** By the node's name; `undefined`: nobody told where that member is. */
  placeOf(node: string): MemberAddress | undefined;
  /** The members at the start. */
  readonly listed: readonly ListedMember[];
  /** Of a server whose members may move. Throws a `JoinRefusal`. */
  readonly answerJoin?: (asker: ListedMember) => JoinAnswer;
  /** Of a member that was started with a policy. */
  readonly autoscaler?: Pick<Autoscaler, 'status'> | undefined;
  /** Present with `--key-scope node`. */
  readonly scanScope?: Pick<ScanScope, 'of'> | undefined;
  /** Leaders run every command that has keys. */
  readonly leaders: LeaderApi;
}

/** 40 hexadecimal digits, as Redis Cluster names a node: always the same for a node of a cluster. */
export function redisNodeId({ clusterId }: RingApi, node: string): string {
  return createHash('sha1').update(`${clusterId}/${node}`).digest('hex');
}
