/** `torc bench`: generates load on a node or ring and reports throughput and latency. */
import process from 'node:process';
import type { Level } from '@torc/base/consistency-level';
import type { Store } from '@torc/client/api/store';
import { Command, Option } from 'commander';
import { MIN_VALUE_BYTES } from '../bench/bench-values.ts';
import { benchJson, benchText, type BenchResult } from '../bench/bench-text.ts';
import { BenchStatistics } from '../bench/bench-statistics.ts';
import { LoadGenerator, type LoadGeneratorOptions } from '../bench/load-generator.ts';
import { RequestPacer } from '../bench/request-pacer.ts';
import { addDataCommandOptions, consistencyLevelOption, type DataCommandFlags } from '../flags/data-flags.ts';
import { connectToStore, EXIT_FAILED, runAndPrintExpectedErrors } from '../keys/with-store.ts';
import { printJson } from '../print-json.ts';
import { addExamples } from '../command-help.ts';
import { createStatusLine, type StatusLine } from '../terminal.ts';
import { parseDuration, parseSize, integerParser } from '../flags/flag-values.ts';

interface BenchFlags extends DataCommandFlags, Omit<LoadGeneratorOptions, 'reads'> {
  /** The percentage of requests that are reads. */
  readonly reads: number;
  readonly connections: number;
  readonly time: number;
  readonly requests: number;
  readonly rate?: number;
  readonly fill: boolean;
  readonly level?: Level;
}

const MAX_CONNECTIONS = 1000;
const MAX_PIPELINE = 1000;
const MAX_KEYS = 100_000_000;
const MAX_RETRIES = 100;

const NO_LIMIT = Number.MAX_SAFE_INTEGER;
const KIB = 1024;
const SHOWN_EVERY_MS = 500;

export function benchCommand(): Command {
  const command = new Command('bench')
    .summary('measure throughput and latency')
    .description(
      'Generate load on a node or ring, and report throughput and latency. The benchmark writes keys that start with --prefix, and does not delete them.',
    );
  for (const option of loadOptions()) command.addOption(option.helpGroup('Load:'));
  for (const option of lengthOptions()) command.addOption(option.helpGroup('Duration and rate:'));
  addDataCommandOptions(command);
  addExamples(command, {
    examples: [
      ['torc bench --time 3s', 'send 50% reads and 50% writes at full speed'],
      ['torc bench --fill --reads 95 --distribution zipfian --time 3s', ''],
      ['torc bench --rate 500 --time 3s', 'measure latency at a fixed request rate'],
      ['torc bench --requests 10000 --verify --json', ''],
      ['torc scan --prefix torc-bench: --hex | xargs -r torc del --hex', 'delete the benchmark keys'],
    ],
    notes: [
      'Without --rate, each client sends its next request when the previous one completes. This measures maximum throughput, but says little about the latency that users would see. With --rate, requests are scheduled at a fixed rate and latency is measured from the scheduled time, so a stall counts against every request that it delays. Ctrl-C stops the run and prints the results so far.',
    ],
  });
  return command.action((flags: BenchFlags) => runAndPrintExpectedErrors(() => bench(flags)));
}

