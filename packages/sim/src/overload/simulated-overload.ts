/** Runs the overload scenario on a simulated ring of three, whose members have a limited CPU. */
import type { PlantedBug } from '@torc/base/ports/probe';
import type { RingMember } from '@torc/node/member';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { DEFAULT_RING_API_OPTIONS } from '@torc/node/ring-api';
import type { ClientSocket, ClientSocketEvents } from '@torc/wire/resp/client-connection';
import { livenessViolations } from '../checkers/liveness.ts';
import type { ClusterWorld } from '../cluster/cluster-world.ts';
import type { CpuCosts } from '../cluster/cpu-costs.ts';
import { SimSocket } from '../cluster/member-resp-server.ts';
import type { SimMember } from '../cluster/sim-member.ts';
import { createSmallRingFixture } from '../workloads/small-ring.ts';
import {
  type OverloadPlan,
  type OverloadReport,
  type OverloadTarget,
  runOverloadScenario,
} from './overload-scenario.ts';

/** These costs are not calibrated. They are high, so that a short simulation can overload the ring. */
const SLOW_CPU: CpuCosts = { routeMs: 0.1, runMs: 0.2, hintMs: 0.3, messageMs: 0.1, byteMs: 0.001 };

export interface SimulatedOverloadPlan extends OverloadPlan {
  readonly isSharded: boolean;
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
): Promise<OverloadReport & { readonly violations: readonly string[] }> {
  const engine = { ...DEFAULT_NODE_OPTIONS.engine, segmentBytes: 256 * 1024, reserveBytes: 4096, aheadBytes: 0 };
  const server = { timeoutMs: DEFAULT_RING_API_OPTIONS.deadlineMs };
  const { world, violations } = createSmallRingFixture(seed, 'overload', {
    planted,
    cruelty: 0,
    racks: ['r', 'r', 'r'],
    partitionBits: 4,
    unsharded: plan.isSharded ? [] : [0],
    allowsTransactions: true,
    overrides: { cpu: SLOW_CPU, diskFaults: {}, node: { engine }, server },
  });
  await world.start();
  const report = await world.settle(runOverloadScenario(targetOf(world), plan));
  return { ...report, violations: [...violations, ...livenessViolations(report)] };
}

function targetOf(world: ClusterWorld): OverloadTarget {
  const killed: RingMember[] = [];
  const total = (countOf: (member: RingMember) => number, others: readonly RingMember[] = []): number =>
    [...world.members.flatMap(({ member }) => member ?? []), ...others].reduce((sum, one) => sum + countOf(one), 0);
  return {
    nodeCount: world.members.length,
    nowMs: () => world.scheduler.nowMs(),
    sleep: (ms) => world.sleep(ms),
    dial: (node, events) => dial(world, world.members[node] as SimMember, events),
    async restart(node): Promise<void> {
      const sim = world.members[node] as SimMember;
      killed.push(sim.running);
      sim.crash('process');
      await world.sleep(1000);
      await sim.start();
    },
    disruptions: () =>
      Promise.resolve({
        elections: total(({ leaders }) => [...leaders.counts.elections.values()].reduce((a, b) => a + b, 0), killed),
        leaderless: total(({ router }) => router.sloppyCommands, killed),
      }),
    leftovers: () =>
      Promise.resolve({
        hints: total(({ leaders }) => leaders.hintCount),
        locks: total(({ transactions }) => transactions.state.node.recordStore.slotLocks.table.all.size),
        'commands across slots': total(({ transactions }) => transactions.state.commandCount),
        'routed commands': total(({ router }) => router.open),
      }),
  };
}

function dial(world: ClusterWorld, { clock, server }: SimMember, events: ClientSocketEvents): ClientSocket {
  const onDestroy = (): void => void world.clock.setTimer(0, () => events.closed('the connection was closed'));
  const socket = new SimSocket(clock, (bytes) => events.data(bytes), onDestroy);
  if (server === undefined) socket.destroy();
  else {
    server.accept(socket);
    world.clock.setTimer(0, () => events.opened());
  }
  return { write: (bytes) => socket.receive(bytes), destroy: () => socket.destroy() };
}
