/** `npm run bench -- feed`: the change feed. Every result is printed when it is known. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { connect } from 'torc/client';
import type { Cluster, ContenderOptions } from '../contenders/contender.ts';
import { etcd } from '../contenders/etcd.ts';
import { standaloneTorc, torcRing } from '../contenders/torc.ts';
import { openLoadConnections, runClusterLoad, VALUE_BYTES } from '../load/closed-loop.ts';
import { watchEtcd } from '../load/etcd-connection.ts';
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePort } from '../server-process.ts';
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { machineText, minMedianMaxText, rateText, ratioText } from '../text.ts';
import { type Follower, timeDelays } from './delay.ts';
import { measureCpuPercent, openIdleReaders, openIdleStreams, respFollower, timeWrites } from './idle-readers.ts';
import type { FEED_STORES, FeedOptions } from './options.ts';

const LOAD = { keys: 100_000, connections: 50 };

interface Run extends FeedOptions {
  readonly store: (typeof FEED_STORES)[number];
  readonly folder: string;
  report(title: string, figures: object, text: string): void;
}

export async function benchFeed(options: FeedOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const [machine, rows] = [describeMachine(dataRoot), [] as object[]];
  for (const store of options.stores) {
    const report: Run['report'] = (title, figures, text) => {
      console.log(`${store}, ${title}: ${text}`);
      rows.push({ store, title, ...figures });
    };
    const folder = join(dataRoot, store);
    mkdirSync(folder);
    await (store === 'etcd' ? measureEtcd : measureTorc)({ ...options, store, folder, report });
    rmSync(folder, { recursive: true });
  }
  writeResult(options.jsonFile, { bench: 'feed', machine, options, rows });
  process.stdout.write(machineText(machine, machine.runtime));
}

async function measureTorc(run: Run): Promise<void> {
  const httpPort = await freePort();
  const start = (name: string, torcMain = run.torcMain): Promise<Cluster> => {
    mkdirSync(join(run.folder, name));
    const contender = run.store === 'standalone' ? standaloneTorc : torcRing;
    const own = name === 'feed' && { profileFolder: run.profileFolder, httpPort };
    return contender.start(join(run.folder, name), { ...contenderOptionsOf(run), torcMain, ...own });
  };
  const fed = await start('feed');
  using client = await RawRespClient.connect(fed.ports[0] as number);
  await client.command('TORC.FEED', 'START');
  if (run.parts.includes('writes')) {
    const cursor = await client.command('TORC.FEED', 'CURSOR');
    const plain = await start('plain');
    const baseline = run.baseline === undefined ? [] : [await start('baseline', run.baseline)];
    for (const pipeline of run.pipelines) await compareWrites(run, [plain, fed, ...baseline], pipeline);
    await stopAll([plain, ...baseline]);
    await catchUp(run, client, cursor as Buffer);
  }
  if (run.parts.includes('delay')) {
    await reportDelays(run, 'delay with BLOCK', fed, respFollower(fed.ports.at(-1) as number));
    await reportDelays(run, 'delay in the library', fed, torcFollower(fed.ports.at(-1) as number));
  }
  if (run.parts.includes('idle')) await measureIdleReaders(run, fed, httpPort);
  await stopAll([fed]);
}

function stopAll(clusters: readonly Cluster[]): Promise<unknown> {
  return Promise.all(clusters.flatMap(({ servers }) => servers.map((server) => server.stop())));
}

/** The other client writes through the readers' node. Each measurement of the CPU time follows a warm-up. */
async function measureIdleReaders(run: Run, cluster: Cluster, httpPort: number): Promise<void> {
  const [port, seconds] = [cluster.ports.at(-1) as number, run.rounds * run.seconds];
  const writer = await cluster.open(port, VALUE_BYTES);
  const loads = {
    'no readers': () => openIdleReaders(port, 0),
    '1,000 idle readers': () => openIdleReaders(port, 1000),
    '300 idle streams': () => openIdleStreams(httpPort, 300),
  };
  for (const [title, open] of Object.entries(loads)) {
    const close = await open();
    const writes = await timeWrites(writer, seconds);
    await setTimeout(1000 * seconds);
    const cpuPercent = await measureCpuPercent(cluster.servers, seconds);
    await close();
    const text = `${cpuPercent.toFixed(1)} % of a core; SET of another client: ${timesText(writes)}`;
    run.report(title, { cpuPercent, ...writes }, text);
  }
  writer.close();
}

