/**
 * Plans the steps by which an operator recovers a partition that has lost too many replicas to elect a leader.
 *
 * 1. `vote` is used if a complete replica is left. Replicas whose data is lost or damaged are allowed to vote again,
 *    but only as many as are needed for a majority. A candidate then needs the votes of all replicas that can vote, so
 *    the most up-to-date complete replica wins.
 * 2. `merge` is used if no complete replica is left. All replicas merge their remaining records, as they do after a
 *    restore from backup (replica state `old`).
 * 3. `discard` makes a replica drop a damaged storage block, because it cannot rebuild other replicas while it has one.
 *    This step comes first, and is used only if no better replica is left.
 */
import type { ReplicaDataStatus } from './persisted-state.ts';
import { comparePositions, type LogPosition } from './position.ts';

export const PARTITION_RECOVERY_STEPS = ['vote', 'merge', 'discard'] as const;
export type PartitionRecoveryStep = (typeof PARTITION_RECOVERY_STEPS)[number];

export interface ReplicaStateForPartitionRecovery {
  readonly state: ReplicaDataStatus;
  readonly position: LogPosition;
  /** The copy has a damaged block that has not been discarded yet. */
  readonly hasDamage: boolean;
}

export interface PartitionRecoveryPlan<T> {
  /** The replicas with a complete, undamaged copy. */
  readonly left: readonly T[];
  readonly step: PartitionRecoveryStep;
  /** The replicas that must perform `step`. If the step is `discard`, recovery must be planned again afterwards. */
  readonly at: readonly T[];
}

/**
 * Plans the next step from the reports of all voting replicas. Returns undefined if they can elect a leader unaided.
 */
export function planPartitionRecovery<T extends ReplicaStateForPartitionRecovery>(
  replicas: readonly T[],
): PartitionRecoveryPlan<T> | undefined {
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
