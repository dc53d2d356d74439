/** Shrinks a failing plan, and prints the result, writes it to a file, or adds it to the corpus. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { PlantedBug } from '@torc/base/ports/probe';
import { countNodes, countOperations, type ClusterPlan } from '@torc/sim/cluster/plan';
import { runSeed } from '@torc/sim/cluster/seed-run';
import { shrinkPlan } from '@torc/sim/cluster/shrink-plan';
import { root } from '../root.ts';

export interface ShrinkPlanOptions {
  readonly planted: readonly PlantedBug[];
  readonly maxRuns: number;
  /** The file to which the shrunk plan is written. If neither `out` nor `keep` is set, the plan is printed. */
  readonly out: string | undefined;
  /**
   * A description of the bug that the plan exposes. If set, the shrunk plan is added to the regression corpus with this
   * description.
   */
  readonly keep: string | undefined;
}

export const CORPUS_FILE: string = join(root, 'corpus/cluster-runs.json');

/**
 * Reduces a failing simulation plan to a smaller one that still fails. Returns false if the given plan does not fail.
 */
export async function shrinkFailingPlan(plan: ClusterPlan, options: ShrinkPlanOptions): Promise<boolean> {
  const { planted, maxRuns, out, keep } = options;
  const shrunk = await shrinkPlan(plan, {
    maxRuns,
    run: async (smaller) => (await runSeed(smaller, { planted })).violations,
    progress: (smaller, runs) => {
      process.stderr.write(`after ${runs} runs: ${sizeOf(smaller)}\n`);
      // Save each improvement, in case the search is interrupted.
      if (out !== undefined) writeFileSync(out, textOf(smaller));
    },
  });
  if (shrunk === undefined) {
    process.stdout.write(`seed ${plan.seed} passes: there is nothing to shrink\n`);
    return false;
  }
  for (const violation of shrunk.violations) process.stdout.write(`seed ${plan.seed}: ${violation}\n`);
  process.stdout.write(`from ${sizeOf(plan)}\nto   ${sizeOf(shrunk.plan)}, in ${shrunk.runs} runs\n`);
  if (out !== undefined) writeFileSync(out, textOf(shrunk.plan));
  else if (keep === undefined) process.stdout.write(textOf(shrunk.plan));
  if (keep !== undefined) {
    const kept = JSON.parse(readFileSync(CORPUS_FILE, 'utf8')) as unknown[];
    writeFileSync(CORPUS_FILE, `${JSON.stringify([...kept, { found: keep, plan: shrunk.plan }], undefined, 2)}\n`);
  }
  return true;
}

function textOf(plan: ClusterPlan): string {
  return `${JSON.stringify(plan, undefined, 2)}\n`;
}

function sizeOf(plan: ClusterPlan): string {
  const { clients, keys } = plan.workload;
  return `${countNodes(plan)} nodes, ${clients.length} clients, ${countOperations(plan)} operations, ${keys} keys, ${plan.faults.length} faults`;
}
