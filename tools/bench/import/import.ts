/** `npm run bench -- import`: `torc import` into a ring of three, beside `redis-cli --pipe` into replicated Redis. */
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { closeSync, fsyncSync, mkdirSync, openSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { Redis } from 'ioredis';
import type { Cluster } from '../contenders/contender.ts';
import { startWithTwoReplicas } from '../contenders/redis.ts';
import { startRing } from '../contenders/torc.ts';
import { findServer } from '../contenders/redis-programs.ts';
import { ringText, mainFileOf, profileFlags, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { ratioMinMedianMax } from '../statistics.ts';
import { mebibytesText, ratioText, minMedianMaxText } from '../text.ts';
import { totalCpuMs } from '../server-process.ts';
import type { ImportBenchOptions } from './options.ts';

const KEY_BYTES = 16;
const WRITE_BYTES = 4_000_000;
/** Makes the importer print its own resource usage, which includes the exact peak of its memory. */
const REPORT_USAGE =
  '--import=data:text/javascript,process.on("exit",()=>console.log(JSON.stringify(process.resourceUsage())))';

interface Input {
  readonly keyCount: number;
  readonly commandFile: string;
  /** Redis writes it after its first round. */
  readonly rdbFile: string;
}

interface Load {
  readonly seconds: number;
  readonly serverCpuSeconds: number;
}

interface TorcLoad extends Load {
  readonly importerCpuSeconds: number;
  readonly importerPeakBytes: number;
}

export async function benchImport(options: ImportBenchOptions): Promise<void> {
  const server = findServer(options.programs, 'redis');
  if ('missing' in server) throw new Error(server.missing);
  const { megabytes, valueBytes } = options;
  const dataRoot = makeDataRoot(options.dataFolder);
  const keyCount = Math.ceil((megabytes * 1e6) / (KEY_BYTES + valueBytes));
  const input = { keyCount, commandFile: join(dataRoot, 'keys.resp'), rdbFile: join(dataRoot, 'keys.rdb') };
  console.log(
    `${megabytes} MB in ${keyCount.toLocaleString('en')} keys into ${ringText(options)}, beside ${server.software}`,
  );
  writeCommands(input, valueBytes);
  const rounds: { readonly redis: Load; readonly torc: TorcLoad }[] = [];
  const loadText = ({ seconds, serverCpuSeconds }: Load): string =>
    `${seconds.toFixed(1)} s, ${(megabytes / seconds).toFixed(0)} MB/s, servers' CPU ${serverCpuSeconds.toFixed(1)} s`;
  while (rounds.length < options.rounds) {
    const redis = await loadRedis(join(dataRoot, 'redis'), input, rounds.length === 0, options);
    console.log(`redis: ${loadText(redis)}`);
    const torc = await loadRing(join(dataRoot, 'torc'), input, options);
    console.log(`torc:  ${loadText(torc)}, importer's CPU ${torc.importerCpuSeconds.toFixed(1)} s`);
    rounds.push({ redis, torc });
  }
  const rates = (name: 'torc' | 'redis'): number[] => rounds.map((round) => megabytes / round[name].seconds);
  const speed = ratioMinMedianMax(rates('torc'), rates('redis'));
  const peakBytes = Math.max(...rounds.map(({ torc }) => torc.importerPeakBytes));
  console.log(`speed: ${minMedianMaxText(speed, ratioText)} of Redis`);
  console.log(`importer's peak memory: ${mebibytesText(peakBytes)}`);
  writeResult(options.jsonFile, { bench: 'import', redis: server.software, megabytes, valueBytes, keyCount, rounds });
}

function writeCommands({ keyCount, commandFile }: Input, valueBytes: number): void {
  const file = openSync(commandFile, 'w');
  const keysPerWrite = Math.ceil(WRITE_BYTES / (KEY_BYTES + valueBytes));
  for (let first = 0; first < keyCount; first += keysPerWrite) {
    const values = randomBytes(keysPerWrite * valueBytes);
    const commands = Array.from({ length: Math.min(keysPerWrite, keyCount - first) }, (_, at) => {
      const key = `key:${String(first + at).padStart(KEY_BYTES - 4, '0')}`;
      return encodeRespCommand(['SET', key, values.subarray(at * valueBytes, (at + 1) * valueBytes)]);
    });
    writeFileSync(file, Buffer.concat(commands));
  }
  // Otherwise the kernel would write this file back during the first measurement.
  fsyncSync(file);
  closeSync(file);
}

async function loadRedis(
  folder: string,
  input: Input,
  saves: boolean,
  { programs }: ImportBenchOptions,
): Promise<Load> {
  mkdirSync(folder);
  const cluster = await startWithTwoReplicas(folder, programs.redis);
  const client = new Redis({ host: '127.0.0.1', port: cluster.ports[0] as number });
  const cli = programs.redis.includes('/') ? join(dirname(programs.redis), 'redis-cli') : 'redis-cli';
  const commands = openSync(input.commandFile, 'r');
  const { load } = await timed(cluster, cli, ['-p', String(cluster.ports[0]), '--pipe'], commands);
  closeSync(commands);
  await requireKeys(client, input);
  if (saves) {
    await client.save();
    renameSync(join(folder, 'n1', 'dump.rdb'), input.rdbFile);
  }
  client.disconnect();
  await Promise.all(cluster.servers.map((one) => one.kill()));
  rmSync(folder, { recursive: true });
  return load;
}

async function loadRing(
  folder: string,
  input: Input,
  { profileFolder, sharded }: ImportBenchOptions,
): Promise<TorcLoad> {
  const flags = profileFlags(profileFolder);
  const cluster = await startRing(await ringNodeCommands(folder, mainFileOf(), { sharded }, flags));
  const port = cluster.ports[0] as number;
  const runtime = [REPORT_USAGE, ...flags.filter((flag) => flag.startsWith('--cpu-prof'))];
  const args = [...runtime, mainFileOf(), 'import', input.rdbFile, '--host', '127.0.0.1', '--port', String(port)];
  const { load, output } = await timed(cluster, process.execPath, args, 'ignore');
  const usage = JSON.parse(output.slice(output.lastIndexOf('{'))) as NodeJS.ResourceUsage;
  const client = new Redis({ host: '127.0.0.1', port });
  await requireKeys(client, input);
  client.disconnect();
  await Promise.all(cluster.servers.map((one) => one.stop()));
  rmSync(folder, { recursive: true });
  const importerCpuSeconds = (usage.userCPUTime + usage.systemCPUTime) / 1e6;
  return { ...load, importerCpuSeconds, importerPeakBytes: usage.maxRSS * 1024 };
}

/** Runs a program that loads the cluster. The time includes the program's start. */
async function timed(
  { servers }: Cluster,
  file: string,
  args: readonly string[],
  input: number | 'ignore',
): Promise<{ readonly load: Load; readonly output: string }> {
  const [beganCpuMs, beganMs] = [totalCpuMs(servers), performance.now()];
  const child = spawn(file, args, { stdio: [input, 'pipe', 'inherit'] });
  let output = '';
  child.stdout?.on('data', (chunk: Buffer) => (output += chunk.toString()));
  await once(child, 'close');
  if (child.exitCode !== 0) throw new Error(`${file} failed:\n${output}`);
  const load = {
    seconds: (performance.now() - beganMs) / 1000,
    serverCpuSeconds: (totalCpuMs(servers) - beganCpuMs) / 1000,
  };
  return { load, output };
}

async function requireKeys(client: Redis, { keyCount }: Input): Promise<void> {
  const count = await client.dbsize();
  if (count !== keyCount) throw new Error(`the server has ${count} keys instead of ${keyCount}`);
}
