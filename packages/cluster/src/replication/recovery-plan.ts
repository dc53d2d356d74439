/**
 * Whether a partition has lost too many copies to elect a leader, and what an operator can do about it.
 *
 * 1. If a whole copy is left, just enough lost replicas get their vote back to make a majority. Every vote is needed
 *    then, so the best of the whole copies wins.
 * 2. If none is left, all replicas merge the records that they still have, as copies from before leaders do.
 * 3. A whole copy with a damaged block cannot rebuild others. If nothing better is left, it gives the block up first.
 */
import type { CopyState } from './marks.ts';
import { comparePositions, type Position } from './position.ts';

export const RECOVERY_STEPS = ['vote', 'merge', 'discard'] as const;
export type RecoveryStep = (typeof RECOVERY_STEPS)[number];

export interface ReplicaReport {
  readonly state: CopyState;
  readonly position: Position;
  /** It has a damaged block that is not given up yet. */
  readonly hasDamage: boolean;
}

export interface RecoveryPlan<T> {
  /** The replicas with a whole copy. */
  readonly left: readonly T[];
  readonly step: RecoveryStep;
  /** The replicas that take the step. After `discard` a new plan is due. */
  readonly at: readonly T[];
}

/** `replicas`: all counted replicas of a partition. Undefined: they need no help. */
export function planRecovery<T extends ReplicaReport>(replicas: readonly T[]): RecoveryPlan<T> | undefined {
  const majority = (replicas.length >> 1) + 1;
  const electable = replicas.filter(({ state }) => state === 'whole' || state === 'old');
  if (electable.length >= majority) return undefined;
  const left = electable.filter(({ hasDamage }) => !hasDamage);
  const mute = replicas.filter(
    ({ state, position }) =>
      state === 'empty' ||
      (state === 'damaged' && left.every((other) => comparePositions(other.position, position) < 0)),
  );
  const missing = majority - (replicas.length - mute.length);
  if (left.length > 0 && (missing <= 0 || replicas.length === 2)) return undefined;
  if (left.some(({ state }) => state === 'whole')) return { left, step: 'vote', at: mute.slice(0, missing) };
  const damaged = replicas.filter(({ hasDamage }) => hasDamage);
  if (damaged.length > 0) return { left, step: 'discard', at: damaged };
  return { left, step: 'merge', at: replicas.filter((replica) => !left.includes(replica)) };
}
