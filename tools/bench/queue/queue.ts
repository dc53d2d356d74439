/** `npm run bench -- queue`: BullMQ's jobs a second, on a standalone node and on a ring, beside Redis. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { Redis } from 'ioredis';
import type { Cluster } from '../cluster/contenders/contender.ts';
import {
  runAlternatingRounds,
  type Measurement,
  measureWithCpuTime,
  startReplicatedPair,
  startStandalonePair,
  stopPair,
  summaryOf,
} from '../pair.ts';
import { requireRedis } from '../redis-programs.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { BULLMQ, installBullMq, runJobs } from './job-load.ts';
import type { QueueBenchOptions } from './options.ts';

const AIM = 0.8;

export async function benchQueue(options: QueueBenchOptions): Promise<void> {
  const redis = requireRedis(options.programs);
  const bullMq = installBullMq();
  const dataRoot = makeDataRoot(options.dataFolder);
  const rows: object[] = [];
  console.log(`Jobs of ${BULLMQ}, beside ${redis}`);
  for (const name of options.rows) {
    const folder = join(dataRoot, name);
    mkdirSync(folder);
    const pair = await (name === 'ring'
      ? startReplicatedPair(folder, options.programs, ['--unsharded', '1-15'])
      : startStandalonePair(folder, options.programs));
    const torcPort = await followerPort(pair.torc);
    const measure = (cluster: Cluster, seconds = options.seconds): Promise<Measurement> =>
      measureWithCpuTime(cluster, () =>
        runJobs(bullMq, cluster === pair.torc ? torcPort : (cluster.ports[0] as number), seconds),
      );
    await measure(pair.torc, options.warmSeconds);
    await measure(pair.redis);
    const measured = await runAlternatingRounds(pair, options.rounds, (cluster) => measure(cluster));
    console.log(`${name}: ${summaryOf(measured)}; the aim is ${AIM}`);
    rows.push({ setup: name, ...measured });
    await stopPair(pair);
  }
  writeResult(options.jsonFile, { bench: 'queue', redis, library: BULLMQ, rows });
}

interface RingStatus {
  readonly actor: number;
  readonly classes: readonly { readonly name: string; readonly leaders?: readonly number[] }[];
}

/** Returns the port of a node that does not lead database 1, or that of a standalone node. */
async function followerPort({ ports }: Cluster): Promise<number> {
  const client = new Redis({ host: '127.0.0.1', port: ports[0] as number, db: 1 });
  try {
    await client.set('probe', '');
    const { ring } = JSON.parse(String(await client.call('TORC.STATUS'))) as { readonly ring?: RingStatus | null };
    const leader = ring?.classes.find(({ name }) => name === 'unsharded')?.leaders?.[1];
    return ports[leader !== undefined && leader === ring?.actor ? 1 : 0] as number;
  } finally {
    client.disconnect();
  }
}
