/**
 * `npm run bench -- recovery`: whether the cost of recovery is proportional to the missed changes or to the total data.
 */
import { existsSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { runTorcCommand } from '../built-torc.ts';
import { describeMachine } from '../machine.ts';
import { ringText, NODE_NAMES, ringNodeCommands, mainFileOf } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { type Program, type ServerProcess, startServer, totalCpuMs } from '../server-process.ts';
import { ratioMinMedianMax, minMedianMaxOf } from '../statistics.ts';
import { machineText, ratioText, minMedianMaxText, renderTable } from '../text.ts';
import { type KeySetOptions, readEveryPartition, writeKeys, writeUntilKilled } from './clients.ts';
import type { RecoveryOptions } from './options.ts';

const SMALL_MEGABYTES = 30;
/** Approximate bytes that one key takes in an SSTable, not counting its value. */
const ENTRY_BYTES = 60;
const LOAD_MS = 2000;
/** Compaction is assumed to be finished once the ring's files have not changed for this long. */
const SETTLED_MS = 3000;
const READY_MS = 3_600_000;

interface Crash {
  /**
   * Time from starting the nodes until all accept clients (`readyMs`), and until strict reads work in every partition
   * (`servedMs`).
   */
  readonly readyMs: number;
  readonly servedMs: number;
  /** CPU time of all nodes until strict reads work in every partition. */
  readonly cpuMs: number;
  /** Bytes read by all nodes until all replicas have caught up. */
  readonly readBytes: number;
}

type Crashes = Readonly<Record<'small' | 'large', Crash[]>>;

interface Return {
  readonly tookMs: number;
  readonly leadersReadBytes: number;
  readonly followerReadBytes: number;
}

/** A ring whose data directories can be kept for later runs. */
class FilledRing {
  readonly keys: KeySetOptions;
  readonly #main: string;
  readonly #folder: string;
  readonly #programs: readonly Program[];
  servers: ServerProcess[] = [];

  private constructor(main: string, folder: string, programs: readonly Program[], keys: KeySetOptions) {
    this.#main = main;
    this.#folder = folder;
    this.#programs = programs.map((program) => ({ ...program, readyLimitMs: READY_MS }));
    this.keys = keys;
  }

  /** Creates a ring and fills it with data. Its nodes are stopped when this resolves. */
  static async create(
    parent: string,
    megabytes: number,
    { torcMain = mainFileOf(), valueBytes, sharded }: RecoveryOptions,
  ): Promise<FilledRing> {
    const count = Math.ceil((megabytes * 1e6) / (valueBytes + ENTRY_BYTES));
    const folder = join(parent, `recovery-${count}-${valueBytes}${sharded ? '-sharded' : ''}`);
    const ring = new FilledRing(torcMain, folder, await ringNodeCommands(folder, torcMain, { sharded }), {
      count,
      valueBytes,
    });
    const doneFile = join(folder, 'filled');
    if (existsSync(doneFile)) return ring;
    process.stderr.write(`filling a ring with ${count} keys\n`);
    rmSync(folder, { recursive: true, force: true });
    await ring.start();
    await ring.converge();
    await writeKeys(ring.ports, ring.keys, 1);
    await ring.settle();
    await ring.stop();
    writeFileSync(doneFile, '');
    return ring;
  }

  get ports(): number[] {
    return this.servers.map(({ port }) => port);
  }

  /** Starts the nodes that are not running. */
  async start(): Promise<void> {
    this.servers.push(...(await Promise.all(this.#programs.slice(this.servers.length).map(startServer))));
  }

  async stop(how: 'stop' | 'kill' = 'stop'): Promise<void> {
    await Promise.all(this.servers.splice(0).map((server) => server[how]()));
  }

  torc(...words: string[]): Promise<string> {
    return runTorcCommand(this.#main, this.ports[0] as number, words);
  }

  async converge(): Promise<void> {
    await this.torc('converge', '--timeout', '1h');
  }

  async settle(): Promise<void> {
    await this.converge();
    const names = (): string => NODE_NAMES.flatMap((name) => readdirSync(join(this.#folder, name))).join();
    for (let before = ''; before !== names(); await sleep(SETTLED_MS)) before = names();
  }
}

export async function benchRecovery(options: RecoveryOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  process.stdout.write(`Recovery of ${ringText(options)}\n\n`);
  const parent = options.keeps ? options.dataFolder : dataRoot;
  const small = await FilledRing.create(parent, SMALL_MEGABYTES, options);
  const large = await FilledRing.create(parent, options.megabytes, options);
  const crashes = options.parts.includes('crash') ? await crashInTurns(small, large, options.rounds) : undefined;
  if (crashes !== undefined) process.stdout.write(`${crashReport(crashes, options).join('\n')}\n`);
  const returned = options.parts.includes('return') ? await leaveAndReturn(large, options.rewrites) : undefined;
  if (returned !== undefined) process.stdout.write(`${returnReport(returned, options).join('\n')}\n`);
  process.stdout.write(machineText(machine, machine.runtime));
  writeResult(options.jsonFile, { bench: 'recovery', machine, options, crashes, returned });
}

async function crashInTurns(small: FilledRing, large: FilledRing, rounds: number): Promise<Crashes> {
  const crashes: Crashes = { small: [], large: [] };
  for (let round = 1; round <= rounds; round += 1) {
    process.stderr.write(`all nodes are killed: round ${round} of ${rounds}\n`);
    crashes.small.push(await crash(small));
    crashes.large.push(await crash(large));
  }
  return crashes;
}

async function crash(ring: FilledRing): Promise<Crash> {
  await ring.start();
  await ring.converge();
  await Promise.all([writeUntilKilled(ring.ports, ring.keys), sleep(LOAD_MS).then(() => ring.stop('kill'))]);
  const beganMs = performance.now();
  await ring.start();
  const readyMs = performance.now() - beganMs;
  await readEveryPartition(ring.ports[0] as number, ring.keys);
  const servedMs = performance.now() - beganMs;
  const cpuMs = totalCpuMs(ring.servers);
  await ring.converge();
  const readBytes = readBytesOf(ring.servers);
  await ring.stop();
  return { readyMs, servedMs, cpuMs, readBytes };
}

async function leaveAndReturn(ring: FilledRing, rewrites: number): Promise<Return> {
  process.stderr.write('one node is killed, and returns\n');
  await ring.start();
  await ring.settle();
  await ring.servers.pop()?.kill();
  for (let pass = 0; pass < rewrites; pass += 1) await writeKeys(ring.ports, ring.keys, 100);
  // One node is down and has missed the writes above. Compact the other nodes, so that those writes are merged into
  // older SSTables. Otherwise the leaders would find all missed writes in their newest SSTables, which would make the
  // catch-up unusually cheap. Note that the writes may also remain in the last flushed memtable, which is kept as a
  // cache.
  await Promise.all(NODE_NAMES.slice(0, -1).map((name) => ring.torc('compact', '--node', name)));
  const leaders = [...ring.servers];
  const [beforeBytes, beganMs] = [readBytesOf(leaders), performance.now()];
  await ring.start();
  await ring.converge();
  const returned: Return = {
    tookMs: performance.now() - beganMs,
    leadersReadBytes: readBytesOf(leaders) - beforeBytes,
    followerReadBytes: readBytesOf(ring.servers.slice(-1)),
  };
  process.stderr.write(await ring.torc('verify'));
  await ring.stop();
  return returned;
}

/** Returns the bytes that these processes have read since they started, from files (cached or not) and sockets. */
function readBytesOf(servers: readonly ServerProcess[]): number {
  const counts = servers.map(({ pid }) => /^rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'utf8'))?.[1]);
  return counts.reduce((sum, count) => sum + Number(count), 0);
}

function crashReport({ small, large }: Crashes, { megabytes }: RecoveryOptions): string[] {
  const row = (size: number, crashes: readonly Crash[]): string[] => [
    `${size} MB`,
    minMedianMaxText(minMedianMaxOf(crashes.map(({ readyMs }) => readyMs)), seconds),
    minMedianMaxText(minMedianMaxOf(crashes.map(({ servedMs }) => servedMs)), seconds),
    minMedianMaxText(minMedianMaxOf(crashes.map(({ cpuMs }) => cpuMs)), seconds),
    minMedianMaxText(minMedianMaxOf(crashes.map(({ readBytes }) => readBytes / NODE_NAMES.length)), megabytesOf),
  ];
  const times = (crashes: readonly Crash[]): number[] => crashes.map(({ servedMs }) => servedMs);
  const heading = [
    'data of a node',
    'accepts clients, s',
    'strict serves all, s',
    'processor time, s',
    'read by a node, MB',
  ];
  return [
    'All nodes are killed under load, and started again\n',
    renderTable(heading, [row(SMALL_MEGABYTES, small), row(megabytes, large)]),
    `Time until strict serves all, large over small: ${minMedianMaxText(ratioMinMedianMax(times(large), times(small)), ratioText)}\n`,
  ];
}

function returnReport(returned: Return, { megabytes, rewrites }: RecoveryOptions): string[] {
  const row = (name: string, bytes: number): string[] => [
    name,
    megabytesOf(bytes),
    (bytes / megabytes / 1e4).toFixed(1),
  ];
  return [
    `A node returns after 1 % of the keys were written ${rewrites} times, and catches up in ${seconds(returned.tookMs)} s\n`,
    renderTable(
      ['read by', 'MB', '% of the data'],
      [
        row('the leaders together', returned.leadersReadBytes),
        row('the follower, with its start', returned.followerReadBytes),
      ],
    ),
  ];
}

function seconds(ms: number): string {
  return (ms / 1000).toFixed(2);
}

function megabytesOf(bytes: number): string {
  return (bytes / 1e6).toFixed(0);
}
