/**
 * Chooses the speed of planned replica moves on a ring that has clients. The *pace* is a number from 0 to 1.
 *
 * 1. Moves start at pace 0. The pace rises with each step that completes a copy or drops one, but never exceeds the
 *    lowest allowance of any member.
 * 2. Moves continue at pace 0, so an overloaded ring finishes too.
 * 3. Each step costs every member a new topology, however few replicas it moves. Small replicas therefore move many at
 *    a time at any pace.
 */
import { MAX_CONCURRENT_REPLICA_REBUILDS } from './next-replica-move-steps.ts';

export const PACE_INCREMENT: number = 1 / 16;

/** At pace 0, the largest of these applies: a fixed number of copies, a number per member, and a total size. */
const SLOWEST = { copies: 2, copiesPerMember: 0.5, bytes: 1024 * 1024 };

export interface RingSize {
  readonly memberCount: number;
  /** The estimated size of an average replica. */
  readonly replicaBytes: number;
}

/** Returns the number of replicas that may be copied at a time. */
export function concurrentCopiesAt(pace: number, { memberCount, replicaBytes }: RingSize): number {
  const slowest = Math.max(SLOWEST.copies, SLOWEST.copiesPerMember * memberCount, SLOWEST.bytes / replicaBytes);
  const copies = Math.max(slowest, pace * MAX_CONCURRENT_REPLICA_REBUILDS);
  return Math.floor(Math.min(copies, MAX_CONCURRENT_REPLICA_REBUILDS));
}
