/**
 * Measures a ring's capacity, offers a multiple of it, and then half of it. The simulator and the benchmark with real
 * processes run this same scenario.
 */
import {
  type LoadCounts,
  livenessViolations,
  RECOVERY_MS,
  type RecoveryObservation,
  requestErrors,
  servedPerSecond,
} from '../checkers/liveness.ts';
import { JobQueue } from '../load/job-queue.ts';
import type { LoadTarget } from '../load/load-connection.ts';
import { OpenLoopLoad } from '../load/open-loop-load.ts';
import { TimedOrders } from '../load/timed-orders.ts';
import { lateStartViolations, storedDataViolations, type Workload } from '../load/workload.ts';
import { BystanderIncrements, HotKeyTransfers, PlainWrites } from '../load/write-workloads.ts';

export const OVERLOAD_WORKLOADS = ['writes', 'hot-key', 'job-queue', 'orders', 'slow-scripts'] as const;

const WORKLOADS: Readonly<Record<(typeof OVERLOAD_WORKLOADS)[number], () => Workload>> = {
  writes: () => new PlainWrites({ groups: 1000, pipelineLength: 100 }),
  'hot-key': () => new HotKeyTransfers(10_000),
  'job-queue': () => new JobQueue(),
  orders: () => new TimedOrders(),
  'slow-scripts': () => new TimedOrders(100_000),
};

/** A contended key is fastest with few pending requests, and plain writes with many. */
const CAPACITY_CONCURRENCIES = [4, 16, 64, 256];
const WARM_UP_CONCURRENCY = 12;
const MIN_OVERLOADED_SHARE = 0.7;
const LIGHT_SHARE = 0.5;
const BYSTANDER_PER_SECOND = 5;
/** The time for connections to open, and for the ring to notice that they have closed. */
const SETTLE_MS = 1000;
/** The time in which a recovered ring must answer its last requests. */
const DRAIN_MS = 2000;

/** Events that a healthy ring does not have. */
export interface Disruptions {
  readonly elections: number;
  /** Commands that were served without a leader. The workloads only write, so these became hints. */
  readonly leaderless: number;
}

export interface OverloadTarget extends LoadTarget {
  /** Kills a node, and starts it again after a second. */
  restart(node: number): Promise<void>;
  /** Adds nodes, and waits until they have their replicas. Resolves to the reason if that fails. */
  add(count: number): Promise<string | undefined>;
  /** Returns the totals of all nodes, including those from before a restart. */
  disruptions(): Promise<Disruptions>;
  leftovers(): Promise<RecoveryObservation['leftovers']>;
}

export interface LoadPlan {
  readonly workload: keyof typeof WORKLOADS;
  readonly connections: number;
  /** The duration of the last phase. Each measurement of the capacity takes half as long. */
  readonly measureMs: number;
}

export interface OverloadPlan {
  /** The offered load, as a multiple of the capacity. */
  readonly factor: number;
  readonly overloadMs: number;
  /** The time after which a client disconnects and tries again. Default: it keeps waiting. */
  readonly clientTimeoutMs?: number | undefined;
  /** The node that is restarted in the middle of the overload, if any. */
  readonly restartedNode?: number | undefined;
  /** The number of nodes that are added in the middle of the overload. */
  readonly addedNodes?: number | undefined;
  /** The capacity with those nodes, from which the light load is then derived. Default: the earlier capacity. */
  readonly grownCapacityPerSecond?: number | undefined;
}

export interface OverloadPhase extends LoadCounts, Disruptions {
  readonly offeredPerSecond: number;
  /** The INCRs of another client, on a key of its own. */
  readonly bystander: LoadCounts;
}

export interface OverloadReport extends RecoveryObservation {
  readonly capacityPerSecond: number;
  readonly overloaded: OverloadPhase;
  readonly recovering: OverloadPhase;
  readonly recovered: OverloadPhase;
  /** Commands that have started after their clients had left. They are among the `violations` too. */
  readonly lateStarts: readonly string[];
  /** Failures of the recovery, and wrong data. `stabilityViolations` judges the overload itself. */
  readonly violations: readonly string[];
}

/** One workload on one ring, which can be overloaded several times. */
export class OverloadScenario {
  readonly #target: OverloadTarget;
  readonly #plan: LoadPlan;
  readonly #workload: Workload;
  readonly #increments = new BystanderIncrements();

  constructor(target: OverloadTarget, plan: LoadPlan) {
    this.#target = target;
    this.#plan = plan;
    this.#workload = WORKLOADS[plan.workload]();
  }

