/** A node's durable notes that committed writes may have been lost, after which it renews all change feeds. */
import { Refusal } from '@torc/base/errors';
import type { Engine } from '@torc/storage/engine';
import { nextLossNumber } from '@torc/storage/loss-numbers';
import {
  STATE_LAST_LOSS_AT_START,
  STATE_LAST_LOSS_IN_RING,
  STATE_LAST_LOSS_WITH_RENEWED_FEEDS,
} from '@torc/storage/state-variable-ids';

/** The note is written with the next log batch. */
export function noteLostWritesForFeeds(engine: Engine): void {
  store(engine, STATE_LAST_LOSS_IN_RING, nextLossNumber(engine.parts.state));
}

/** Syncs the note. Returns false if the disk is full. */
export function noteLostWritesForFeedsNow(engine: Engine): boolean {
  return engine.setState(STATE_LAST_LOSS_IN_RING, nextLossNumber(engine.parts.state));
}

/** Returns the number of the last loss if the feeds have not been renewed since, and otherwise 0. */
export function unrenewedLoss(engine: Engine): number {
  const loss = Math.max(engine.state(STATE_LAST_LOSS_IN_RING), engine.state(STATE_LAST_LOSS_AT_START));
  return loss > engine.state(STATE_LAST_LOSS_WITH_RENEWED_FEEDS) ? loss : 0;
}

/** `loss` is the result of `unrenewedLoss` from before the renewal, which must be committed. */
export function noteRenewedFeeds(engine: Engine, loss: number): void {
  store(engine, STATE_LAST_LOSS_WITH_RENEWED_FEEDS, loss);
}

function store(engine: Engine, name: number, loss: number): void {
  try {
    engine.setStatesLater([[name, loss]], () => {});
  } catch (error) {
    // The commit log has stopped, so this node serves nothing more.
    if (!(error instanceof Refusal)) throw error;
  }
}
