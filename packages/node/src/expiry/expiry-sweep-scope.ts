/**
 * Defines which keys a node's background expiry covers and how it deletes them, on a standalone node or as a leader.
 */
import type { Engine } from '@torc/storage/engine';
import { type EngineKey, FIRST_RESERVED_BUCKET_NUMBER, type KeyRange } from '@torc/storage/key';
import type { ExpiredValueTombstoneWriter } from '../store/expired-value-tombstone-writer.ts';
import { persistExpiryClock } from '../time/expiry-clock.ts';

export interface ExpirySweepScope {
  /**
   * Whether this node can become responsible for expiring more keys without any local write, for example by becoming a
   * partition's leader. If so, background expiry must keep polling even when it has nothing to do.
   */
  readonly canGrow: boolean;
  /**
   * Called before each pass of background expiry. Returns the key ranges that this node has become responsible for
   * expiring since the last call.
   */
  refresh(): readonly KeyRange[];
  /** The filter on key prefixes that is passed to the engine's search for expired keys. See `ExpiredKeyQuery.owns`. */
  owns(firstPrefix: number, lastPrefix: number): boolean;
  /**
   * Resolves to a time that has certainly passed, for use as the expiry cutoff, or to 0 if no time can be confirmed.
   * The result is at most `ownMs`, the time on this node's clock.
   */
  confirmTime(ownMs: number): Promise<number>;
  /** Deletes the key's values that have expired at `cutoffMs`. See `ExpiredValueTombstoneWriter.expire`. */
  expire(key: EngineKey, cutoffMs: number): boolean;
}

/**
 * Background expiry for a standalone node, which expires all client keys by its own clock. The time by which keys are
 * expired is first saved to disk, so that the node's expiry clock cannot go back before that time after a restart.
 */
export function standaloneExpirySweepScope(engine: Engine, expirer: ExpiredValueTombstoneWriter): ExpirySweepScope {
  return {
    canGrow: false,
    refresh: () => [],
    owns: (firstPrefix) => firstPrefix < FIRST_RESERVED_BUCKET_NUMBER * 2 ** 32,
    confirmTime: async (ownMs) => ((await persistExpiryClock(engine, ownMs)) ? ownMs : 0),
    expire: (key, cutoffMs) => expirer.expire(key, cutoffMs),
  };
}
