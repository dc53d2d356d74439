/** `npm run bench -- interfaces`: HTTP and the command line's bulk commands beside the same work in RESP. */
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { type Cluster, respCluster } from '../contenders/contender.ts';
import { startTorc } from '../contenders/torc.ts';
import { type Measurement, measureWithCpuTime } from '../pair.ts';
import { mainFileOf } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { freePort } from '../server-process.ts';
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { minMedianMaxText, ratioText } from '../text.ts';
import { commandLineJobs } from './command-line-jobs.ts';
import { httpJobs } from './http-jobs.ts';
import type { Job } from './job.ts';
import type { InterfacesBenchOptions } from './options.ts';

const CONNECTIONS = 16;
const SIDES = ['other', 'resp'] as const;

type Measured = Record<(typeof SIDES)[number], Measurement[]>;

export async function benchInterfaces(options: InterfacesBenchOptions): Promise<void> {
  const [dataRoot, httpPort] = [makeDataRoot(options.dataFolder), await freePort()];
  const server = await startTorc(mainFileOf(), join(dataRoot, 'standalone'), ['--http-port', `${httpPort}`]);
  const clients = Array.from({ length: CONNECTIONS }, () => new Redis(server.port, '127.0.0.1'));
  const jobs = {
    http: httpJobs(httpPort, clients),
    'command-line': commandLineJobs(server.port, clients[0] as Redis, dataRoot, options.keys),
  };
  const rows: object[] = [];
  for (const job of options.rows.flatMap((row) => jobs[row])) {
    const measured = await measure(respCluster([server]), job, options.rounds);
    console.log(`${job.name}: ${summaryOf(measured)}`);
    rows.push({ job: job.name, ...measured });
  }
  await Promise.all(clients.map((client) => client.quit()));
  await server.stop();
  writeResult(options.jsonFile, { bench: 'interfaces', rows });
}

/** An additional first round warms the server up. */
async function measure(cluster: Cluster, job: Job, rounds: number): Promise<Measured> {
  const { operations } = job;
  const measured: Measured = { other: [], resp: [] };
  for (let round = 0; round <= rounds; round += 1) {
    for (const side of round % 2 === 0 ? SIDES : SIDES.toReversed()) {
      await job.prepare?.();
      const measurement = await measureWithCpuTime(cluster, async () => {
        const beganMs = performance.now();
        await job[side]();
        return { operations, opsPerSec: (operations * 1000) / (performance.now() - beganMs) };
      });
      if (round > 0) measured[side].push(measurement);
    }
  }
  return measured;
}

function summaryOf({ other, resp }: Measured): string {
  const rates = (rounds: readonly Measurement[]): number[] => rounds.map(({ opsPerSec }) => opsPerSec);
  const cpu = (rounds: readonly Measurement[]): string =>
    minMedianMaxOf(rounds.map(({ cpuUs }) => cpuUs)).median.toFixed(1);
  const rate = Math.round(minMedianMaxOf(rates(other)).median).toLocaleString('en-US');
  const ratio = minMedianMaxText(ratioMinMedianMax(rates(other), rates(resp)), ratioText);
  return `${rate} keys per second, over RESP ${ratio}; ${cpu(other)} µs of the server's CPU each, RESP ${cpu(resp)}`;
}
