/** `npm run bench -- grow`: how fast a new node receives its data compared with `cp`, and the effect on clients. */
import { execFile } from 'node:child_process';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { tableName, tableNumbers } from '@torc/storage/sstable/names';
import { describeMachine } from '../machine.ts';
import { mainFileOf, NODE_NAMES, profileFlags, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePorts, type Program, type ServerProcess, startServer } from '../server-process.ts';
import { machineText, ratioText, renderTable } from '../text.ts';
import { fillRing, runClients, type ClientLatencies } from './clients.ts';
import type { GrowOptions } from './options.ts';

/** Approximate bytes that one key takes in an SSTable, not counting its value. */
const ENTRY_BYTES = 60;
const READY_MS = 3_600_000;
const WARM_MS = 5000;
const CALM_MS = 5000;
/** Compaction is assumed to be finished once a node's tables have not changed for this long. */
const SETTLED_MS = 3000;

const run = promisify(execFile);

interface Ring {
  readonly options: GrowOptions;
  readonly folder: string;
  readonly programs: readonly Program[];
  readonly keys: number;
}

interface Row {
  readonly name: string;
  /** Total size of the new node's tables. */
  readonly bytes: number;
  readonly tookMs: number;
  /**
   * The throughput of copying a node's data with `cp`, in bytes per second. `cached` times only `cp`, and `synced` also
   * includes the `sync` after it.
   */
  readonly cp: { readonly cached: number; readonly synced: number };
  readonly before: ClientLatencies | undefined;
  readonly meanwhile: ClientLatencies | undefined;
}

/** A node that is about to receive its data from the other nodes. */
interface Filling {
  readonly name: string;
  /** The ports of the nodes that serve clients while the new node receives its data. */
  readonly ports: readonly number[];
  /** Transfers the new node's data to it, and returns the duration in ms. */
  fill(): Promise<number>;
}

export async function benchGrow(options: GrowOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const keys = Math.ceil((options.gigabytes * 1e9) / NODE_NAMES.length / (options.valueBytes + ENTRY_BYTES));
  const folder = join(dataRoot, 'ring');
  const filledName = `filled-${keys}-${options.valueBytes}-${options.partitions}`;
  const filled = join(options.keeps ? options.dataFolder : dataRoot, filledName);
  const usual = await ringNodeCommands(folder, mainFileOf(), profileFlags(options.profileFolder));
  const programs = usual.map((one) => ({
    ...one,
    args: [...one.args, '--partitions', String(options.partitions)],
    readyLimitMs: READY_MS,
  }));
  const ring = { options, folder, programs, keys };
  if (!existsSync(filled)) await prepare(ring, filled);
  const tableBytes = NODE_NAMES.reduce((sum, name) => sum + tableBytesIn(join(filled, name)), 0);
  const rows: Row[] = [];
  for (const fill of options.fills) {
    for (const load of options.loads) {
      process.stderr.write(`${fill}, ${load}\n`);
      const cp = await copy(filled, folder);
      rows.push({ name: `${fill}, ${load}`, cp, ...(await measure(ring, fill, load)) });
      rmSync(folder, { recursive: true });
    }
  }
  const heading = `${keys} keys with values of ${options.valueBytes} bytes: ${gigabytes(tableBytes)} GB of tables on three disks\n`;
  process.stdout.write([heading, ...report(rows), machineText(machine, machine.runtime)].join('\n'));
  writeResult(options.jsonFile, { bench: 'grow', machine, options, tableBytes, rows });
}

async function prepare(ring: Ring, filled: string): Promise<void> {
  process.stderr.write(`filling the ring with ${ring.keys} keys\n`);
  const servers = await start(ring);
  await fillRing(portsOf(servers), ring.keys, ring.options.valueBytes);
  await torc(servers, 'converge', '--timeout', '1h');
  await settle(ring);
  await Promise.all(servers.map((server) => server.stop()));
  renameSync(ring.folder, filled);
}

async function measure(
  ring: Ring,
  fill: GrowOptions['fills'][number],
  load: GrowOptions['loads'][number],
): Promise<Omit<Row, 'name' | 'cp'>> {
  const servers = await start(ring);
  const filling = await (fill === 'add' ? standBy(ring, servers) : loseDisk(ring, servers));
  const clients = (isOver: Promise<unknown>): Promise<ClientLatencies> =>
    runClients(filling.ports, { ...ring.options, keys: ring.keys }, isOver);
  await clients(sleep(WARM_MS));
  const before = load === 'loaded' ? await clients(sleep(CALM_MS)) : undefined;
  const filled = filling.fill();
  const [tookMs, meanwhile] = await Promise.all([filled, load === 'loaded' ? clients(filled) : undefined]);
  const bytes = tableBytesIn(join(ring.folder, filling.name));
  process.stderr.write(await torc(servers, 'verify'));
  await Promise.all(servers.map((server) => server.stop()));
  return { bytes, tookMs, before, meanwhile };
}

