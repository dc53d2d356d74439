/**
 * `npm run sim -- --leaders`: simulates only the replication protocol, on in-memory stores, at thousands of seeds a
 * minute. The seed determines the number of nodes.
 */
import process from 'node:process';
import type { PlantedBug } from '@torc/base/ports/probe';
import { ReplicationRun } from '@torc/sim/replication/replication-run';
import { runOptionsForSeed } from '@torc/sim/replication/run-options';

export interface ReplicationSimOptions {
  readonly first: number;
  /** Whether to run another seed after `done` seeds. */
  readonly goesOn: (done: number) => boolean;
  readonly planted: readonly PlantedBug[];
  readonly verbose: boolean;
}

/** Returns true if no seed had a violation. */
export function runReplicationSim({ first, goesOn, planted, verbose }: ReplicationSimOptions): boolean {
  const counts = new Map<string, number>();
  const trace = verbose ? (line: string): boolean => process.stdout.write(`${line}\n`) : undefined;
  let done = 0;
  let failed = 0;
  for (; goesOn(done); done += 1) {
    const seed = first + done;
    const run = new ReplicationRun({
      seed,
      ...runOptionsForSeed(seed),
      planted,
      ...(trace === undefined ? {} : { trace }),
    });
    const { violations, counts: reached } = run.run();
    for (const [name, count] of reached) counts.set(name, (counts.get(name) ?? 0) + count);
    if (violations.length > 0) failed += 1;
    for (const violation of violations) process.stdout.write(`VIOLATION seed ${seed}: ${violation}\n`);
  }
  const names = [...counts].sort(([a], [b]) => a.localeCompare(b));
  for (const [name, count] of names) process.stdout.write(`${name.padEnd(40)} ${count}\n`);
  process.stdout.write(`${done} seeds from ${first}, ${failed} with violations\n`);
  return failed === 0;
}
