/**
 * Runs one simulation per seed, and adds up the results. The simulations run either sequentially in this process, or in
 * parallel in worker processes.
 */
import process from 'node:process';
import type { PlantedBug } from '@torc/base/ports/probe';
import type { ClusterPlan } from '@torc/sim/cluster/plan';
import { MultiSeedRunTotals } from '@torc/sim/cluster/run-totals';
import { runSeed, type SeedResult } from '@torc/sim/cluster/seed-run';
import { reportSeed } from './report.ts';
import { SeedPool } from './seed-pool.ts';

export interface SeedsOptions {
  readonly jobs: number;
  readonly planted: readonly PlantedBug[];
  readonly verbose: boolean;
  readonly next: () => ClusterPlan | undefined;
}

export async function runSeeds({ jobs, planted, verbose, next }: SeedsOptions): Promise<MultiSeedRunTotals> {
  const totals = new MultiSeedRunTotals();
  const onRun = (run: SeedResult): void => {
    totals.add(run);
    reportSeed(run);
  };
  if (jobs > 1 && !verbose) {
    await new SeedPool({ jobs, planted, next, onRun }).run();
    return totals;
  }
  const print = verbose ? { print: (line: string): void => void process.stdout.write(`${line}\n`) } : {};
  for (let plan = next(); plan !== undefined; plan = next()) onRun(await runSeed(plan, { planted, ...print }));
  return totals;
}
