/** `npm run bench -- ranges`: listing by prefix. A run takes minutes, so every result is printed when it is known. */
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { replyToText } from '@torc/testkit/clients/reply-reader';
import type { ContenderOptions } from '../contenders/contender.ts';
import { etcd } from '../contenders/etcd.ts';
import { startKvrocks } from '../contenders/redis.ts';
import { findServer } from '../contenders/redis-programs.ts';
import { startTorc, torcRing } from '../contenders/torc.ts';
import { readMetrics, readResidentBytes } from '../counters.ts';
import { bulkLoad } from '../load/bulk-load.ts';
import { Dataset } from '../load/dataset.ts';
import { openEtcdLister } from '../load/etcd-connection.ts';
import { describeMachine, versionOf } from '../machine.ts';
import { mainFileOf } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePort, type ServerProcess } from '../server-process.ts';
import { machineText, mebibytesText, rateText } from '../text.ts';
import { timeDenoKv, timeEmbeddedTorc } from './embedded.ts';
import type { RANGE_STORES, RangesOptions } from './options.ts';
import { type Lister, type PageTimes, timePages } from './pages.ts';

const ETCD_PIPELINE = 500;

interface Run extends RangesOptions {
  readonly folder: string;
  readonly software: string[];
  report(title: string, figures: object, text: string): void;
}

const STORES: Readonly<Record<(typeof RANGE_STORES)[number], (run: Run) => Promise<void>>> = {
  torc: (run) => loadStandalone(run, true),
  'torc-unindexed': (run) => loadStandalone(run, false),
  async 'torc-sharded'(run) {
    const { servers, ports } = await torcRing.start(run.folder, contenderOptionsOf(run));
    await bulkLoad(ports, new Dataset(run.keys / 10, run.valueBytes));
    await timeResp(run, 'sharded ring', servers[0] as ServerProcess, run.keys / 10, rangeLister);
    await Promise.all(servers.map((server) => server.kill()));
  },
  async kvrocks(run) {
    if (!isFound(run, findServer(run.programs, 'kvrocks'))) return;
    const server = await startKvrocks(run.programs.kvrocks, false, run.folder);
    await bulkLoad([server.port], new Dataset(run.keys / 10, run.valueBytes));
    await timeResp(run, 'kvrocks', server, run.keys / 10, scanLister);
    await server.kill();
  },
  async etcd(run) {
    if (!isFound(run, etcd.find(contenderOptionsOf(run)))) return;
    const cluster = await etcd.start(run.folder, contenderOptionsOf(run));
    const [port, keys] = [cluster.ports[0] as number, run.keys / 100];
    const loader = await cluster.open(port, run.valueBytes);
    for (let first = 0; first < keys; first += ETCD_PIPELINE)
      await loader.exchange(
        'SET',
        Array.from({ length: ETCD_PIPELINE }, (_, n) => first + n),
      );
    loader.close();
    const lister = await openEtcdLister(port);
    reportPages(run, 'etcd', keys, await timePages(lister.list, keys, run.seconds));
    lister.close();
    await Promise.all(cluster.servers.map((server) => server.kill()));
  },
  async embedded(run) {
    const keys = Math.max(run.keys / 100, 1000);
    reportPages(run, 'embedded', keys, await timeEmbeddedTorc({ ...run, keys }));
    const version = versionOf('deno');
    if (!isFound(run, version === undefined ? { missing: 'deno is not installed' } : { software: `Deno ${version}` }))
      return;
    reportPages(run, 'Deno KV', keys, await timeDenoKv({ ...run, keys }));
  },
};

export async function benchRanges(options: RangesOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const machine = describeMachine(dataRoot);
  const [software, rows] = [[machine.runtime], [] as object[]];
  const report: Run['report'] = (title, figures, text) => {
    console.log(`${title}: ${text}`);
    rows.push({ title, ...figures });
  };
  for (const name of options.stores) {
    const folder = join(dataRoot, name);
    mkdirSync(folder);
    await STORES[name]({ ...options, folder, software, report });
    rmSync(folder, { recursive: true });
  }
  writeResult(options.jsonFile, { bench: 'ranges', machine, software, options, rows });
  process.stdout.write(machineText(machine, software.join(', ')));
}

/** The time of the load omits the listings after its first tenth. */
async function loadStandalone(run: Run, hasIndex: boolean): Promise<void> {
  const metricsPort = await freePort();
  const flags = ['--metrics-port', String(metricsPort), ...(hasIndex ? ['--key-index', '0'] : [])];
  const server = await startTorc(run.torcMain ?? mainFileOf(), run.folder, flags);
  const dataset = new Dataset(run.keys, run.valueBytes);
  let [loadMs, longestStallMs] = [0, 0];
  for (const [first, end] of [
    [0, run.keys / 10],
    [run.keys / 10, run.keys],
  ] as const) {
    const beganMs = performance.now();
    await bulkLoad([server.port], dataset, first, end);
    loadMs += performance.now() - beganMs;
    longestStallMs = 1000 * ((await readMetrics(metricsPort))['torc_event_loop_longest_stall_seconds'] ?? 0);
    if (hasIndex) await timeResp(run, 'standalone', server, end, rangeLister);
  }
  const [keysPerSecond, peakBytes] = [(1000 * run.keys) / loadMs, readResidentBytes(server.pid).peak];
  const text = `${rateText(keysPerSecond)} keys a second, peak ${mebibytesText(peakBytes)}, longest stall ${longestStallMs.toFixed(0)} ms`;
  run.report(`load ${hasIndex ? 'with' : 'without'} an index`, { keysPerSecond, peakBytes, longestStallMs }, text);
  await server.kill();
}

async function timeResp(
  run: Run,
  title: string,
  { port }: ServerProcess,
  keys: number,
  listerOf: (client: RawRespClient) => Lister,
): Promise<void> {
  using client = await RawRespClient.connect(port);
  reportPages(run, title, keys, await timePages(listerOf(client), keys, run.seconds));
}

function rangeLister(client: RawRespClient): Lister {
  return async (prefix, count) => {
    let found = 0;
    for (let next: Buffer | string | null = '-'; next !== null;) {
      const reply = await client.command('TORC.RANGE', prefix, 'MIN', next, 'COUNT', String(count));
      if (replyToText(reply).includes('is being built')) continue;
      const [after, keys] = reply as [Buffer | null, unknown[]];
      [next, found] = [after, found + keys.length];
    }
    return found;
  };
}

function scanLister(client: RawRespClient): Lister {
  return async (prefix, count) => {
    const [, keys] = (await client.command('SCAN', '0', 'MATCH', `${prefix}*`, 'COUNT', String(count))) as unknown[][];
    return keys?.length ?? 0;
  };
}

function reportPages(run: Run, title: string, keys: number, pages: readonly PageTimes[]): void {
  const texts = pages.map(
    ({ count, medianMs, p99Ms }) => `${count} keys in ${medianMs.toFixed(3)} ms (p99 ${p99Ms.toFixed(2)})`,
  );
  run.report(`${title}, among ${keys}`, { keys, pages }, texts.join('; '));
}

function isFound(run: Run, lookup: { readonly software: string } | { readonly missing: string }): boolean {
  if ('missing' in lookup) console.log(`skipped: ${lookup.missing}`);
  else run.software.push(lookup.software);
  return 'software' in lookup;
}

function contenderOptionsOf({ torcMain, programs }: Run): ContenderOptions {
  return { torcMain, programs, profileFolder: undefined, nodes: 3, sharded: true, cassandraJars: '' };
}
