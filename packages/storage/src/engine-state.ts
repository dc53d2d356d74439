/**
 * State variables are numbers that a node persists in its storage engine, such as the upper bound of its logical clock.
 * Each has a one-byte id. They are kept in memory, and changes are written to the commit log.
 */
import type { CommitLog } from './commit-log/commit-log.ts';

export type StateVariableUpdates = readonly (readonly [name: number, value: number])[];

/**
 * Sets variables durably with one sync, and returns `true`. If the disk is full, changes nothing and returns `false`.
 */
export function setStateVariables(state: Map<number, number>, log: CommitLog, values: StateVariableUpdates): boolean {
  const batch = log.openBatch;
  const before = new Map(state);
  appendStateVariables(state, log, values);
  log.commitNow();
  if (log.durableBatch >= batch) return true;
  state.clear();
  for (const [name, value] of before) state.set(name, value);
  return false;
}

/** Sets engine state variables in memory, and adds the changes to the commit log's current batch without syncing it. */
export function appendStateVariables(state: Map<number, number>, log: CommitLog, values: StateVariableUpdates): void {
  for (const [name, value] of values) {
    state.set(name, value);
    log.appendState(name, value);
  }
}
