/**
 * Runs the RESP benchmark: starts all servers, warms them up, then measures the workloads in rounds. In a round the
 * servers run the same workload back to back, and every other round reverses their order, so that neither a temporary
 * slowdown of the machine nor a position in the order favours one server. Waiting servers use no CPU.
 */
import { progressText } from '../../progress.ts';
import { roundOrder, startContender, type ContenderName } from './contenders.ts';
import { preloadKeys, runLoad, type Measurement } from './load.ts';
import type { RedisPrograms } from '../redis-programs.ts';
import type { ServerProcess } from '../server-process.ts';

export const commandNames = ['SET', 'GET'] as const;

export type CommandName = (typeof commandNames)[number];

export interface Workload {
  readonly command: CommandName;
  readonly pipeline: number;
  readonly valueBytes: number;
}

/** The measurements of one workload: for each server, one per round, in round order. */
export interface WorkloadResult extends Workload {
  readonly servers: Readonly<Partial<Record<ContenderName, readonly Measurement[]>>>;
}

export interface BenchPlan {
  readonly rounds: number;
  readonly seconds: number;
  readonly pipelines: readonly number[];
  readonly commands: readonly CommandName[];
  readonly servers: readonly ContenderName[];
  readonly connections: number;
  readonly keys: number;
  readonly dataRoot: string;
  readonly torcMain: string | undefined;
  readonly programs: RedisPrograms;
  readonly say: (line: string) => void;
}

interface Running {
  readonly name: ContenderName;
  readonly server: ServerProcess;
  /** The last throughput of each workload, used to choose the request count of its next measurement. */
  readonly lastRate: Map<Workload, number>;
}

const warmUpRequests = { 1: 20_000, more: 100_000 };

export async function measureWorkloads(plan: BenchPlan, valueBytes: number): Promise<readonly WorkloadResult[]> {
  const rows = plan.commands.flatMap((command) =>
    plan.pipelines.map((pipeline): Workload => ({ command, pipeline, valueBytes })),
  );
  const running: Running[] = [];
  try {
    for (const name of plan.servers) {
      const server = await startContender({ ...plan, name, valueBytes });
      running.push({ name, server, lastRate: new Map() });
    }
    for (const one of running) await warmUp(plan, one, rows);
    return await measure(plan, running, rows);
  } finally {
    await Promise.all(running.map(({ server }) => server.stop()));
  }
}

/**
 * Writes every key and runs every workload twice, to warm up the JIT compiler and to get a first estimate of the
 * throughput.
 */
async function warmUp(plan: BenchPlan, one: Running, rows: readonly Workload[]): Promise<void> {
  plan.say(`warm-up: ${one.name}`);
  await preloadKeys(one.server.port, plan.keys, rows[0]?.valueBytes ?? 0);
  for (const row of rows) {
    const requests = row.pipeline === 1 ? warmUpRequests[1] : warmUpRequests.more;
    await sendRequests(plan, one, row, requests);
    await measureOne({ ...plan, seconds: Math.min(plan.seconds, 1) }, one, row);
  }
}

async function measure(
  plan: BenchPlan,
  running: readonly Running[],
  rows: readonly Workload[],
): Promise<readonly WorkloadResult[]> {
  const results = rows.map((row) => ({ row, servers: {} as Partial<Record<ContenderName, Measurement[]>> }));
  const beganMs = performance.now();
  let done = 0;
  for (let round = 0; round < plan.rounds; round++) {
    for (const { row, servers } of results) {
      const said: string[] = [];
      for (const one of ordered(running, row.command, round)) {
        const measured = await measureOne(plan, one, row);
        (servers[one.name] ??= []).push(measured);
        said.push(`${one.name} ${Math.round(measured.opsPerSec)}`);
      }
      done += 1;
      const share = done / (plan.rounds * results.length);
      const progress = progressText(share, performance.now() - beganMs, new Date());
      plan.say(
        `round ${round + 1} of ${plan.rounds}: ${row.command} P${row.pipeline}: ${said.join(', ')} (${progress})`,
      );
    }
  }
  return results.map(({ row, servers }) => ({ ...row, servers }));
}

function ordered(running: readonly Running[], command: Workload['command'], round: number): readonly Running[] {
  const order = roundOrder[command].flatMap((name) => running.filter((one) => one.name === name));
  return round % 2 === 0 ? order : order.toReversed();
}

function measureOne(plan: BenchPlan, one: Running, row: Workload): Promise<Measurement> {
  const pipelines = plan.connections * row.pipeline;
  const wanted = (one.lastRate.get(row) ?? 0) * plan.seconds;
  return sendRequests(plan, one, row, Math.max(4, Math.ceil(wanted / pipelines)) * pipelines);
}

async function sendRequests(plan: BenchPlan, one: Running, row: Workload, requests: number): Promise<Measurement> {
  const measured = await runLoad(plan.programs.benchmark, one.server, {
    ...row,
    connections: plan.connections,
    keys: plan.keys,
    requests,
  });
  one.lastRate.set(row, measured.opsPerSec);
  return measured;
}
