/** `npm run bench -- overload`: runs the simulator's overload scenario on real processes. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { type LoadCounts, servedPerSecond } from '@torc/sim/checkers/liveness';
import {
  type LoadPlan,
  type OverloadPlan,
  type OverloadReport,
  OverloadScenario,
  stabilityViolations,
} from '@torc/sim/overload/overload-scenario';
import { describeMachine } from '../machine.ts';
import { mainFileOf, ringText } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText, ratioText, renderTable } from '../text.ts';
import type { OverloadBenchOptions } from './options.ts';
import { ProcessRing } from './process-ring.ts';

const MEASURE_MS = 5000;
/** The default `--memory`, and the 400 MiB that docs/operating/install.md adds to it. */
const MEMORY_BOUND_MIB = 512 + 400;

interface RingPlan extends LoadPlan {
  readonly sharded: boolean;
}

interface RunResult extends OverloadReport {
  readonly plan: RingPlan & OverloadPlan;
  readonly peakResidentMib: number;
}

export async function benchOverload(options: OverloadBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  print(machineText(machine, `Node ${process.version}`));
  const runs: RunResult[] = [];
  for (const sharded of options.bothLayouts ? [false, true] : [options.sharded]) {
    for (const workload of options.workloads) {
      const ringPlan = { sharded, workload, connections: options.connections, measureMs: MEASURE_MS };
      const plans = plansOf(options, await measureGrownCapacity(dataRoot, ringPlan, options));
      while (plans.length > 0) runs.push(...(await runOnRing(dataRoot, ringPlan, plans, options)));
    }
  }
  const passed = runs.filter(({ violations }) => violations.length === 0).length;
  print(`\n${passed} of ${runs.length} runs passed`);
  writeResult(options.jsonFile, { bench: 'overload', machine, runs });
  if (passed === 0 || passed < runs.length) process.exitCode = 1;
}

/** On one machine, a new node shares the same cores. */
async function measureGrownCapacity(
  dataRoot: string,
  ringPlan: RingPlan,
  { add, grownCapacity, torc, warmSeconds }: OverloadBenchOptions,
): Promise<number | undefined> {
  if (add === undefined || !grownCapacity) return undefined;
  await using ring = new ProcessRing(mkdtempSync(join(dataRoot, 'ring-')), torc ?? mainFileOf());
  const target = await ring.start(ringPlan.sharded, add);
  const scenario = new OverloadScenario(target, ringPlan);
  // Warm the ring up, as the measured one is before its addition.
  await scenario.measureCapacity();
  const failure = await target.add(add);
  if (failure !== undefined) throw new Error(`adding a node failed: ${failure}`);
  const capacityPerSecond = await scenario.measureCapacity(1000 * warmSeconds);
  print(`\n${ringPlan.workload} after torc add: a capacity of ${capacityPerSecond.toFixed(0)} requests a second`);
  return capacityPerSecond;
}

function plansOf(
  { factors, seconds, restart, add, changeSeconds, clientTimeoutMs }: OverloadBenchOptions,
  grownCapacityPerSecond: number | undefined,
): OverloadPlan[] {
  const last = { factor: factors.at(-1) as number, overloadMs: 1000 * changeSeconds, clientTimeoutMs };
  return [
    ...(seconds === 0 ? [] : factors.map((factor) => ({ factor, overloadMs: 1000 * seconds, clientTimeoutMs }))),
    ...(restart === undefined ? [] : [{ ...last, restartedNode: restart - 1 }]),
    ...(add === undefined ? [] : [{ ...last, addedNodes: add, grownCapacityPerSecond }]),
  ];
}

/** Runs and removes the first of `plans`, until none is left, or the ring has not recovered. */
async function runOnRing(
  dataRoot: string,
  ringPlan: RingPlan,
  plans: OverloadPlan[],
  { add = 0, torc, warmSeconds }: OverloadBenchOptions,
): Promise<RunResult[]> {
  await using ring = new ProcessRing(mkdtempSync(join(dataRoot, 'ring-')), torc ?? mainFileOf());
  const scenario = new OverloadScenario(await ring.start(ringPlan.sharded, add), ringPlan);
  const capacityPerSecond = await scenario.measureCapacity(1000 * warmSeconds);
  print(
    `\n${ringPlan.workload} on ${ringText(ringPlan)}: a capacity of ${capacityPerSecond.toFixed(0)} requests a second`,
  );
  const runs: RunResult[] = [];
  for (let plan = plans.shift(); plan !== undefined; plan = plans.shift()) {
    const report = await scenario.overload(capacityPerSecond, plan);
    const peakResidentMib = Math.ceil(ring.peakResidentBytes / 2 ** 20);
    const change = changeText(plan);
    const violations = [...(change === '' ? stabilityViolations(report) : []), ...report.violations];
    if (peakResidentMib > MEMORY_BOUND_MIB) violations.push('a node has exceeded the memory bound');
    const verdict = violations.length === 0 ? 'passed' : 'FAILED';
    print(`factor ${plan.factor}${change}: ${verdict}; peak memory ${peakResidentMib} of ${MEMORY_BOUND_MIB} MiB`);
    print(tableOf(report) + violations.map((violation) => `  ${violation}\n`).join(''));
    runs.push({ ...report, plan: { ...ringPlan, ...plan }, peakResidentMib, violations });
    if (report.violations.length > 0) break;
  }
  return runs;
}

function changeText({ restartedNode, addedNodes }: OverloadPlan): string {
  if (restartedNode !== undefined) return ' with a restart';
  return addedNodes === undefined ? '' : ' with torc add';
}

function tableOf(report: OverloadReport): string {
  const rows = (['overloaded', 'recovering', 'recovered'] as const).map((name) => {
    const phase = report[name];
    const shares = [phase.offeredPerSecond, servedPerSecond(phase)].map((rate) => rate / report.capacityPerSecond);
    const disruptions = [phase.elections, phase.leaderless].map(String);
    return [name, ...shares.map(ratioText), ...disruptions, outcomeText(phase), outcomeText(phase.bystander)];
  });
  return renderTable(['phase', 'offered', 'served', 'elections', 'hints', 'slowest, errors', 'bystander'], rows);
}

function outcomeText({ abandoned, maxLatencyMs, errors }: LoadCounts): string {
  const failures = Object.entries(errors).map(([code, count]) => `${count} ${code}`);
  return [`${maxLatencyMs.toFixed(0)} ms`, ...(abandoned > 0 ? [`${abandoned} abandoned`] : []), ...failures].join(
    ', ',
  );
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
