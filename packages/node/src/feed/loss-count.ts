/** A member's durable note that committed writes may have been lost, after which it renews all change feeds. */
import { Refusal } from '@torc/base/errors';
import type { Engine } from '@torc/storage/engine';
import { STATE_LOSSES_SINCE_FEED_RENEWAL } from '@torc/storage/state-variable-ids';

/** The note is written with the next log batch. */
export function noteLostWritesForFeeds(engine: Engine): void {
  storeLossCount(engine, engine.state(STATE_LOSSES_SINCE_FEED_RENEWAL) + 1);
}

export function storeLossCount(engine: Engine, count: number): void {
  try {
    engine.setStatesLater([[STATE_LOSSES_SINCE_FEED_RENEWAL, count]], () => {});
  } catch (error) {
    // The commit log has stopped, so this node serves nothing more.
    if (!(error instanceof Refusal)) throw error;
  }
}
