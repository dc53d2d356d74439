/**
 * Runs the engine benchmark. For each group of workloads, the stores are opened, filled, warmed up and then measured in
 * rounds. In a round the stores run the same workload back to back, and every other round reverses their order. A store
 * finishes its background work before the next is measured, so waiting stores use no CPU.
 */
import { progressText } from '../../cli/progress.ts';
import { join } from 'node:path';
import { keyBytes } from './data.ts';
import type { FillMeasurement, Measurement } from './protocol.ts';
import {
  keyCountFor,
  workloadsFor,
  workloadGroups,
  type Workload,
  type WorkloadName,
  type WorkloadGroup,
} from './workloads.ts';
import { StoreProcess } from './store-process.ts';
import type { StoreName } from './stores/names.ts';

export interface WorkloadResult {
  readonly row: WorkloadName;
  readonly valueBytes: number;
  readonly keys: number;
  /** One measurement per round for each store, in order. */
  readonly stores: Readonly<Partial<Record<StoreName, readonly (Measurement | FillMeasurement)[]>>>;
}

export interface BenchPlan {
  readonly rounds: number;
  readonly seconds: number;
  readonly keys: number;
  readonly rows: readonly WorkloadName[];
  readonly stores: readonly StoreName[];
  readonly dataRoot: string;
  readonly say: (line: string) => void;
}

interface Running {
  readonly name: StoreName;
  readonly process: StoreProcess;
  readonly folder: string;
}

interface Work extends BenchPlan {
  readonly valueBytes: number;
  readonly keysHere: number;
  readonly budgetBytes: number;
}

const HEARTBEAT_MS = 30_000;
const coldFraction = 10;
const hotMultiple = 4;
const minBudgetBytes = 1024 * 1024;

export async function measureEngine(plan: BenchPlan, valueBytes: number): Promise<readonly WorkloadResult[]> {
  const results: WorkloadResult[] = [];
  for (const set of workloadGroups) {
    const rows = workloadsFor(valueBytes, plan.rows).filter((row) => row.set === set);
    if (rows.length > 0) results.push(...(await measureSet(plan, set, rows, valueBytes)));
  }
  return results;
}

async function measureSet(
  plan: BenchPlan,
  set: WorkloadGroup,
  rows: readonly Workload[],
  valueBytes: number,
): Promise<readonly WorkloadResult[]> {
  const keysHere = keyCountFor(valueBytes, plan.keys);
  const dataBytes = keysHere * (keyBytes + valueBytes);
  const wanted = set === 'cold' ? dataBytes / coldFraction : dataBytes * hotMultiple;
  const work = { ...plan, valueBytes, keysHere, budgetBytes: Math.max(minBudgetBytes, Math.round(wanted)) };
  const running = plan.stores.map((name) => ({
    name,
    process: new StoreProcess(),
    folder: join(plan.dataRoot, `${valueBytes}-${set}-${name}`),
  }));
  const beganMs = performance.now();
  // Print progress periodically, because with millions of keys one measurement takes minutes.
  const heartbeat = setInterval(() => {
    plan.say(`${set}, ${valueBytes} B: still running after ${Math.round((performance.now() - beganMs) / 1000)} s`);
  }, HEARTBEAT_MS);
  try {
    for (const one of running) await prepare(work, one, set, rows);
    return await measureRounds(work, running, rows);
  } finally {
    clearInterval(heartbeat);
    await Promise.all(running.map(({ process }) => process.stop()));
  }
}

async function prepare(
  work: Work,
  { name, process, folder }: Running,
  set: WorkloadGroup,
  rows: readonly Workload[],
): Promise<void> {
  const { say, valueBytes, budgetBytes, keysHere } = work;
  say(`warm-up: ${name}, ${set}, ${valueBytes} B`);
  const options = { store: name, folder, budgetBytes, valueBytes };
  if (set === 'fill') {
    await process.call('measureFill', { ...options, keys: Math.ceil(keysHere / 10), compare: true });
    return;
  }
  await process.call('open', options);
  await process.call('fill', { keys: keysHere });
  await process.call('settle', {});
  for (const row of rows) {
    const seconds = Math.min(work.seconds, 0.5);
    const tried = await process.call('warm', { row: row.name, keys: keysHere, seconds, seed: 1 });
    if (tried.length > 1) {
      say(`  ${row.name}: ${tried.map(({ way, opsPerSec }) => `${way} ${Math.round(opsPerSec)}`).join(', ')}`);
    }
  }
}

async function measureRounds(
  work: Work,
  running: readonly Running[],
  rows: readonly Workload[],
): Promise<readonly WorkloadResult[]> {
  const results = rows.map((row) => ({ row, stores: {} as Partial<Record<StoreName, Measurement[]>> }));
  const beganMs = performance.now();
  let done = 0;
  for (let round = 0; round < work.rounds; round += 1) {
    for (const { row, stores } of results) {
      const said: string[] = [];
      for (const one of round % 2 === 0 ? running : running.toReversed()) {
        const measured = await measureOne(work, one, row, round);
        (stores[one.name] ??= []).push(measured);
        said.push(`${one.name} ${Math.round(measured.opsPerSec)}`);
      }
      done += 1;
      const share = done / (work.rounds * results.length);
      const progress = progressText(share, performance.now() - beganMs, new Date());
      work.say(
        `round ${round + 1} of ${work.rounds}: ${row.name}, ${work.valueBytes} B: ${said.join(', ')} (${progress})`,
      );
    }
  }
  const { valueBytes, keysHere: keys } = work;
  return results.map(({ row, stores }) => ({ row: row.name, valueBytes, keys, stores }));
}

function measureOne(work: Work, one: Running, row: Workload, round: number): Promise<Measurement> {
  const { valueBytes, budgetBytes, keysHere: keys, seconds } = work;
  if (row.work === 'fill') {
    const { name: store, folder } = one;
    return one.process.call('measureFill', { store, folder, budgetBytes, valueBytes, keys, compare: false });
  }
  return one.process.call('measure', { row: row.name, keys, seconds, seed: round + 2 });
}
