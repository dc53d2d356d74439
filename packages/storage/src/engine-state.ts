/** The engine's own numbers: in memory, and in the log. */
import type { CommitLog } from './commit-log/commit-log.ts';

export type States = readonly (readonly [name: number, value: number])[];

/** Sets some, with one sync. Durable when it returns `true`; `false`: the disk had no room, and nothing changed. */
export function setStates(state: Map<number, number>, log: CommitLog, values: States): boolean {
  const batch = log.openBatch;
  const before = new Map(state);
  appendStates(state, log, values);
  log.commitNow();
  if (log.durableBatch >= batch) return true;
  state.clear();
  for (const [name, value] of before) state.set(name, value);
  return false;
}

/** Sets some in memory and in the open batch. */
export function appendStates(state: Map<number, number>, log: CommitLog, values: States): void {
  for (const [name, value] of values) {
    state.set(name, value);
    log.appendState(name, value);
  }
}
