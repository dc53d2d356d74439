/**
 * `npm run bench -- engine`: Torc's engine side by side with other embedded stores, in one run on one machine. The
 * report goes to stdout, progress to stderr, the numbers of every round to a JSON file.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { PINNED_VERSIONS } from '@torc/testkit/npm-packages';
import { root } from '../../root.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { describeMachine } from '../machine.ts';
import type { EngineBenchOptions } from './options.ts';
import { engineReport } from './report.ts';
import { measureEngine, type WorkloadResult } from './rounds.ts';
import { summarise } from './summary.ts';

export async function benchEngine(options: EngineBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const say = (line: string): void => void process.stderr.write(`${line}\n`);
  const machine = describeMachine(dataRoot);
  const { rounds, seconds, keys, stores } = options;
  const plan = { rounds, seconds, keys, rows: options.rows, stores, dataRoot, say };
  const measurements: WorkloadResult[] = [];
  for (const valueBytes of options.values) measurements.push(...(await measureEngine(plan, valueBytes)));
  const rows = summarise(measurements);
  const { version } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8')) as { version: string };
  const versions = Object.fromEntries(stores.map((name) => [name, name === 'torc' ? version : PINNED_VERSIONS[name]]));
  process.stdout.write(engineReport({ rounds, seconds, keys, stores, versions }, machine, rows));
  const content = { bench: 'engine', machine, versions, rounds, seconds, keys, rows, measurements };
  writeResult(options.jsonFile, content);
  say(`numbers: ${options.jsonFile}`);
}
