/** Aligns additional clients with the bursts of the main clients, which preserves the ring's idle periods. */
import type { SimRandom } from '../random.ts';
import type { WorkloadPlan } from './plan.ts';
import type { ClusterWorld } from './cluster-world.ts';

/** Returns 0 for a continuous load. */
export function burstCountOf({ clients, pace }: WorkloadPlan): number {
  return pace.burst === 0 ? 0 : Math.ceil((clients[0]?.operations ?? 0) / pace.burst);
}

/**
 * Spreads the operations of a client over the bursts, of which the first starts now. The result waits until the next
 * operation is due, given the number of earlier ones.
 */
export function createBurstPacer(
  world: ClusterWorld,
  workload: WorkloadPlan,
  random: SimRandom,
  operations: number,
  pauseMs: number = workload.pace.pauseMs,
): (done: number) => Promise<void> {
  const bursts = burstCountOf(workload);
  const beganMs = world.scheduler.nowMs();
  return (done) => {
    const burstMs = beganMs + Math.floor((done * bursts) / operations) * workload.pace.everyMs;
    return world.sleep(Math.max(0, burstMs - world.scheduler.nowMs()) + random.fraction() * 2 * pauseMs);
  };
}
