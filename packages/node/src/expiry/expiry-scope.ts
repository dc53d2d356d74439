/** The keys that a node's expiry sweep is responsible for, and how it deletes them: alone, or as a leader. */
import type { Engine } from '@torc/storage/engine';
import { type EngineKey, FIRST_SYSTEM_BUCKET, type KeyRange } from '@torc/storage/key';
import type { Expirer } from '../store/expirer.ts';
import { saveExpiryTime } from '../time/expiry-clock.ts';

export interface ExpiryScope {
  /** Whether the scope can gain keys without any write, so that the sweep has to keep checking. */
  readonly canGrow: boolean;
  /** Called before each round. Returns the key ranges that the scope has gained since the last call. */
  refresh(): readonly KeyRange[];
  /** As `ExpirySearch.owns`. */
  owns(firstPrefix: number, lastPrefix: number): boolean;
  /** A time that has certainly passed, at most `ownMs`. 0 when no time can be confirmed. */
  confirmTime(ownMs: number): Promise<number>;
  /** As `Expirer.expire`. */
  expire(key: EngineKey, cutoffMs: number): boolean;
}

/** A standalone node owns all client keys, and has only its own clock. Its next start continues from the cutoff. */
export function standaloneScope(engine: Engine, expirer: Expirer): ExpiryScope {
  return {
    canGrow: false,
    refresh: () => [],
    owns: (firstPrefix) => firstPrefix < FIRST_SYSTEM_BUCKET * 2 ** 32,
    confirmTime: async (ownMs) => ((await saveExpiryTime(engine, ownMs)) ? ownMs : 0),
    expire: (key, cutoffMs) => expirer.expire(key, cutoffMs),
  };
}
