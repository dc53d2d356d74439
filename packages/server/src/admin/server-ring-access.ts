/** The server's view of the ring: the operator's settings, request routing, member addresses and join requests. */
import type { AdminRingAccess } from '@torc/commands/admin/admin-ring';
import {
  KEY_SCAN_SCOPES,
  CROSS_SLOT_TRANSACTION_MODES,
  DEFAULT_CROSS_SLOT_TRANSACTION_MODE,
  type RoutingOptions,
} from '@torc/commands/ring-access';
import { DEFAULT_HINT_POLICY, type HintPolicy } from '@torc/ring/hints/hint-policy';
import { DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS } from '@torc/control/moves/replica-mover';
import { LEADER_PLACEMENT_POLICIES, type LeaderPlacementPolicy } from '@torc/ring/request';
import type { JoinAnswer } from '../join/join-answer.ts';
import type { PeerListEntry } from '../settings/peer-list.ts';
import type { PeerTraffic } from '../transport/peer-connection.ts';

/**
 * The ways in which a node can handle a command for a slot of which it has no replica. With `off`, it forwards the
 * command. With `moved`, it replies `MOVED`.
 */
export const SLOT_REDIRECT_MODES = ['off', 'moved'] as const;

export {
  DEFAULT_HINT_POLICY,
  DEFAULT_MOVE_TO_SPARE_NODE_DELAY_MS,
  KEY_SCAN_SCOPES,
  LEADER_PLACEMENT_POLICIES,
  CROSS_SLOT_TRANSACTION_MODES,
  DEFAULT_CROSS_SLOT_TRANSACTION_MODE,
};

/** Operator settings for a ring. */
export interface RingOptions extends Partial<HintPolicy>, RoutingOptions {
  readonly redirect?: (typeof SLOT_REDIRECT_MODES)[number];
  readonly leaderPlacement?: LeaderPlacementPolicy;
  /** How long a member may be down before other nodes (spares) take over its replicas. `Infinity` disables this. */
  readonly spareAfterMs?: number;
}

export interface ServerRingAccess extends RingOptions, AdminRingAccess {
  /** The members at the time this node started. */
  readonly listed: readonly PeerListEntry[];
  /** Absent in embedded rings. */
  readonly traffic?: PeerTraffic;
  /** Answers a join request, or throws a `JoinRefusal`. Absent in rings whose members have fixed addresses. */
  readonly answerJoin?: (asker: PeerListEntry) => JoinAnswer;
}
