/** `npm run bench -- cache`: hit rates on a Zipfian trace, beside Redis with the same number of keys. */
import { join } from 'node:path';
import { type CacheResult, exactLruHitRate, replayOnRedis, replayOnTorc } from '@torc/testkit/cache-trace';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { requireRedis } from '../contenders/redis-programs.ts';
import { startRedis } from '../contenders/redis.ts';
import { startTorc } from '../contenders/torc.ts';
import { mainFileOf } from '../ring.ts';
import { makeDataRoot, writeResult } from '../run-folder.ts';
import { renderTable } from '../text.ts';
import type { CacheBenchOptions } from './options.ts';

export async function benchCache(options: CacheBenchOptions): Promise<void> {
  const software = requireRedis(options.programs);
  const dataRoot = makeDataRoot(options.dataFolder);
  // The hit rate does not depend on syncs, and a small memtable puts most keys into tables.
  const torcServer = await startTorc(mainFileOf(), join(dataRoot, 'torc'), [
    '--sync-every',
    '100',
    '--memtable',
    '2mb',
  ]);
  const redisServer = await startRedis(options.programs.redis, 'off', dataRoot);
  const rows = [];
  try {
    using torc = await RawRespClient.connect(torcServer.port);
    using redis = await RawRespClient.connect(redisServer.port);
    for (const [at, hasScans] of [false, true].entries()) {
      const trace = { keys: options.keys, cachedKeys: options.cached, reads: options.reads, hasScans };
      const redisLru = await replayOnRedis(redis, trace);
      const { keys } = redisLru;
      const torcLru = await replayOnTorc(torc, trace, { db: 2 * at, policy: 'allkeys-lru', keys });
      const torcLfu = await replayOnTorc(torc, trace, { db: 2 * at + 1, policy: 'allkeys-lfu', keys });
      rows.push({ hasScans, torcLru, torcLfu, redisLru, exactLru: { hitRate: exactLruHitRate(trace, keys), keys } });
    }
  } finally {
    await Promise.all([torcServer.stop(), redisServer.stop()]);
  }
  const cell = ({ hitRate, keys }: CacheResult): string => `${(100 * hitRate).toFixed(1)} % with ${keys} keys`;
  const cells = rows.map(({ hasScans, torcLru, torcLfu, redisLru, exactLru }) => [
    hasScans ? 'with scans' : 'Zipf',
    ...[torcLru, torcLfu, redisLru, exactLru].map(cell),
  ]);
  console.log(
    renderTable(['trace', 'torc allkeys-lru', 'torc allkeys-lfu', `${software} allkeys-lru`, 'exact LRU'], cells),
  );
  writeResult(options.jsonFile, { bench: 'cache', redis: software, keys: options.keys, reads: options.reads, rows });
}
