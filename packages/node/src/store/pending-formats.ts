/** The formats that a node may not write yet, because its ring has not agreed on them. A standalone node has none. */
import { Refusal } from '@torc/base/errors';
import type { FormatName } from '@torc/cluster/format-upgrades';

/** A format without an entry may be written. Look it up again after each wait. */
export type PendingFormats = { [Name in FormatName]?: PendingFormat | undefined };

export interface PendingFormat {
  /** Explains to a client why the upgrade has not happened. */
  readonly obstacle: string;
  /** Proposes the upgrade if it is possible now. Concurrent callers share one proposal. */
  attempt(): Promise<void>;
  /**
   * Like `attempt`, for a command that can use an older format instead. Returns `undefined` if the upgrade is not
   * possible now, or has failed recently.
   */
  attemptIfPossible(): Promise<void> | undefined;
  /**
   * Like `attemptIfPossible`, but with a timeout from the start of the attempt, after which it returns `undefined`. The
   * timeout grows with the bytes that the waiting commands would otherwise rewrite.
   */
  attemptWithShortWait(rewriteBytes: number): Promise<void> | undefined;
  /** Returns a short pause if the voters are about to make the upgrade unasked, because members are still starting. */
  pauseIfImminent(): Promise<void> | undefined;
}

/** Throws a `Refusal` if the node may not create collections yet. */
export function requireCollections({ collections }: PendingFormats): void {
  if (collections !== undefined)
    throw new Refusal('unsupported', `this ring stores only strings so far, because ${collections.obstacle}`);
}
