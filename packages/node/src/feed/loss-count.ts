/**
 * A node's durable counts of the events that may have lost committed writes, after which it renews all change feeds.
 */
import { Refusal } from '@torc/base/errors';
import type { Engine } from '@torc/storage/engine';
import {
  STATE_LOSSES_IN_RING,
  STATE_LOSSES_WITH_RENEWED_FEEDS,
  STATE_STARTS_AFTER_LOSS,
} from '@torc/storage/state-variable-ids';

/** The note is written with the next log batch. */
export function noteLostWritesForFeeds(engine: Engine): void {
  store(engine, STATE_LOSSES_IN_RING, engine.state(STATE_LOSSES_IN_RING) + 1);
}

/** Returns the number of all losses if the feeds have not been renewed since the last one, and otherwise 0. */
export function lossesBeforeRenewal(engine: Engine): number {
  const losses = engine.state(STATE_LOSSES_IN_RING) + engine.state(STATE_STARTS_AFTER_LOSS);
  return losses === engine.state(STATE_LOSSES_WITH_RENEWED_FEEDS) ? 0 : losses;
}

/** `losses` is the result of `lossesBeforeRenewal` from before the renewal, which must be committed. */
export function noteRenewedFeeds(engine: Engine, losses: number): void {
  store(engine, STATE_LOSSES_WITH_RENEWED_FEEDS, losses);
}

function store(engine: Engine, name: number, count: number): void {
  try {
    engine.setStatesLater([[name, count]], () => {});
  } catch (error) {
    // The commit log has stopped, so this node serves nothing more.
    if (!(error instanceof Refusal)) throw error;
  }
}