  /** Returns the best rate of several closed loops, in requests a second. */
  async measureCapacity(warmUpMs: number = this.#plan.measureMs): Promise<number> {
    const { connections, measureMs } = this.#plan;
    const load = new OpenLoopLoad(this.#target, this.#workload, connections);
    await this.#target.sleep(SETTLE_MS);
    let best = servedPerSecond(await load.saturate(WARM_UP_CONCURRENCY, warmUpMs));
    for (const concurrency of CAPACITY_CONCURRENCIES) {
      // More than a second's worth of pending requests would be an overload already.
      if (concurrency <= best) best = Math.max(best, servedPerSecond(await load.saturate(concurrency, measureMs / 2)));
    }
    load.close();
    return best;
  }

  async overload(capacityPerSecond: number, plan: OverloadPlan): Promise<OverloadReport> {
    const target = this.#target;
    const load = new OpenLoopLoad(target, this.#workload, this.#plan.connections);
    load.setTimeout(plan.clientTimeoutMs);
    const bystander = new OpenLoopLoad(target, this.#increments, target.nodeCount);
    await target.sleep(SETTLE_MS);
    let totals = Promise.resolve(await target.disruptions());
    const offer = async (offeredPerSecond: number, durationMs: number): Promise<() => Promise<OverloadPhase>> => {
      const increments = bystander.offer(BYSTANDER_PER_SECOND, durationMs);
      const [counts, other] = await Promise.all([load.offer(offeredPerSecond, durationMs), increments]);
      // The totals are awaited only at the end. An overloaded node answers late, and the load must not pause for that.
      const [before, after] = [totals, (totals = target.disruptions())];
      return async () => ({ ...counts, offeredPerSecond, bystander: other, ...difference(await after, await before) });
    };
    const changed = this.#changeRing(plan);
    const overloaded = await offer(plan.factor * capacityPerSecond, plan.overloadMs);
    const lightPerSecond = LIGHT_SHARE * (plan.grownCapacityPerSecond ?? capacityPerSecond);
    const recovering = await offer(lightPerSecond, RECOVERY_MS);
    const recovered = await offer(lightPerSecond, this.#plan.measureMs);
    const lateErrors = (await Promise.all([load.drain(DRAIN_MS), bystander.drain(DRAIN_MS)])).flatMap(requestErrors);
    const unanswered = load.pendingCount + bystander.pendingCount;
    load.close();
    bystander.close();
    const failures = await changed;
    await target.sleep(SETTLE_MS);
    const leftovers = { 'unanswered requests': unanswered, ...(await target.leftovers()) };
    const phases = { overloaded: await overloaded(), recovering: await recovering(), recovered: await recovered() };
    const lateStarts = await lateStartViolations(target, this.#workload);
    const violations = [
      ...failures,
      ...lateStarts,
      ...livenessViolations({ ...phases, leftovers }),
      ...lateErrors.map((text) => `after the load, ${text}`),
      ...requestErrors(phases.recovered.bystander).map((text) => `after the recovery, the bystander's ${text}`),
      ...(unanswered > 0 ? [] : await storedDataViolations(target, [this.#workload, this.#increments])),
    ];
    return { capacityPerSecond, ...phases, leftovers, lateStarts, violations };
  }

  /** Resolves to the failures. */
  async #changeRing({ overloadMs, restartedNode, addedNodes }: OverloadPlan): Promise<string[]> {
    await this.#target.sleep(overloadMs / 2);
    if (restartedNode !== undefined) await this.#target.restart(restartedNode);
    const failure = addedNodes === undefined ? undefined : await this.#target.add(addedNodes);
    return failure === undefined ? [] : [`adding a node failed: ${failure}`];
  }
}

/** Judges an overload without a restart or a new node, which may only slow the clients down. */
export function stabilityViolations(report: OverloadReport): string[] {
  const share = servedPerSecond(report.overloaded) / report.capacityPerSecond;
  const disruptions = (['overloaded', 'recovering', 'recovered'] as const).flatMap((name) => {
    const { elections, leaderless, bystander } = report[name];
    return [
      ...(elections + leaderless === 0 ? [] : [`the ring had ${elections} elections and ${leaderless} hints`]),
      ...requestErrors(report[name]),
      ...(bystander.succeeded > 0 ? [] : ['the bystander got no reply']),
      ...requestErrors(bystander).map((text) => `the bystander's ${text}`),
    ].map((text) => `while ${name}, ${text}`);
  });
  if (share > MIN_OVERLOADED_SHARE) return disruptions;
  return [`while overloaded, the ring served ${share.toFixed(2)} of its capacity`, ...disruptions];
}

function difference(after: Disruptions, before: Disruptions): Disruptions {
  return { elections: after.elections - before.elections, leaderless: after.leaderless - before.leaderless };
}
