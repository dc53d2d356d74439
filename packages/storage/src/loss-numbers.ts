/**
 * Numbers the events after which acknowledged writes may be missing, so that a node knows whether it has renewed its
 * change feeds since the last one. A new number exceeds all stored ones, even if the log has lost some of them.
 */
import { FORMAT_VERSION_OF_RELEASE_0_7, FORMAT_VERSION_WITH_FEEDS } from './commit-log/frame.ts';
import type { EngineOptions } from './options.ts';
import {
  STATE_INDEX_ROWS_IN_DOUBT,
  STATE_LAST_LOSS_AT_START,
  STATE_LAST_LOSS_IN_RING,
  STATE_LAST_LOSS_WITH_RENEWED_FEEDS,
  STATE_SYNCS_PERIODICALLY,
} from './state-variable-ids.ts';

const NUMBERED = [STATE_LAST_LOSS_AT_START, STATE_LAST_LOSS_IN_RING, STATE_LAST_LOSS_WITH_RENEWED_FEEDS];

interface Start extends Pick<EngineOptions, 'salvage' | 'syncEveryMs'> {
  readonly lastStop: 'clean' | 'crash' | 'checkpoint';
  readonly formatVersion: number;
}

export function nextLossNumber(states: ReadonlyMap<number, number>): number {
  return Math.max(...NUMBERED.map((name) => states.get(name) ?? 0)) + 1;
}

/**
 * Updates the variables of the new manifest, and those that the log has left. A start erases the evidence of a loss
 * when it writes its manifest, so the loss must be stored in that same manifest.
 */
export function recordLossAtStart(manifest: Map<number, number>, replayed: Map<number, number>, start: Start): void {
  const { formatVersion, lastStop, salvage, syncEveryMs } = start;
  const hadUnsyncedWrites = lastStop === 'crash' && manifest.has(STATE_SYNCS_PERIODICALLY);
  const isLoss = salvage || lastStop === 'checkpoint' || hadUnsyncedWrites;
  const number = nextLossNumber(replayed);
  for (const states of [manifest, replayed]) {
    if (isLoss && formatVersion >= FORMAT_VERSION_WITH_FEEDS) states.set(STATE_LAST_LOSS_AT_START, number);
    if (salvage && formatVersion >= FORMAT_VERSION_OF_RELEASE_0_7) states.set(STATE_INDEX_ROWS_IN_DOUBT, 1);
    if (syncEveryMs > 0) states.set(STATE_SYNCS_PERIODICALLY, 1);
    else states.delete(STATE_SYNCS_PERIODICALLY);
  }
}
