/**
 * `npm run bench -- latency`: latency percentiles at a fixed request rate. The report goes to stdout, each round to
 * stderr as it ends, and all of both to a JSON file.
 */
import { mainFileOf } from '../ring.ts';
import { join } from 'node:path';
import { Dataset } from '../load/dataset.ts';
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText } from '../text.ts';
import { findContenders } from './contenders.ts';
import { Deployment } from './deployment.ts';
import type { LatencyOptions } from './options.ts';
import { latencyReport } from './report.ts';
import { ScenarioRunner } from './scenarios.ts';
import { summarize } from './summary.ts';

export async function benchLatency(options: LatencyOptions): Promise<void> {
  const { programs, rate, connections, keys, valueBytes } = options;
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot, programs.redis);
  const builds = { current: (): string => options.torcMain ?? mainFileOf(), baseline: options.baseline };
  const { contenders, software, skipped } = findContenders(options.servers, programs, builds);
  for (const line of skipped) process.stdout.write(`${line}\n`);
  const shape = { dataset: new Dataset(keys, valueBytes), connections, rate };
  const deployments = contenders.map((one) => new Deployment(one, join(dataRoot, one.label), programs, shape));
  const runner = new ScenarioRunner(options, deployments);
  process.stderr.write('Rounds show p50 / p99 / p99.9 / maximum in ms, and CPU time of main + other threads.\n');
  const rounds = await runner.run();
  const summary = summarize(contenders, rounds);
  const parts = [
    `${rate} requests a second on ${connections} connections, ${keys} keys with values of ${valueBytes} bytes\n`,
    latencyReport(summary, rate),
    machineText(machine, [machine.runtime, ...software].join(', ')),
  ];
  process.stdout.write(parts.join('\n'));
  writeResult(options.jsonFile, { bench: 'latency', machine, software, options, ...summary, rounds });
}
