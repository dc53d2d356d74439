/** The interface through which commands access the ring, and the routing options. */
import type { RingApi } from '@torc/control/ring-api';
import type { RouterApi } from '@torc/ring/request';

/**
 * The options for a MULTI whose keys span several slots. `each` runs its commands separately if they are only reads and
 * blind writes, and `atomic` never does. `refuse` rejects it, and every other command that cannot be split.
 */
export const CROSS_SLOT_TRANSACTION_MODES = ['each', 'atomic', 'refuse'] as const;

/**
 * The keys that SCAN, KEYS and DBSIZE cover. With `node` they cover only the keys that this node leads, so a cluster
 * client can combine the replies of all masters.
 */
export const KEY_SCAN_SCOPES = ['ring', 'node'] as const;

/** Whether the keys at a ring position are included in a reply. */
export type RingPositionFilter = (position: number) => boolean;

export interface RoutingOptions {
  readonly multiOverSlots?: (typeof CROSS_SLOT_TRANSACTION_MODES)[number];
  readonly keyScope?: (typeof KEY_SCAN_SCOPES)[number];
}

export interface RingAccess extends RoutingOptions {
  readonly ring: RingApi;
  readonly leaders: RouterApi;
  /** Selects the ring positions that SCAN covers on this node. Present only with `--key-scope node`. */
  readonly scanScope?: { of(db: number): RingPositionFilter } | undefined;
}
