/** `npm run bench -- library`: typed `get` and `put` through `connect` beside ioredis, and a busy key. */
import { join } from 'node:path';
import { Redis } from 'ioredis';
import { connect } from 'torc/client';
import { startTorc } from '../contenders/torc.ts';
import type { Measurement } from '../pair.ts';
import { mainFileOf } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { minMedianMaxOf, ratioMinMedianMax } from '../statistics.ts';
import { benchBuyers } from './buyers.ts';
import type { LibraryBenchOptions } from './options.ts';

const KEYS = 1000;
const CONCURRENCIES = [50, 1];
const CLIENTS = ['torc', 'ioredis'] as const;

const USER = {
  name: 'Ada Lovelace',
  email: 'ada@example.com',
  balance: 1234.5,
  isActive: true,
  roles: ['author', 'admin'],
  address: { city: 'London', zip: 'SW1Y' },
};

type Operation = (id: string) => Promise<unknown>;

export async function benchLibrary(options: LibraryBenchOptions): Promise<void> {
  const dataRoot = makeDataRoot(options.dataFolder);
  const rows: object[] = [];
  if (options.rows.includes('values')) rows.push(...(await benchValues(join(dataRoot, 'standalone'), options)));
  if (options.rows.includes('buyers')) rows.push(...(await benchBuyers(dataRoot, options)));
  writeResult(options.jsonFile, { bench: 'library', rows });
}

async function benchValues(folder: string, options: LibraryBenchOptions): Promise<object[]> {
  const server = await startTorc(mainFileOf(), folder);
  const store = await connect({ nodes: [`127.0.0.1:${server.port}`] });
  const [users, redis] = [store.json<typeof USER>('user:'), new Redis(server.port, '127.0.0.1')];
  const operations: Record<string, Record<(typeof CLIENTS)[number], Operation>> = {
    put: { torc: (id) => users.put(id, USER), ioredis: (id) => redis.set(`user:${id}`, JSON.stringify(USER)) },
    get: {
      torc: (id) => users.get(id),
      ioredis: async (id) => JSON.parse((await redis.get(`user:${id}`)) ?? 'null') as unknown,
    },
  };
  const rows: object[] = [];
  for (const concurrency of CONCURRENCIES) {
    for (const [name, operation] of Object.entries(operations)) {
      const measured = { torc: [] as Measurement[], ioredis: [] as Measurement[] };
      for (const client of CLIENTS) await measure(operation[client], concurrency, options.warmSeconds);
      for (let round = 0; round < options.rounds; round += 1) {
        for (const client of round % 2 === 0 ? CLIENTS : CLIENTS.toReversed()) {
          measured[client].push(await measure(operation[client], concurrency, options.seconds));
        }
      }
      console.log(`${name}, ${concurrency} at a time: ${summaryOf(measured.torc, measured.ioredis)}`);
      rows.push({ operation: name, concurrency, ...measured });
    }
  }
  await Promise.all([store.close(), redis.quit()]);
  await server.stop();
  return rows;
}

/** The CPU time is that of the client. */
async function measure(operation: Operation, concurrency: number, seconds: number): Promise<Measurement> {
  const [beganMs, beganCpu] = [performance.now(), process.cpuUsage()];
  let count = 0;
  const loop = async (): Promise<void> => {
    while (performance.now() - beganMs < seconds * 1000) await operation(String(count++ % KEYS));
  };
  await Promise.all(Array.from({ length: concurrency }, loop));
  const { user, system } = process.cpuUsage(beganCpu);
  return { opsPerSec: (count * 1000) / (performance.now() - beganMs), cpuUs: (user + system) / count };
}

function summaryOf(torc: readonly Measurement[], ioredis: readonly Measurement[]): string {
  const rates = (rounds: readonly Measurement[]): number[] => rounds.map(({ opsPerSec }) => opsPerSec);
  const cpu = (rounds: readonly Measurement[]): string =>
    minMedianMaxOf(rounds.map(({ cpuUs }) => cpuUs)).median.toFixed(1);
  const { min, median, max } = ratioMinMedianMax(rates(torc), rates(ioredis));
  const rate = Math.round(minMedianMaxOf(rates(torc)).median).toLocaleString('en-US');
  const ratio = `${median.toFixed(2)} of ioredis (${min.toFixed(2)} to ${max.toFixed(2)})`;
  return `${rate} per second, ${ratio}; ${cpu(torc)} µs of the client's CPU each, ioredis ${cpu(ioredis)}`;
}