/** The first round is a warm-up. */
async function compareWrites(run: Run, clusters: readonly Cluster[], pipeline: number): Promise<void> {
  const rates = clusters.map((): number[] => []);
  for (let round = 0; round <= run.rounds; round += 1) {
    for (const [at, cluster] of clusters.entries()) {
      const load = await openLoadConnections(cluster, 'cluster', LOAD);
      const { opsPerSec, errors } = await runClusterLoad(load, { command: 'SET', pipeline, seconds: run.seconds });
      if (errors > 0) throw new Error(`${errors} writes have failed`);
      if (round > 0) rates[at]?.push(opsPerSec);
    }
  }
  const [plain = [], fed = [], baseline] = rates;
  const texts = [
    `${rateText(minMedianMaxOf(fed).median)} a second with a feed`,
    `over none ${minMedianMaxText(ratioMinMedianMax(fed, plain), ratioText)}`,
    ...(baseline ? [`none over the baseline ${minMedianMaxText(ratioMinMedianMax(plain, baseline), ratioText)}`] : []),
  ];
  run.report(`SET, pipeline of ${pipeline}`, { plain, fed, baseline }, texts.join('; '));
}

async function catchUp(run: Run, client: RawRespClient, first: Buffer): Promise<void> {
  const beganMs = performance.now();
  let keys = 0;
  for (let [cursor, isCurrent] = [first, false]; !isCurrent && performance.now() < beganMs + 1000 * run.seconds;) {
    const [next, current, changes] = (await client.command('TORC.FEED', 'READ', cursor)) as [
      Buffer,
      unknown,
      unknown[],
    ];
    [cursor, isCurrent, keys] = [next, Number(current) === 1, keys + changes.length];
  }
  const keysPerSecond = (1000 * keys) / (performance.now() - beganMs);
  run.report('catching up', { keysPerSecond }, `${rateText(keysPerSecond)} keys a second`);
}

function torcFollower(port: number): Follower {
  return async (prefix, onKey) => {
    const store = await connect(`redis://127.0.0.1:${port}`);
    const pages = store.changes({ prefix });
    while ((await pages.next()).value?.isCurrent === false);
    const followed = (async (): Promise<void> => {
      for await (const { changes } of pages) for (const { key } of changes) onKey(key.toString());
    })();
    return () => store.close().then(() => followed);
  };
}

async function measureEtcd(run: Run): Promise<void> {
  const found = etcd.find(contenderOptionsOf(run));
  if ('missing' in found) return console.log(`skipped: ${found.missing}`);
  const cluster = await etcd.start(run.folder, contenderOptionsOf(run));
  await reportDelays(run, 'delay', cluster, (prefix, onKey) =>
    watchEtcd(cluster.ports.at(-1) as number, prefix, onKey),
  );
  await Promise.all(cluster.servers.map((server) => server.kill()));
}

async function reportDelays(run: Run, title: string, cluster: Cluster, follow: Follower): Promise<void> {
  const writer = await cluster.open(cluster.ports[0] as number, VALUE_BYTES);
  const delays = await timeDelays(writer, follow, run.rounds * run.seconds);
  writer.close();
  run.report(title, delays, timesText(delays));
}

function timesText({ medianMs, p99Ms }: { medianMs: number; p99Ms: number }): string {
  return `median ${medianMs.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms`;
}

function contenderOptionsOf({ torcMain, programs, store }: Run): ContenderOptions {
  return { torcMain, programs, profileFolder: undefined, nodes: 3, sharded: store === 'sharded', cassandraJars: '' };
}
