/** `npm run bench -- queue`: BullMQ's jobs a second, on a standalone node and on a ring, beside Redis. */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { PINNED_VERSIONS, requirePackage } from '@torc/testkit/npm-packages';
import type { Cluster } from '../contenders/contender.ts';
import { keysByLeader } from '../load/leaders.ts';
import {
  runAlternatingRounds,
  type Measurement,
  measureWithCpuTime,
  startReplicatedPair,
  startStandalonePair,
  stopPair,
  summaryOf,
} from '../pair.ts';
import { requireRedis } from '../contenders/redis-programs.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { type BullMq, runJobs } from './job-load.ts';
import type { QueueBenchOptions } from './options.ts';

const BULLMQ = `bullmq@${PINNED_VERSIONS.bullmq}`;

export async function benchQueue(options: QueueBenchOptions): Promise<void> {
  const redis = requireRedis(options.programs);
  const bullMq = requirePackage('bullmq') as BullMq;
  const dataRoot = makeDataRoot(options.dataFolder);
  const rows: object[] = [];
  console.log(`Jobs of ${BULLMQ}, beside ${redis}`);
  for (const name of options.rows) {
    const folder = join(dataRoot, name);
    mkdirSync(folder);
    const pair = await (name === 'standalone'
      ? startStandalonePair(folder, options.programs)
      : startReplicatedPair(folder, options.programs, { sharded: name === 'sharded' }));
    const torcPort = await followerPort(pair.torc);
    const measure = (cluster: Cluster, seconds = options.seconds): Promise<Measurement> =>
      measureWithCpuTime(cluster, () =>
        runJobs(bullMq, cluster === pair.torc ? torcPort : (cluster.ports[0] as number), seconds),
      );
    await measure(pair.torc, options.warmSeconds);
    await measure(pair.redis);
    const measured = await runAlternatingRounds(pair, options.rounds, (cluster) => measure(cluster));
    console.log(`${name}: ${summaryOf(measured)}`);
    rows.push({ setup: name, ...measured });
    await stopPair(pair);
  }
  writeResult(options.jsonFile, { bench: 'queue', redis, library: BULLMQ, rows });
}

/** Returns the port of a node that does not lead the database, or that of a standalone node. */
async function followerPort({ ports }: Cluster): Promise<number> {
  if (ports.length === 1) return ports[0] as number;
  const led = await keysByLeader(ports, ['bull']);
  return ports[led.findIndex((keys) => keys.length === 0)] as number;
}
