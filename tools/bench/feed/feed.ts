/** `npm run bench -- feed`: the change feed. Every result is printed when it is known. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { connect } from 'torc/client';
import type { Cluster, ContenderOptions } from '../contenders/contender.ts';
import { etcd } from '../contenders/etcd.ts';
import { standaloneTorc, torcRing } from '../contenders/torc.ts';
import { openLoadConnections, runClusterLoad, VALUE_BYTES } from '../load/closed-loop.ts';
import { watchEtcd } from '../load/etcd-connection.ts';
import { describeMachine } from '../machine.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { machineText, minMedianMaxText, rateText, ratioText } from '../text.ts';
import { type Follower, timeDelays } from './delay.ts';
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
  const start = (name: string, torcMain = run.torcMain): Promise<Cluster> => {
    mkdirSync(join(run.folder, name));
    const contender = run.store === 'standalone' ? standaloneTorc : torcRing;
    const profileFolder = name === 'feed' ? run.profileFolder : undefined;
    return contender.start(join(run.folder, name), { ...contenderOptionsOf(run), torcMain, profileFolder });
  };
  const [plain, fed] = [await start('plain'), await start('feed')];
  const clusters = [plain, fed, ...(run.baseline === undefined ? [] : [await start('baseline', run.baseline)])];
  using client = await RawRespClient.connect(fed.ports[0] as number);
  await client.command('TORC.FEED', 'START');
  const cursor = await client.command('TORC.FEED', 'CURSOR');
  for (const pipeline of run.pipelines) await compareWrites(run, clusters, pipeline);
  await catchUp(run, client, cursor as Buffer);
  await reportDelays(run, fed, torcFollower(fed.ports.at(-1) as number));
  await Promise.all(clusters.flatMap(({ servers }) => servers.map((server) => server.stop())));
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
  for (let [cursor, isCurrent] = [first, false]; !isCurrent && performance.now() < beganMs + 1000 * run.seconds; ) {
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
  await reportDelays(run, cluster, (prefix, onKey) => watchEtcd(cluster.ports.at(-1) as number, prefix, onKey));
  await Promise.all(cluster.servers.map((server) => server.kill()));
}

async function reportDelays(run: Run, cluster: Cluster, follow: Follower): Promise<void> {
  const writer = await cluster.open(cluster.ports[0] as number, VALUE_BYTES);
  const { medianMs, p99Ms } = await timeDelays(writer, follow, run.rounds * run.seconds);
  writer.close();
  run.report('delay', { medianMs, p99Ms }, `median ${medianMs.toFixed(1)} ms, p99 ${p99Ms.toFixed(1)} ms`);
}

function contenderOptionsOf({ torcMain, programs, store }: Run): ContenderOptions {
  return { torcMain, programs, profileFolder: undefined, nodes: 3, sharded: store === 'sharded', cassandraJars: '' };
}
