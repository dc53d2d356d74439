/**
 * `npm run bench -- levels`: what each consistency level costs, on one host and with a delay between the nodes. The
 * report goes to stdout, progress to stderr, and every round to a JSON file.
 */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { describeMachine } from '../machine.ts';
import { mainFileOf, ringText } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { machineText } from '../text.ts';
import type { LevelsOptions } from './options.ts';
import { type Cell, levelsTable, type Workload } from './report.ts';
import { RunningRing } from './running-ring.ts';

/** The running rings, by the name of their build. */
type Rings = ReadonlyMap<string, RunningRing>;

interface Result {
  readonly roundTripMs: number;
  /** The round trip through an idle proxy. Absent without proxies. */
  readonly measuredRoundTripMs: number | undefined;
  readonly cells: readonly Cell[];
}

/** A change of the workload makes V8 compile again, so the warm-up runs each workload more than once. */
const WARM_PASSES = 2;

export async function benchLevels(options: LevelsOptions): Promise<void> {
  const { keys, rounds, seconds } = options;
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  console.log(`On ${ringText(options)}: ${keys} keys, medians of ${rounds} rounds of ${seconds} s`);
  const results: Result[] = [];
  // Even without a delay, proxies would add latency and take CPU time, so the round trip of 0 has its own rings.
  for (const isProxied of [false, true]) {
    const roundTripsMs = options.roundTripsMs.filter((ms) => ms > 0 === isProxied);
    if (roundTripsMs.length === 0) continue;
    const rings = await startWarmRings(dataRoot, isProxied, options);
    for (const roundTripMs of roundTripsMs) {
      const result = await measureAt(roundTripMs, rings, options);
      console.log(`\n${distanceText(result)}\n${levelsTable(result.cells)}`);
      results.push(result);
    }
    await Promise.all([...rings.values()].map((ring) => ring.stop()));
  }
  process.stdout.write(machineText(machine, machine.runtime));
  writeResult(options.jsonFile, { bench: 'levels', machine, options, results });
}

async function startWarmRings(dataRoot: string, isProxied: boolean, options: LevelsOptions): Promise<Rings> {
  const { torcMain = mainFileOf(), baselineMain, warmSeconds } = options;
  const builds = { torc: torcMain, ...(baselineMain !== undefined && { baseline: baselineMain }) };
  const workloads = workloadsOf(options);
  const rings = new Map<string, RunningRing>();
  for (const [build, main] of Object.entries(builds)) {
    process.stderr.write(`start: ${build}${isProxied ? ', with proxies' : ''}\n`);
    rings.set(build, await RunningRing.start(mkdtempSync(join(dataRoot, 'ring-')), main, isProxied, options));
  }
  for (let pass = 0; pass < WARM_PASSES && warmSeconds > 0; pass += 1) {
    for (const ring of rings.values()) {
      for (const workload of workloads) await ring.measure(workload, warmSeconds / WARM_PASSES / workloads.length);
    }
  }
  return rings;
}

/** Every other round reverses the order, so that no level or build profits from its position. */
async function measureAt(roundTripMs: number, rings: Rings, options: LevelsOptions): Promise<Result> {
  const cells = [...rings.keys()].flatMap((build) =>
    workloadsOf(options).map((workload): Cell => ({ build, ...workload, rounds: [] })),
  );
  let measuredRoundTripMs: number | undefined;
  for (const { network } of rings.values()) {
    await network?.setRoundTrip(roundTripMs);
    measuredRoundTripMs ??= await network?.measureRoundTrip();
  }
  for (let round = 0; round < options.rounds; round += 1) {
    process.stderr.write(`round trip of ${roundTripMs} ms: round ${round + 1} of ${options.rounds}\n`);
    for (const cell of round % 2 === 0 ? cells : cells.toReversed()) {
      cell.rounds.push(await (rings.get(cell.build) as RunningRing).measure(cell, options.seconds));
    }
  }
  return { roundTripMs, measuredRoundTripMs, cells };
}

function workloadsOf({ commands, loads, writeLevels, readLevels }: LevelsOptions): Workload[] {
  return loads.flatMap((load) =>
    commands.flatMap((command) =>
      (command === 'SET' ? writeLevels : readLevels).map((level) => ({ command, level, load })),
    ),
  );
}

function distanceText({ roundTripMs, measuredRoundTripMs }: Result): string {
  if (measuredRoundTripMs === undefined) return 'On one host, without proxies';
  return `With a round trip of ${roundTripMs} ms between the nodes (measured: ${measuredRoundTripMs.toFixed(2)} ms)`;
}
