/** `npm run bench -- pubsub`: the rate at which messages reach many subscribers, beside Redis. */
import { join } from 'node:path';
import { requireRedis } from '../contenders/redis-programs.ts';
import { startRedis } from '../contenders/redis.ts';
import { startTorc } from '../contenders/torc.ts';
import { ringText, mainFileOf, ringNodeCommands } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { type ServerProcess, startServer, totalCpuMs } from '../server-process.ts';
import { ratioMinMedianMax, minMedianMaxOf } from '../statistics.ts';
import { FanOutLoad } from './fan-out.ts';
import type { PubSubBenchOptions } from './options.ts';

const WARM_SECONDS = 3;

interface Contender {
  readonly name: string;
  readonly servers: readonly ServerProcess[];
  readonly load: FanOutLoad;
}

interface Measurement {
  readonly name: string;
  readonly pipeline: number;
  readonly perSecond: number;
  /** CPU time of all servers for one delivery. */
  readonly cpuNs: number;
}

export async function benchPubSub(options: PubSubBenchOptions): Promise<void> {
  const { pipelines, messageBytes, subscribers } = options;
  const redis = requireRedis(options.programs);
  const contenders = await startAll(options);
  const measurements: Measurement[] = [];
  console.log(`Deliveries of ${messageBytes} bytes to ${subscribers} subscribers, beside ${redis}`);
  console.log(`Torc runs as one node, and as ${ringText(options)}`);
  for (const { load } of contenders) await load.run(16, messageBytes, WARM_SECONDS);
  for (const pipeline of pipelines) {
    for (let round = 0; round < options.rounds; round += 1) {
      const order = round % 2 === 0 ? contenders : contenders.toReversed();
      for (const contender of order) measurements.push(await measure(contender, pipeline, options));
    }
    const here = measurements.filter((one) => one.pipeline === pipeline);
    for (const { name } of contenders) console.log(`pipeline ${pipeline}, ${name}: ${summary(here, name)}`);
  }
  writeResult(options.jsonFile, { bench: 'pubsub', redis, subscribers, messageBytes, measurements });
  for (const { load } of contenders) load[Symbol.dispose]();
  await Promise.all(contenders.flatMap(({ servers }) => servers.map((server) => server.stop())));
}

async function startAll({ dataFolder, programs, subscribers, sharded }: PubSubBenchOptions): Promise<Contender[]> {
  const dataRoot = makeDataRoot(dataFolder);
  const started = {
    redis: [await startRedis(programs.redis, 'off', join(dataRoot, 'redis'))],
    torc: [await startTorc(mainFileOf(), join(dataRoot, 'torc'))],
    ring: await Promise.all((await ringNodeCommands(dataRoot, mainFileOf(), { sharded })).map(startServer)),
  };
  const contenders: Contender[] = [];
  for (const [name, servers] of Object.entries(started)) {
    const ports = servers.map(({ port }) => port);
    contenders.push({ name, servers, load: await FanOutLoad.open(ports, subscribers) });
  }
  return contenders;
}

async function measure(
  { name, servers, load }: Contender,
  pipeline: number,
  { messageBytes, seconds }: PubSubBenchOptions,
): Promise<Measurement> {
  const [beganMs, beganCpuMs] = [performance.now(), totalCpuMs(servers)];
  const deliveries = await load.run(pipeline, messageBytes, seconds);
  const perSecond = (deliveries * 1000) / (performance.now() - beganMs);
  return { name, pipeline, perSecond, cpuNs: ((totalCpuMs(servers) - beganCpuMs) * 1e6) / deliveries };
}

function summary(measurements: readonly Measurement[], name: string): string {
  const of = (who: string, field: 'perSecond' | 'cpuNs'): number[] =>
    measurements.filter((one) => one.name === who).map((one) => one[field]);
  const { min, median, max } = ratioMinMedianMax(of(name, 'perSecond'), of('redis', 'perSecond'));
  const rate = Math.round(minMedianMaxOf(of(name, 'perSecond')).median).toLocaleString('en-US');
  const cpuNs = Math.round(minMedianMaxOf(of(name, 'cpuNs')).median);
  return `${rate} per second, ${median.toFixed(2)} of Redis (${min.toFixed(2)} to ${max.toFixed(2)}); ${cpuNs} ns of CPU each`;
}
