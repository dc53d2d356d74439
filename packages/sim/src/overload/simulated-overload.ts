/** Runs the overload scenario on a simulated ring of three, whose members have a limited CPU. */
import type { PlantedBug } from '@torc/base/ports/probe';
import { unfinishedMemberChanges } from '@torc/cluster/moves/unfinished-member-changes';
import type { RingMember } from '@torc/control/member';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { DEFAULT_RING_API_OPTIONS } from '@torc/control/ring-api';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import type { CpuCosts } from '../cluster/cpu-costs.ts';
import { callMembershipApi } from '../cluster/operator.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { createSmallRingFixture } from '../workloads/small-ring.ts';
import {
  type LoadPlan,
  type OverloadPlan,
  type OverloadReport,
  OverloadScenario,
  type OverloadTarget,
} from './overload-scenario.ts';
import { leftoversOf, loadTargetOf } from '../cluster/load-target.ts';

/** These costs are not calibrated. They are high, so that a short simulation can overload the ring. */
const SLOW_CPU: CpuCosts = { routeMs: 0.1, runMs: 0.2, hintMs: 0.3, messageMs: 0.1, byteMs: 0.001 };
const ADD_WITHIN_MS = 120_000;
const POLL_MS = 100;

export interface SimulatedOverloadPlan extends LoadPlan, OverloadPlan {
  readonly isSharded: boolean;
  /** The time for which the first node is cut off in the middle of the overload. Its writes become hints. */
  readonly cutMs?: number;
}

const TIMING = { factor: 2, overloadMs: 10_000, measureMs: 2000 };
export const WRITE_OVERLOAD: SimulatedOverloadPlan = {
  ...TIMING,
  workload: 'writes',
  isSharded: false,
  connections: 200,
};
export const HOT_KEY_OVERLOAD: SimulatedOverloadPlan = {
  ...TIMING,
  workload: 'hot-key',
  isSharded: true,
  connections: 400,
};
/** The clients give up long before a backlog of all their requests could be served. */
export const IMPATIENT_OVERLOAD: SimulatedOverloadPlan = {
  ...HOT_KEY_OVERLOAD,
  workload: 'orders',
  factor: 3,
  clientTimeoutMs: 1000,
};
/** Each producer leaves a job behind, and the ring must be able to work them off in the time for its recovery. */
export const JOB_QUEUE_OVERLOAD: SimulatedOverloadPlan = {
  ...HOT_KEY_OVERLOAD,
  workload: 'job-queue',
  connections: 120,
};

export async function runSimulatedOverload(
  seed: number,
  planted: readonly PlantedBug[],
  plan: SimulatedOverloadPlan,
): Promise<OverloadReport> {
  const engine = { ...DEFAULT_NODE_OPTIONS.engine, segmentBytes: 256 * 1024, reserveBytes: 4096, aheadBytes: 0 };
  const server = { timeoutMs: DEFAULT_RING_API_OPTIONS.deadlineMs };
  const { world, violations } = createSmallRingFixture(seed, 'overload', {
    planted,
    cruelty: 0,
    racks: ['r', 'r', 'r'],
    partitionBits: 4,
    unsharded: plan.isSharded ? [] : [0],
    // This is the harder case, because a slow leader could turn the backlog into hints.
    levels: SLOPPY_LEVELS,
    overrides: { cpu: SLOW_CPU, diskFaults: {}, node: { engine }, server },
  });
  await world.start();
  const scenario = new OverloadScenario(targetOf(world), plan);
  const capacityPerSecond = await world.settle(scenario.measureCapacity());
  if (plan.cutMs !== undefined) {
    world.clock.setTimer(plan.overloadMs / 2, () => world.network.isolate([(world.members[0] as SimMember).id]));
    world.clock.setTimer(plan.overloadMs / 2 + plan.cutMs, () => world.network.heal());
  }
  const report = await world.settle(scenario.overload(capacityPerSecond, plan));
  return { ...report, violations: [...violations, ...report.violations] };
}

function targetOf(world: ClusterWorld): OverloadTarget {
  const killed: RingMember[] = [];
  const total = (countOf: (member: RingMember) => number): number =>
    [...world.members.flatMap(({ member }) => member ?? []), ...killed].reduce((sum, one) => sum + countOf(one), 0);
  return {
    ...loadTargetOf(world),
    add: (count) => addNodes(world, count),
    async restart(node): Promise<void> {
      const sim = world.members[node] as SimMember;
      killed.push(sim.running);
      sim.crash('process');
      await world.sleep(1000);
      await sim.start();
    },
    disruptions: () =>
      Promise.resolve({
        elections: total(({ leaders }) => [...leaders.counts.elections.values()].reduce((a, b) => a + b, 0)),
        leaderless: total(({ router }) => router.sloppyCommands),
      }),
    leftovers: () => Promise.resolve(leftoversOf(world)),
  };
}

async function addNodes(world: ClusterWorld, count: number): Promise<string | undefined> {
  for (let added = 0; added < count; added += 1) {
    const id = `a${world.members.length + 1}`;
    const node = { id, address: id, host: id, rack: 'r', dc: 'a', weight: 100 };
    const answer = await callMembershipApi(world.members[0] as SimMember, (api) => api.apply({ kind: 'add', node }));
    if (answer === undefined || 'refused' in answer) return answer?.message ?? 'no reply';
    for (let waitedMs = 0; unfinishedMemberChanges(world.topology).length > 0; waitedMs += POLL_MS) {
      if (waitedMs >= ADD_WITHIN_MS) return `${id} lacks replicas after ${waitedMs} ms`;
      await world.sleep(POLL_MS);
    }
  }
  return undefined;
}
