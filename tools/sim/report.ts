/**
 * Prints the result of one simulation run: the cluster's size, the outcomes of the operations, the verdict and the
 * trace hash. It also says if the run had too little activity to be a meaningful test.
 */
import process from 'node:process';
import type { SeedResult } from '@torc/sim/cluster/seed-run';

export function reportSeed(run: SeedResult): void {
  const { seed, violations, lacks, isTwice, nodes, dcs, partitions, operations, contended, faults, virtualMs } = run;
  for (const violation of violations) process.stdout.write(`seed ${seed}: ${violation}\n`);
  const { applied, rejected, unknown, silent } = operations;
  const struck = Object.values(faults).reduce((sum, times) => sum + times, 0);
  const place = dcs === 1 ? `${nodes} nodes` : `${nodes} nodes in ${dcs} data centres`;
  const parts = [
    `${place}, ${partitions} partitions`,
    `${(virtualMs / 60_000).toFixed(1)} min`,
    `${applied} applied, ${rejected} rejected, ${unknown} unknown, ${silent} without answer`,
    `${contended} keys contended`,
    `${struck} faults`,
    ...(isTwice ? ['ran twice'] : []),
    ...(lacks.length === 0 ? [] : [`too little activity to count: ${lacks.join(', ')}`]),
  ];
  const verdict = violations.length === 0 ? 'good' : `${violations.length} VIOLATIONS`;
  process.stdout.write(`seed ${seed}: ${parts.join('; ')}: ${verdict}\nhash ${run.hash}\n`);
}
