/**
 * Measures a ring's capacity, offers a multiple of it, and then half of it. The simulator and the benchmark with real
 * processes run this same scenario.
 */
import { type LoadCounts, RECOVERY_MS, type RecoveryObservation, servedPerSecond } from '../checkers/liveness.ts';
import { JobQueue } from './job-queue.ts';
import type { LoadTarget } from './load-connection.ts';
import { OpenLoopLoad } from './open-loop-load.ts';
import type { Workload } from './workload.ts';
import { HotKeyTransfers, PlainWrites } from './write-workloads.ts';

export const OVERLOAD_WORKLOADS = ['writes', 'hot-key', 'job-queue'] as const;

const WORKLOADS: Readonly<Record<(typeof OVERLOAD_WORKLOADS)[number], () => Workload>> = {
  writes: () => new PlainWrites(100),
  'hot-key': () => new HotKeyTransfers(),
  'job-queue': () => new JobQueue(),
};

/** Enough pending requests to keep a ring busy, and too few for any of them to time out. */
const CAPACITY_CONCURRENCY = 12;
const LIGHT_SHARE = 0.5;
const IDLE_MS = 2000;

/** Events that a healthy ring does not have. */
export interface Disruptions {
  readonly elections: number;
  /** Commands that were served without a leader. Writes among them became hints. */
  readonly leaderless: number;
}

export interface OverloadTarget extends LoadTarget {
  /** Kills a node, and starts it again after a second. */
  restart(node: number): Promise<void>;
  /** Returns the totals of all nodes, including those from before a restart. */
  disruptions(): Promise<Disruptions>;
  leftovers(): Promise<RecoveryObservation['leftovers']>;
}

export interface OverloadPlan {
  readonly workload: keyof typeof WORKLOADS;
  readonly connections: number;
  /** The offered load, as a multiple of the capacity. */
  readonly factor: number;
  readonly overloadMs: number;
  /** The duration of the warm-up, of the measurement of the capacity, and of the last phase. */
  readonly measureMs: number;
  /** The node that is restarted in the middle of the overload, if any. */
  readonly restartedNode?: number | undefined;
}

export interface OverloadPhase extends LoadCounts, Disruptions {
  readonly offeredPerSecond: number;
}

export interface OverloadReport extends RecoveryObservation {
  readonly capacityPerSecond: number;
  readonly overloaded: OverloadPhase;
  readonly recovering: OverloadPhase;
  readonly recovered: OverloadPhase;
}

export async function runOverloadScenario(target: OverloadTarget, plan: OverloadPlan): Promise<OverloadReport> {
  const { measureMs, overloadMs, restartedNode } = plan;
  const load = new OpenLoopLoad(target, WORKLOADS[plan.workload](), plan.connections);
  await target.sleep(IDLE_MS);
  await load.saturate(CAPACITY_CONCURRENCY, measureMs);
  const capacityPerSecond = servedPerSecond(await load.saturate(CAPACITY_CONCURRENCY, measureMs));
  const offer = async (share: number, durationMs: number): Promise<() => Promise<OverloadPhase>> => {
    const offeredPerSecond = share * capacityPerSecond;
    // The totals are awaited only at the end. An overloaded node answers late, and the load must not pause for that.
    const before = target.disruptions();
    const counts = await load.offer(offeredPerSecond, durationMs);
    const after = target.disruptions();
    return async () => ({ ...counts, offeredPerSecond, ...differenceOf(await after, await before) });
  };
  const restarted =
    restartedNode === undefined ? undefined : target.sleep(overloadMs / 2).then(() => target.restart(restartedNode));
  const overloaded = await offer(plan.factor, overloadMs);
  const recovering = await offer(LIGHT_SHARE, RECOVERY_MS);
  const recovered = await offer(LIGHT_SHARE, measureMs);
  await Promise.all([restarted, target.sleep(IDLE_MS)]);
  const unanswered = load.pendingCount;
  load.close();
  await target.sleep(IDLE_MS);
  const leftovers = { 'unanswered requests': unanswered, ...(await target.leftovers()) };
  const phases = { overloaded: await overloaded(), recovering: await recovering(), recovered: await recovered() };
  return { capacityPerSecond, ...phases, leftovers };
}

function differenceOf(after: Disruptions, before: Disruptions): Disruptions {
  return { elections: after.elections - before.elections, leaderless: after.leaderless - before.leaderless };
}
