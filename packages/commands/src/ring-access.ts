/** The interface through which commands access the ring, and the routing options. */
import type { RingApi } from '@torc/control/ring-api';
import type { RouterApi } from '@torc/ring/request';

export { type RejectedOutcome, rejectedOutcome } from '@torc/ring/outcome';
export type { RequestOutcome } from '@torc/ring/request';

/**
 * The options for commands and transactions whose keys span several slots (`routing/multi-slot-route.ts`). `atomic`
 * splits them only at a level that may run without a leader. `each` always splits commands such as MSET, and a MULTI of
 * reads and blind writes. `refuse` splits those commands, and rejects all others and every MULTI.
 */
export const CROSS_SLOT_TRANSACTION_MODES = ['atomic', 'each', 'refuse'] as const;
export type CrossSlotTransactionMode = (typeof CROSS_SLOT_TRANSACTION_MODES)[number];
export const DEFAULT_CROSS_SLOT_TRANSACTION_MODE: CrossSlotTransactionMode = 'atomic';

/**
 * The keys that SCAN, KEYS and DBSIZE cover. With `node` they cover only the keys that this node leads, so a cluster
 * client can combine the replies of all masters.
 */
export const KEY_SCAN_SCOPES = ['ring', 'node'] as const;

/** Whether the keys at a ring position are included in a reply. */
export type RingPositionFilter = (position: number) => boolean;

export interface RoutingOptions {
  /** Default: `DEFAULT_CROSS_SLOT_TRANSACTION_MODE`. */
  readonly multiOverSlots?: CrossSlotTransactionMode | undefined;
  readonly keyScope?: (typeof KEY_SCAN_SCOPES)[number];
}

export interface RingAccess extends RoutingOptions {
  readonly ring: RingApi;
  readonly leaders: RouterApi;
  /** Selects the ring positions that SCAN covers on this node. Present only with `--key-scope node`. */
  readonly scanScope?: { of(db: number): RingPositionFilter } | undefined;
}
