/** `npm run bench -- http`: what a GET over HTTP costs beside one over RESP, and what HTTP adds to a node's start. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../cluster/contenders/contender.ts';
import { fillCluster, runClusterLoad, openLoadConnections } from '../cluster/load.ts';
import { respConnectionOpener } from '../cluster/resp-connection.ts';
import { type Measurement, measureWithCpuTime } from '../pair.ts';
import { startTorc } from '../resp/contenders.ts';
import { mainFileOf } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePort } from '../server-process.ts';
import { ratioMinMedianMax, minMedianMaxOf } from '../statistics.ts';
import { rateText, ratioText, minMedianMaxText, renderTable } from '../text.ts';
import { httpConnectionOpener } from './http-connection.ts';
import type { HttpBenchOptions } from './options.ts';

const SIZE = { keys: 100_000, connections: 50 };

/** The CPU time of a GET over HTTP should be at most this multiple of that over RESP. */
const AIM = 3;

export async function benchHttp(options: HttpBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const newFolder = (): string => mkdtempSync(join(dataRoot, 'node-'));
  const gets = await compareGets(newFolder, options);
  const starts = await compareStarts(newFolder, options);
  writeResult(options.jsonFile, { bench: 'http', ...SIZE, gets, starts });
}

async function compareGets(newFolder: () => string, options: HttpBenchOptions): Promise<object> {
  const httpPort = await freePort();
  // RESP is measured on a node of its own, whose code has not been compiled for both protocols.
  const plain = await startTorc(mainFileOf(), newFolder());
  const web = await startTorc(mainFileOf(), newFolder(), ['--http-port', String(httpPort)]);
  for (const { port } of [plain, web])
    await fillCluster({ ports: [port], open: respConnectionOpener(false) }, SIZE.keys);
  // A password is hashed and compared even if the user needs none.
  const password = `authorization: Bearer ${'0'.repeat(64)}`;
  const targets: Readonly<Record<string, Cluster>> = {
    RESP: { servers: [plain], ports: [plain.port], open: respConnectionOpener(false) },
    HTTP: { servers: [web], ports: [httpPort], open: httpConnectionOpener([]) },
    'HTTP with a password': { servers: [web], ports: [httpPort], open: httpConnectionOpener([password]) },
  };
  for (const target of Object.values(targets)) await measureGets(target, options.warmSeconds);
  const measured = await alternate(targets, options.rounds, (target) => measureGets(target, options.seconds));
  await Promise.all([plain.stop(), web.stop()]);
  const cpuOf = (name: string): number[] => (measured[name] ?? []).map(({ cpuUs }) => cpuUs);
  const rows = Object.entries(measured).map(([name, rounds]) => [
    name,
    rateText(minMedianMaxOf(rounds.map(({ opsPerSec }) => opsPerSec)).median),
    minMedianMaxText(minMedianMaxOf(cpuOf(name)), (us) => us.toFixed(1)),
    minMedianMaxText(ratioMinMedianMax(cpuOf(name), cpuOf('RESP')), ratioText),
  ]);
  console.log(renderTable(['GET', 'per second', 'CPU time in µs', `/ RESP (aim: at most ${AIM})`], rows));
  return measured;
}

async function measureGets(target: Cluster, seconds: number): Promise<Measurement> {
  const shares = await openLoadConnections(target, 'one-node', SIZE);
  return measureWithCpuTime(target, async () => {
    const result = await runClusterLoad(shares, { command: 'GET', pipeline: 1, seconds });
    if (result.errors > 0) throw new Error(`${result.errors} GETs failed or returned a wrong value`);
    return result;
  });
}

async function compareStarts(newFolder: () => string, { rounds, baseline }: HttpBenchOptions): Promise<object> {
  const commands: Readonly<Record<string, readonly string[]>> = {
    'without --http-port': [mainFileOf()],
    'with --http-port': [mainFileOf(), '--http-port', '0'],
    ...(baseline !== undefined && { baseline: [baseline] }),
  };
  const measured = await alternate(commands, 2 * rounds, async ([main = '', ...flags]) => {
    const beganMs = performance.now();
    const server = await startTorc(main, newFolder(), flags);
    const tookMs = performance.now() - beganMs;
    await server.stop();
    return tookMs;
  });
  const rows = Object.entries(measured).map(([name, times]) => [
    name,
    minMedianMaxText(minMedianMaxOf(times), (ms) => ms.toFixed(0)),
  ]);
  console.log(renderTable(['start', 'ms until ready'], rows));
  return measured;
}

/** Measures each contender once per round, and reverses their order in every other round. */
async function alternate<Contender, Result>(
  contenders: Readonly<Record<string, Contender>>,
  rounds: number,
  measure: (contender: Contender) => Promise<Result>,
): Promise<Record<string, Result[]>> {
  const measured: Record<string, Result[]> = {};
  const order = Object.entries(contenders);
  for (let round = 0; round < rounds; round += 1) {
    for (const [name, contender] of order) (measured[name] ??= []).push(await measure(contender));
    order.reverse();
  }
  return measured;
}