async function standBy({ folder, options }: Ring, servers: ServerProcess[]): Promise<Filling> {
  const [ports, [port = 0, peerPort = 0]] = [portsOf(servers), await freePorts(2)];
  const runtime = ['--conditions=torc-src', ...profileFlags(options.profileFolder), mainFileOf()];
  const place = ['--port', String(port), '--peer-port', String(peerPort), '--data', join(folder, 'n4')];
  const args = [...runtime, 'start', '--standby', '--node', 'n4', ...place];
  servers.push(await startServer({ file: process.execPath, args, ready: /^torc forming/m, port }));
  const fill = async (): Promise<number> => {
    const printed = await torc(servers, 'add', `127.0.0.1:${port}@${peerPort}`, '--yes', '--json');
    const { change } = JSON.parse(printed) as { change: { beganMs: number; endedMs: number } };
    return change.endedMs - change.beganMs;
  };
  return { name: 'n4', ports, fill };
}

async function loseDisk({ folder, programs }: Ring, servers: ServerProcess[]): Promise<Filling> {
  await servers.pop()?.stop();
  rmSync(join(folder, 'n3'), { recursive: true });
  const fill = async (): Promise<number> => {
    const converged = torc(servers, 'converge', '--timeout', '1h');
    servers.push(await startServer(programs[2] as Program));
    const beganMs = performance.now();
    await converged;
    return performance.now() - beganMs;
  };
  return { name: 'n3', ports: portsOf(servers), fill };
}

async function start({ programs }: Ring): Promise<ServerProcess[]> {
  const servers = await Promise.all(programs.map(startServer));
  await torc(servers, 'converge', '--timeout', '5m');
  return servers;
}

async function settle({ folder }: Ring): Promise<void> {
  const names = (): string => NODE_NAMES.flatMap((name) => readdirSync(join(folder, name))).join();
  for (let before = ''; before !== names(); await sleep(SETTLED_MS)) before = names();
}

/**
 * Measures the throughput of `cp`, as a baseline for the data transfer to a new node. Each node's directory is copied
 * separately, because the transfer also moves one node's worth of data. Returns the highest throughput among these
 * copies.
 */
async function copy(from: string, to: string): Promise<Row['cp']> {
  const best = { cached: 0, synced: 0 };
  mkdirSync(to);
  await run('sync', ['--file-system', to]);
  for (const name of NODE_NAMES) {
    const bytes = Number.parseInt((await run('du', ['--summarize', '--bytes', join(from, name)])).stdout, 10);
    const beganMs = performance.now();
    const rate = (): number => (1000 * bytes) / (performance.now() - beganMs);
    await run('cp', ['--recursive', '--reflink=never', join(from, name), to]);
    best.cached = Math.max(best.cached, rate());
    await run('sync', ['--file-system', to]);
    best.synced = Math.max(best.synced, rate());
  }
  return best;
}

async function torc([first]: readonly ServerProcess[], ...words: string[]): Promise<string> {
  const args = ['--conditions=torc-src', mainFileOf(), ...words, '--port', String(first?.port)];
  return (await run(process.execPath, args)).stdout;
}

function portsOf(servers: readonly ServerProcess[]): number[] {
  return servers.map(({ port }) => port);
}

function tableBytesIn(directory: string): number {
  const sizeOf = (number: number): number =>
    statSync(join(directory, tableName(number)), { throwIfNoEntry: false })?.size ?? 0;
  return tableNumbers(readdirSync(directory)).reduce((sum, number) => sum + sizeOf(number), 0);
}

function gigabytes(bytes: number): string {
  return (bytes / 1e9).toFixed(2);
}

function report(rows: readonly Row[]): string[] {
  const megabytes = (bytes: number): string => (bytes / 1e6).toFixed(0);
  const speeds = rows.map(({ bytes, cp, name, tookMs }) => {
    const rate = (1000 * bytes) / tookMs;
    const beside = [cp.synced, cp.cached].flatMap((other) => [megabytes(other), ratioText(rate / other)]);
    return [name, gigabytes(bytes), (tookMs / 1000).toFixed(1), megabytes(rate), ...beside];
  });
  const waits = rows.flatMap(({ before, meanwhile, name }) =>
    Object.entries({ before, meanwhile }).flatMap(([when, one]) => {
      if (one === undefined) return [];
      const times = [one.p50Ms, one.p99Ms, one.longestWriteMs].map((ms) => ms.toFixed(1));
      return [[`${name}: ${when}`, one.perSecond.toFixed(0), ...times, String(one.failed)]];
    }),
  );
  return [
    renderTable(['', 'GB', 'seconds', 'MB/s', 'cp and sync, MB/s', 'ratio', 'cp alone, MB/s', 'ratio'], speeds),
    renderTable(['clients', 'requests/s', 'p50, ms', 'p99, ms', 'longest SET, ms', 'failed'], waits),
  ];
}
