/** `npm run bench -- bulk`: the CPU time of bulk work in a sharded database, compared with an unsharded one. */
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { ErrorReply } from '@torc/testkit/clients/reply-reader';
import type { Cluster } from '../contenders/contender.ts';
import { startRing } from '../contenders/torc.ts';
import { describeMachine } from '../machine.ts';
import { mainFileOf, profileFlags, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { totalCpuMs } from '../server-process.ts';
import { minMedianMaxOf } from '../statistics.ts';
import { machineText, renderTable } from '../text.ts';
import type { BulkBenchOptions } from './options.ts';
import { type Round, type Workload, WORKLOADS } from './workloads.ts';

interface Sample {
  readonly cpuMs: number;
  readonly elapsedMs: number;
  readonly perSecond: number;
  readonly errors: readonly string[];
  readonly bystander: { readonly maxWaitMs: number; readonly errors: readonly string[] };
}

const LAYOUTS = ['sharded', 'unsharded'] as const;
type Layout = (typeof LAYOUTS)[number];

/** The first sample of each layout is the warm-up. */
interface Row extends Record<Layout, Sample[]> {
  readonly name: keyof typeof WORKLOADS;
  readonly scale: number;
}

const BYSTANDER_INTERVAL_MS = 100;

/** Followers finish their part after the reply. */
const SETTLE_MS = 100;

const HEADING = ['row', 'scale', 'CPU ms', 'ratio', 'ms', 'per second', 'errors', "bystander's errors", 'its max. ms'];

export async function benchBulk(options: BulkBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const rows = options.rows.flatMap((name) =>
    options.scales.map((scale): Row => ({ name, scale, sharded: [], unsharded: [] })),
  );
  for (const layout of LAYOUTS) await runLayout(layout, join(dataRoot, layout), rows, options);
  process.stdout.write(machineText(machine, `Node ${process.version}, rings of three: ${LAYOUTS.join('; ')}`));
  process.stdout.write(renderTable(HEADING, rows.map(cellsOf)));
  writeResult(options.jsonFile, { bench: 'bulk', machine, rows });
}

async function runLayout(layout: Layout, folder: string, rows: Row[], options: BulkBenchOptions): Promise<void> {
  const { profileFolder, rounds, seconds, torc = mainFileOf() } = options;
  const flags = profileFlags(profileFolder && join(profileFolder, layout));
  const ring = await startRing(await ringNodeCommands(folder, torc, { sharded: layout === 'sharded' }, flags));
  const port = ring.ports[0] as number;
  using client = await RawRespClient.connect(port);
  for (const { name, scale, [layout]: samples } of rows) {
    while (samples.length <= rounds)
      samples.push(await measure(ring, WORKLOADS[name], { client, port, scale, seconds }));
    const texts = new Set(samples.flatMap(({ bystander, errors }) => [...errors, ...bystander.errors]));
    for (const text of texts) console.log(`${name}, ${layout}, scale ${scale}: ${text}`);
  }
  await Promise.all(ring.servers.map((server) => server.stop()));
}

async function measure(ring: Cluster, workload: Workload, round: Round): Promise<Sample> {
  await workload.prepare?.(round);
  using other = await RawRespClient.connect(ring.ports[1] as number);
  await sleep(SETTLE_MS);
  const [beganCpuMs, beganMs, ended] = [totalCpuMs(ring.servers), performance.now(), new AbortController()];
  const errors: string[] = [];
  const writing = writeUntil(ended.signal, other, workload.sharedSet?.(round) ?? 'bystander');
  const count = await workload.run(round).catch((error: unknown) => void errors.push((error as Error).message));
  const elapsedMs = performance.now() - beganMs;
  ended.abort();
  const [bystander] = await Promise.all([writing, sleep(SETTLE_MS)]);
  const cpuMs = totalCpuMs(ring.servers) - beganCpuMs;
  return { cpuMs, elapsedMs, perSecond: ((count ?? 0) * 1000) / elapsedMs, errors, bystander };
}

/** Adds and removes a member in turn, because a command that changes nothing would not wait for a lock. */
async function writeUntil(signal: AbortSignal, client: RawRespClient, key: string): Promise<Sample['bystander']> {
  const errors: string[] = [];
  let maxWaitMs = 0;
  for (let count = 0; ; count += 1) {
    await sleep(BYSTANDER_INTERVAL_MS);
    if (signal.aborted) return { maxWaitMs, errors };
    const beganMs = performance.now();
    const reply = await client.command(count % 2 === 0 ? 'SADD' : 'SREM', key, 'extra');
    if (reply instanceof ErrorReply) errors.push(reply.message);
    maxWaitMs = Math.max(maxWaitMs, performance.now() - beganMs);
  }
}

function cellsOf(row: Row): string[] {
  const median = (layout: Layout, field: 'cpuMs' | 'elapsedMs' | 'perSecond'): number =>
    minMedianMaxOf(row[layout].slice(1).map((sample) => sample[field])).median;
  const both = (valueOf: (layout: Layout) => number): string =>
    LAYOUTS.map((one) => valueOf(one).toFixed(0)).join('; ');
  return [
    row.name,
    String(row.scale),
    both((layout) => median(layout, 'cpuMs')),
    (median('sharded', 'cpuMs') / median('unsharded', 'cpuMs')).toFixed(1),
    both((layout) => median(layout, 'elapsedMs')),
    both((layout) => median(layout, 'perSecond')),
    both((layout) => row[layout].flatMap(({ errors }) => errors).length),
    both((layout) => row[layout].flatMap(({ bystander }) => bystander.errors).length),
    both((layout) => Math.max(...row[layout].map(({ bystander }) => bystander.maxWaitMs))),
  ];
}
