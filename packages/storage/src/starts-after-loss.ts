/**
 * Counts the starts at which acknowledged writes may have been missing, for change feeds. A start erases the evidence
 * when it writes its manifest, so the count is stored in that same manifest.
 */
import { FORMAT_VERSION_WITH_FEEDS } from './commit-log/frame.ts';
import type { EngineOptions } from './options.ts';
import { STATE_STARTS_AFTER_LOSS, STATE_SYNCS_PERIODICALLY } from './state-variable-ids.ts';

export interface Start extends Pick<EngineOptions, 'salvage' | 'syncEveryMs'> {
  readonly lastStop: 'clean' | 'crash' | 'checkpoint';
  readonly formatVersion: number;
}

/** Sets this start's variables in `states`. `stored` are those of the previous manifest. */
export function recordStartIn(states: Map<number, number>, stored: ReadonlyMap<number, number>, start: Start): void {
  const { formatVersion, lastStop, salvage, syncEveryMs } = start;
  const hadUnsyncedWrites = lastStop === 'crash' && stored.has(STATE_SYNCS_PERIODICALLY);
  const counts =
    formatVersion >= FORMAT_VERSION_WITH_FEEDS && (salvage || lastStop === 'checkpoint' || hadUnsyncedWrites);
  const count = (stored.get(STATE_STARTS_AFTER_LOSS) ?? 0) + (counts ? 1 : 0);
  if (count > 0) states.set(STATE_STARTS_AFTER_LOSS, count);
  if (syncEveryMs > 0) states.set(STATE_SYNCS_PERIODICALLY, 1);
  else states.delete(STATE_SYNCS_PERIODICALLY);
}
