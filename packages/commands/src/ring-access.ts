/** The ring as commands see it. */
import type { RingApi } from '@torc/node/admin/ring-api';
import type { LeaderApi } from '@torc/node/request';

/** Whether a MULTI over several slots runs its separable commands one by one, or is refused. */
export const MULTI_OVER_SLOTS = ['each', 'refuse'] as const;

/** The keys that SCAN, KEYS and DBSIZE cover. `node`: those that this node leads, so all masters' replies add up. */
export const KEY_SCOPES = ['ring', 'node'] as const;

/** Whether the keys at a position belong to a reply. */
export type IsWanted = (position: number) => boolean;

export interface RoutingOptions {
  readonly multiOverSlots?: (typeof MULTI_OVER_SLOTS)[number];
  readonly keyScope?: (typeof KEY_SCOPES)[number];
}

export interface RingAccess extends RoutingOptions {
  readonly ring: RingApi;
  readonly leaders: LeaderApi;
  /** Present with `--key-scope node`. */
  readonly scanScope?: { of(db: number): IsWanted } | undefined;
}
