/** `npm run bench -- pauses`: how long the event loops of a busy ring's nodes stall, and why. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { Progress } from '../../progress.ts';
import { startRing } from '../cluster/contenders/torc.ts';
import { fillCluster, runClusterLoad, type ConnectionWithKeys, openLoadConnections } from '../cluster/load.ts';
import { describeMachine } from '../machine.ts';
import { PERF_FLAGS, runPerf, perfRecord, requirePerf } from '../perf.ts';
import { mainFileOf, NODE_NAMES, profileFlags, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePorts } from '../server-process.ts';
import { machineText } from '../text.ts';
import type { PausesOptions } from './options.ts';
import { type Pause, summarise, PROBE_WRITE_INTERVAL_MS } from './pause.ts';
import { type LoadResults, type NodePauses, pausesReport, type BackgroundWorkCounts } from './report.ts';
import { SAMPLES_PER_SECOND, parsePerfSamples, annotateStalls } from './samples.ts';

const WARM_SECONDS = 5;
const REPAIR_EVERY_MS = 45_000;

export async function benchPauses(options: PausesOptions): Promise<void> {
  if (options.usesPerf) requirePerf();
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const probe = new URL('./probe.ts', import.meta.url);
  probe.searchParams.set('folder', dataRoot);
  const programs = await ringNodeCommands(dataRoot, mainFileOf(), [
    '--import',
    probe.href,
    ...profileFlags(options.profileFolder),
    ...(options.usesPerf ? PERF_FLAGS : []),
  ]);
  const metricsPorts = await freePorts(programs.length);
  const ring = await startRing(
    programs.map((program, i) => ({ ...program, args: [...program.args, `--metrics-port=${metricsPorts[i]}`] })),
  );
  process.stderr.write(`filling the ring with ${options.keys} keys\n`);
  await fillCluster(ring, options.keys);
  await runMixedLoad(await openLoadConnections(ring, 'leader', options), options, WARM_SECONDS);
  const before = await Promise.all(metricsPorts.map(metricsAt));
  const shares = await openLoadConnections(ring, 'leader', options);

  const beganMs = Date.now();
  const lengthMs = options.minutes * 60_000;
  const progress = new Progress('pauses', lengthMs);
  const timer = setInterval(() => progress.at(Date.now() - beganMs), 1000);
  const repairs = setInterval(() => void Promise.all(ring.ports.map(beginRepair)), REPAIR_EVERY_MS);
  const pids = ring.servers.map(({ pid }) => pid);
  const sampling = options.usesPerf ? sampled(pids, lengthMs / 1000, join(dataRoot, 'perf.data')) : undefined;
  const loads = await runMixedLoad(shares, options, lengthMs / 1000);
  clearInterval(timer);
  clearInterval(repairs);

  const script = (await sampling) ?? '';
  await sleep(2 * PROBE_WRITE_INTERVAL_MS);
  const after = await Promise.all(metricsPorts.map(metricsAt));
  await Promise.all(ring.servers.map((server) => server.stop()));
  const nodes = ring.servers.map(
    ({ pid }, i): NodePauses => ({
      name: NODE_NAMES[i] as string,
      ...workBetween(before[i] as string, after[i] as string),
      ...summarise(
        during(
          annotateStalls(pausesIn(join(dataRoot, `${pid}.jsonl`)), parsePerfSamples(script, pid)),
          beganMs,
          lengthMs,
        ),
      ),
    }),
  );
  process.stdout.write(`${pausesReport(options, loads, nodes)}\n${machineText(machine, machine.runtime)}`);
  writeResult(options.jsonFile, { bench: 'pauses', machine, options, loads, nodes });
}

async function runMixedLoad(
  shares: readonly ConnectionWithKeys[],
  { pipeline, rate }: PausesOptions,
  seconds: number,
): Promise<LoadResults> {
  const half = (parity: number): ConnectionWithKeys[] => shares.filter((_, at) => at % 2 === parity);
  const [SET, GET] = await Promise.all([
    runClusterLoad(half(0), { command: 'SET', pipeline, rate, seconds }),
    runClusterLoad(half(1), { command: 'GET', pipeline, rate, seconds }),
  ]);
  return { SET, GET };
}

/**
 * Samples the nodes' main threads with `perf`, and returns the samples as text. They are decoded only after the load
 * has ended, so that decoding does not compete with it for CPU.
 */
async function sampled(pids: readonly number[], seconds: number, file: string): Promise<string> {
  await perfRecord({ pids, threads: 'main', perSecond: SAMPLES_PER_SECOND, seconds: seconds + 1, file });
  return runPerf('script', '--input', file, '--fields', 'tid,time,ip,sym');
}

/** Starts a repair, in which the node compares Merkle trees with the followers of all partitions that it leads. */
async function beginRepair(port: number): Promise<void> {
  const client = new Redis({ host: '127.0.0.1', port, enableReadyCheck: false, disableClientInfo: true });
  await client.call('TORC.REPAIR').finally(() => client.disconnect());
}

async function metricsAt(port: number): Promise<string> {
  return (await fetch(`http://127.0.0.1:${port}/metrics`)).text();
}

function workBetween(before: string, after: string): BackgroundWorkCounts {
  const growth = (series: RegExp): number =>
    Number(series.exec(after)?.[1] ?? 0) - Number(series.exec(before)?.[1] ?? 0);
  return {
    flushes: growth(/^torc_job_duration_seconds_count\{kind="flush"\} (\d+)/m),
    compactions: growth(/^torc_compaction_steps_total (\d+)/m),
    equalTrees: growth(/^torc_tree_comparisons_total\{verdict="equal"\} (\d+)/m),
    differingTrees: growth(/^torc_tree_comparisons_total\{verdict="differs"\} (\d+)/m),
    terms: growth(/^torc_leader_terms_total (\d+)/m),
  };
}

function pausesIn(file: string): readonly Pause[] {
  return readFileSync(file, 'utf8')
    .split('\n')
    .slice(0, -1)
    .map((line) => JSON.parse(line) as Pause);
}

/** Returns the pauses that began while the load was running. Their times are made relative to the start of the load. */
function during(pauses: readonly Pause[], beganMs: number, lengthMs: number): readonly Pause[] {
  return pauses
    .map((pause) => ({ ...pause, atMs: pause.atMs - beganMs }))
    .filter(({ atMs }) => atMs >= 0 && atMs < lengthMs);
}