function loadOptions(): readonly Option[] {
  const whole = (flag: string, about: string, usual: number, min: number, max: number): Option =>
    new Option(flag, about).default(usual).argParser(integerParser(min, max));
  return [
    whole('--keys <number>', 'number of distinct keys', 10_000, 1, MAX_KEYS),
    new Option('--distribution <kind>', 'how keys are chosen; zipfian sends most requests to a few hot keys')
      .choices(['uniform', 'zipfian'])
      .default('uniform'),
    whole('--reads <percent>', 'percentage of requests that are reads; the rest are writes', 50, 0, 100),
    new Option('--value-bytes <size>', 'size of each value')
      .default(100, '100')
      .argParser((text) => parseSize(text, MIN_VALUE_BYTES, 16 * KIB * KIB)),
    whole('--connections <number>', 'connections to each node', 4, 1, MAX_CONNECTIONS),
    whole('--pipeline <number>', 'requests in flight on each connection', 16, 1, MAX_PIPELINE),
    whole(
      '--retries <number>',
      'maximum retries of a failed request; the measured latency includes the retries',
      0,
      0,
      MAX_RETRIES,
    ),
    consistencyLevelOption(),
    new Option('--prefix <text>', 'prefix of the keys').default('torc-bench:'),
    new Option('--fill', 'write every key once before measuring, so that reads find a value').default(false),
    new Option('--verify', 'check reads for values that are lost, corrupted or belong to another key').default(false),
    whole('--seed <number>', 'random seed for the sequence of requests', 1, 0, 2 ** 31),
  ];
}

function lengthOptions(): readonly Option[] {
  return [
    new Option('--time <time>', 'duration of the run, such as 30s or 5m')
      .default(10_000, '10s')
      .argParser(parseDuration),
    new Option('--requests <number>', 'stop after this many requests')
      .default(NO_LIMIT, 'no limit')
      .argParser(integerParser(1, 1e12)),
    new Option('--rate <number>', 'send this many requests per second, even if replies are slow').argParser(
      integerParser(1, 10_000_000),
    ),
  ];
}

async function bench(flags: BenchFlags): Promise<number> {
  const stop = new AbortController();
  // Handle only the first signal, so that a second Ctrl-C kills the process.
  for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => stop.abort());
  const { level } = flags;
  const levels = level === undefined ? {} : { readLevel: level, writeLevel: level };
  await using open = new AsyncDisposableStack();
  const stores: Store[] = [];
  // Open the connections one after another, so that the command fails at the first attempt if the node is unreachable.
  while (stores.length < flags.connections) stores.push(open.use(await connectToStore(flags, levels)));
  const line = createStatusLine();
  const result = await measure(flags, stores, stop.signal, line).finally(() => line.end());
  if (flags.json) printJson(benchJson(result));
  else process.stdout.write(benchText(result));
  return result.figures.failures + result.figures.wrong === 0 ? 0 : EXIT_FAILED;
}

async function measure(
  flags: BenchFlags,
  stores: readonly Store[],
  stop: AbortSignal,
  line: StatusLine,
): Promise<BenchResult> {
  const { rate, requests, time: timeMs, keys, reads, fill } = flags;
  const figures = new BenchStatistics();
  const load = new LoadGenerator(stores, { ...flags, reads: reads / 100 }, figures);
  if (fill)
    await load.fill(stop, (done) => line.show(() => `filling: ${Math.floor((done / keys) * 100)} % of ${keys} keys`));
  const cpuBefore = process.cpuUsage();
  const pace = new RequestPacer({ rate, requests, timeMs }, stop);
  const shown = setInterval(() => line.show(() => progressText(figures, pace)), SHOWN_EVERY_MS);
  try {
    await load.run(pace);
  } finally {
    clearInterval(shown);
  }
  const { neverBegun, startMs } = pace;
  const seconds = (performance.now() - startMs) / 1000;
  const { user, system } = process.cpuUsage(cpuBefore);
  const busy = (user + system) / 1e6 / seconds;
  return { figures, seconds, neverBegun, rate, busy, isStopped: stop.aborted, verifies: flags.verify };
}

function progressText({ all, failures }: BenchStatistics, { startMs }: RequestPacer): string {
  const seconds = (performance.now() - startMs) / 1000;
  const failed = failures === 0 ? '' : `  ${failures} failed`;
  const perSecond = Math.round(all.count / seconds).toLocaleString('en');
  const times = [50, 99].map((one) => `p${one} ${all.percentileMs(one).toFixed(2)} ms`).join('  ');
  return `${seconds.toFixed(0)} s  ${perSecond} requests/s  ${times}${failed}`;
}
