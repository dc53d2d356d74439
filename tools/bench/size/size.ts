/**
 * `npm run bench -- size`: whether one node keeps its speed as its data outgrows its memory. A run takes many minutes,
 * so every result is printed as soon as it is known.
 */
import { mainFileOf } from '../ring.ts';
import { execFile } from 'node:child_process';
import { mkdirSync, rmSync, statfsSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { NodeLog } from '@torc/server/log/node-log';
import { NodeRuntime } from '@torc/server/runtime';
import { Engine } from '@torc/storage/engine';
import { BACKLOGGED_RUNS, writeBackloggedStore } from '@torc/testkit/backlogged-store';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import { keyNameOf } from '../load/load-connection.ts';
import { type Counters, increasePerOperation, readMetrics, readResidentBytes } from '../counters.ts';
import { Dataset } from '../load/dataset.ts';
import { FixedRateLoad, type LoadOutcome } from '../latency/fixed-rate-load.ts';
import { outcomeText } from '../latency/report.ts';
import { describeMachine } from '../machine.ts';
import { findServer } from '../contenders/redis-programs.ts';
import { startKvrocks } from '../contenders/redis.ts';
import { startTorc } from '../contenders/torc.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePort } from '../server-process.ts';
import { machineText, mebibytesText, rateText, ratioText } from '../text.ts';
import type { SizeOptions } from './options.ts';
import { TENTHS_HEADING, tenthText } from './report.ts';
import { loadInTenths, type MeasuredServer, type Tenth } from './tenths.ts';

/** Free disk space needed per byte of data. Values compress to half, and a compaction needs room for its output. */
const DISK_PER_DATA = 1.5;
const SAMPLED_KEYS = 1000;
const COLD_LOAD = { rate: 2000, connections: 48 };

const run = promisify(execFile);

interface Store {
  readonly name: SizeOptions['servers'][number];
  readonly folder: string;
  start(): Promise<MeasuredServer>;
}

export async function benchSize(options: SizeOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const dataset = new Dataset(options.keys, options.valueBytes);
  assertFreeSpace(dataRoot, DISK_PER_DATA * dataset.keys * dataset.entryBytes);
  const machine = describeMachine(dataRoot);
  const software = [machine.runtime];
  const stores: object[] = [];
  for (const name of options.servers) {
    const found = name === 'torc' ? undefined : findServer(options.programs, 'kvrocks');
    if (found !== undefined && 'missing' in found) {
      console.log(`${name} is skipped: ${found.missing}`);
      continue;
    }
    if (found !== undefined) software.push(found.software);
    const store = storeOf(name, join(dataRoot, name), options);
    mkdirSync(store.folder);
    console.log(`${name}: ${dataset.keys} keys with values of ${dataset.valueBytes} bytes`);
    const loaded = options.backlog && name === 'torc' ? writeTables(store, dataset) : loadAndKill(store, dataset);
    stores.push({ name, ...(await loaded), ...(await restartAndRead(store, dataset, options)) });
    rmSync(store.folder, { recursive: true });
    writeResult(options.jsonFile, { bench: 'size', machine, software, options, stores });
  }
  process.stdout.write(machineText(machine, software.join(', ')));
}

function assertFreeSpace(folder: string, neededBytes: number): void {
  const { bavail, bsize } = statfsSync(folder);
  if (bavail * bsize >= neededBytes) return;
  const sizes = `${gigabytesText(neededBytes)} of disk space, but ${gigabytesText(bavail * bsize)} are free`;
  throw new Error(`this run needs ${sizes}: name another folder with --dir, or lower --keys`);
}

function storeOf(name: Store['name'], folder: string, { programs, torcMain, memory }: SizeOptions): Store {
  if (name !== 'torc') return { name, folder, start: () => startKvrocks(programs.kvrocks, false, folder) };
  const main = torcMain ?? mainFileOf();
  const start = async (): Promise<MeasuredServer> => {
    const metricsPort = await freePort();
    const flags = ['--memory', memory, '--metrics-port', String(metricsPort)];
    return { ...(await startTorc(main, folder, flags)), metricsPort };
  };
  return { name, folder, start };
}

async function loadAndKill(store: Store, dataset: Dataset): Promise<object> {
  const server = await store.start();
  const tenths: Tenth[] = [];
  console.log(TENTHS_HEADING);
  for await (const tenth of loadInTenths(server, dataset)) {
    tenths.push(tenth);
    console.log(tenthText(tenth));
  }
  const peakResidentBytes = readResidentBytes(server.pid).peak;
  await server.kill();
  const diskBytes = Number.parseInt((await run('du', ['--summarize', '--block-size=1', store.folder])).stdout, 10);
  const sum = (field: 'seconds' | 'writeAmplification'): number => tenths.reduce((all, one) => all + one[field], 0);
  const lastOverFirst = (tenths.at(-1) as Tenth).keysPerSecond / (tenths[0] as Tenth).keysPerSecond;
  const writeAmplification = sum('writeAmplification') / tenths.length;
  console.log(`Last tenth over first: ${ratioText(lastOverFirst)}`);
  console.log(`Whole load: ${sum('seconds').toFixed(0)} s, ${rateText(dataset.keys / sum('seconds'))} keys a second`);
  const data = `${gigabytesText(dataset.keys * dataset.entryBytes)} of data`;
  console.log(`Disk: ${gigabytesText(diskBytes)} for ${data}; written/data ${ratioText(writeAmplification)}`);
  console.log(`Peak resident memory: ${mebibytesText(peakResidentBytes)}`);
  return { tenths, lastOverFirst, writeAmplification, diskBytes, peakResidentBytes };
}

/** The engine has memory for the summaries of all tables, and finds no merge due. */
async function writeTables({ folder }: Store, dataset: Dataset): Promise<object> {
  const engine = { memoryBytes: 2 ** 33, tierRuns: 32 };
  const runtime = await NodeRuntime.acquire({ dataDirectory: folder, engine }, new NodeLog());
  const opened = await Engine.open(runtime.ports, runtime.options.engine, runtime.listener);
  await writeBackloggedStore(opened, dataset);
  const diskBytes = opened.parts.versionSet.liveBytes;
  await opened.close();
  await runtime.close();
  console.log(`Wrote ${gigabytesText(diskBytes)} of tables in ${BACKLOGGED_RUNS} sorted runs`);
  return { diskBytes };
}

async function restartAndRead(store: Store, dataset: Dataset, { seconds }: SizeOptions): Promise<object> {
  await evictFromPageCache(store.folder);
  const beganMs = performance.now();
  const server = await store.start();
  using client = await RawRespClient.connect(server.port);
  await checkValue(client, dataset, 0);
  const firstReplyMs = performance.now() - beganMs;
  console.log(`First reply after a start with cold files: ${firstReplyMs.toFixed(0)} ms`);
  const load = await FixedRateLoad.open([server.port], false, { ...COLD_LOAD, dataset });
  const firstSecond = await measure('First second', server, load, 1);
  // A crash is most likely to lose the last keys.
  for (let n = 0; n < SAMPLED_KEYS; n += 1) {
    const keys = [dataset.keys - 1 - n, Math.floor(Math.random() * dataset.keys)];
    await Promise.all(keys.map((key) => checkValue(client, dataset, key)));
  }
  console.log(`The last ${SAMPLED_KEYS} keys and ${SAMPLED_KEYS} random ones have the correct values`);
  // Kvrocks counts its keys only by scanning them all.
  if (store.name === 'torc') {
    const count = replyToText(await client.command('DBSIZE'));
    if (count !== String(dataset.keys)) throw new Error(`DBSIZE returned ${count} instead of ${dataset.keys}`);
    console.log(`DBSIZE is ${count}`);
  }
  await measure('Warm-up', server, load, seconds);
  // The server is suspended, so that no compaction deletes a file between `find` and `dd`.
  server.signal('SIGSTOP');
  await evictFromPageCache(store.folder);
  server.signal('SIGCONT');
  const cold = await measure('Cold', server, load, seconds).finally(() => load.close());
  console.log(`Peak resident memory: ${mebibytesText(readResidentBytes(server.pid).peak)}\n`);
  await server.kill();
  return { firstReplyMs, firstSecond, cold };
}

async function checkValue(client: RawRespClient, dataset: Dataset, key: number): Promise<void> {
  const value = await client.command('GET', keyNameOf(key));
  const reply = Buffer.from(`$${dataset.valueBytes}\r\n${replyToText(value)}\r\n`, 'latin1');
  if (dataset.isReplyTo(key, reply, reply.length)) return;
  const found = Buffer.isBuffer(value) ? 'a wrong value' : replyToText(value);
  throw new Error(`after the restart, GET ${keyNameOf(key)} returned ${found}`);
}

async function measure(
  title: string,
  { metricsPort }: MeasuredServer,
  load: FixedRateLoad,
  seconds: number,
): Promise<LoadOutcome & { readonly readsPerRequest: number | undefined }> {
  const metrics = async (): Promise<Counters> => (metricsPort === undefined ? {} : readMetrics(metricsPort));
  const before = await metrics();
  const outcome = await load.run(seconds);
  if (outcome.errors > 0) throw new Error(`after the restart, ${outcome.firstError}`);
  const after = await metrics();
  const readsPerRequest = increasePerOperation(before, after, COLD_LOAD.rate * seconds)['torc_block_reads_total'];
  const rate = `${COLD_LOAD.rate} requests a second`;
  console.log(`${title}, ${rate}, p50 / p99 / p99.9 / maximum in ms: ${outcomeText(outcome)}`);
  if (readsPerRequest !== undefined) {
    console.log(`  ${ratioText(readsPerRequest)} disk reads per request, with ${after['torc_runs']} sorted runs`);
  }
  return { ...outcome, readsPerRequest };
}

async function evictFromPageCache(folder: string): Promise<void> {
  await run('find', [folder, '-type', 'f', '-exec', 'dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none', ';']);
}

function gigabytesText(bytes: number): string {
  return `${(bytes / 1e9).toFixed(2)} GB`;
}
