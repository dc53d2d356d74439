/**
 * A worker process that runs the plans sent by `tools/sim/seed-pool.ts`, one at a time, and sends back each result. It
 * ignores SIGINT, which the terminal also sends to the parent.
 */
import process from 'node:process';
import { runSeed } from '@torc/sim/cluster/seed-run';
import type { PoolTask } from './seed-pool.ts';

process.on('SIGINT', () => {});
process.on('disconnect', () => process.exit(0));
process.on('message', (task) => {
  const { plan, planted } = task as PoolTask;
  void runSeed(plan, { planted }).then((run) => process.send?.(run));
});
