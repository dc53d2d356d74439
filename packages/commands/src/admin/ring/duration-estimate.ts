/** Estimates how long the replica moves of a planned change will take. */
import type { MemberChangePlan, MembershipChangeStatus } from '@torc/ring/membership/change-results';

export interface ChangePlanWithDuration extends MemberChangePlan {
  /** Estimated duration of the replica moves. */
  readonly estimatedMs: number;
}

/** The transfer rate assumed until the ring has measured its own. */
const ASSUMED_BYTES_PER_MS: number = (32 * 1024 * 1024) / 1000;
/**
 * The estimated time that each replica move adds to a membership change, apart from the data transfer. A move waits for
 * three consensus steps and a leader election. This value is lower than the duration of a single move, because sixteen
 * moves run in parallel.
 */
const MS_PER_REPLICA = 40;
/**
 * Only a membership change that moved at least this much data is used to measure the transfer rate. Smaller ones are
 * dominated by fixed costs.
 */
const MIN_MEASURED_BYTES: number = 256 * 1024 * 1024;

/** Adds a duration estimate, based on the transfer rate of the last large completed change. */
export function withDurationEstimate(
  plan: MemberChangePlan,
  past: readonly MembershipChangeStatus[],
): ChangePlanWithDuration {
  const done = past.filter(({ state }) => state === 'done');
  // The changes of nodes that were added together ran concurrently, so they are measured as one.
  const requests = done.map(({ beganMs }) => {
    const together = done.filter((one) => one.beganMs === beganMs);
    const bytes = together.reduce((sum, one) => sum + one.bytes, 0);
    return { bytes, tookMs: Math.max(...together.map(({ endedMs }) => endedMs ?? 0)) - beganMs };
  });
  const last = requests.findLast(({ bytes }) => bytes >= MIN_MEASURED_BYTES);
  const bytesPerMs = last !== undefined && last.tookMs > 0 ? last.bytes / last.tookMs : ASSUMED_BYTES_PER_MS;
  const moves = plan.replicas + (plan.replication?.drops ?? 0);
  return { ...plan, estimatedMs: Math.round(Math.max(plan.bytes / bytesPerMs, moves * MS_PER_REPLICA)) };
}
