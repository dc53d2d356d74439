/**
 * `npm run bench -- script`: the rate of a rate limiter's Lua script, on a standalone node and on a ring, beside Redis.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '../contenders/contender.ts';
import { runClusterLoad, openLoadConnections } from '../load/closed-loop.ts';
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
import { rateLimiterConnectionOpener } from './rate-limiter-connection.ts';
import type { ScriptBenchOptions } from './options.ts';
import { ringText } from '../ring.ts';

const SIZE = { keys: 100_000, connections: 50 };

const SETUPS = [
  { name: 'standalone', start: startStandalonePair },
  { name: 'ring', start: startReplicatedPair },
] as const;

export async function benchScript(options: ScriptBenchOptions): Promise<void> {
  const redis = requireRedis(options.programs);
  const dataRoot = makeDataRoot(options.dataFolder);
  const rows: object[] = [];
  console.log(`A rate limiter's script: one node and ${ringText(options)}, beside ${redis}`);
  for (const { name, start } of SETUPS) {
    mkdirSync(join(dataRoot, name));
    const started = await start(join(dataRoot, name), options.programs, options);
    const pair = {
      torc: { ...started.torc, open: rateLimiterConnectionOpener(false) },
      redis: { ...started.redis, open: rateLimiterConnectionOpener(name === 'ring') },
    };
    // The deepest pipeline comes first, because it warms up the JavaScript compiler much sooner.
    for (const pipeline of options.pipelines.toSorted((a, b) => b - a)) {
      await measure(pair.torc, pipeline, options.warmSeconds);
      await measure(pair.redis, pipeline, options.seconds);
      const measured = await runAlternatingRounds(pair, options.rounds, (cluster) =>
        measure(cluster, pipeline, options.seconds),
      );
      console.log(`${name}, pipeline ${pipeline}: ${summaryOf(measured)}`);
      rows.push({ setup: name, pipeline, ...measured });
    }
    await stopPair(pair);
  }
  writeResult(options.jsonFile, { bench: 'script', redis, ...SIZE, rows });
}

async function measure(cluster: Cluster, pipeline: number, seconds: number): Promise<Measurement> {
  const shares = await openLoadConnections(cluster, 'leader', SIZE);
  return measureWithCpuTime(cluster, () => runClusterLoad(shares, { command: 'SET', pipeline, seconds }));
}
