/**
 * `npm run bench -- open`: measures opening one large Torc store after a clean shutdown and after `kill -9`, and
 * overwriting it with little memory. The report goes to stdout, progress to stderr, and the measurements to a JSON
 * file.
 */
import { join } from 'node:path';
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import type { OpenBenchOptions } from './options.ts';
import { measurePhases } from './phases.ts';
import { openBenchReport } from './report.ts';
import { matchBuiltMemoryUse } from './run-as-built.ts';

export async function benchOpen(options: OpenBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const say = (line: string): void => void process.stderr.write(`${line}\n`);
  const machine = describeMachine(dataRoot);
  await matchBuiltMemoryUse(dataRoot, say);
  const result = await measurePhases({ ...options, folder: join(dataRoot, 'torc'), say });
  process.stdout.write(openBenchReport(options, machine, result));
  const { keys, valueBytes, budgetBytes, seconds, overwrites } = options;
  writeResult(options.jsonFile, { bench: 'open', machine, keys, valueBytes, budgetBytes, seconds, overwrites, result });
  say(`numbers: ${options.jsonFile}`);
}
