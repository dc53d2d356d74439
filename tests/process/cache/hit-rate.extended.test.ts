/** Compares the hit rate with that of Redis 8. `npm run bench -- cache` does the same at a larger size. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replayOnRedis, replayOnTorc } from '@torc/testkit/cache-trace';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { findRedisServerOfVersion, RedisProcess } from '@torc/testkit/processes/redis-process';
import { TorcProcess } from '@torc/testkit/processes/torc-process';

const REDIS_8 = findRedisServerOfVersion('redis-server', '8.8', 'TORC_REDIS_8');

test("allkeys-lru has at least the hit rate of Redis's, with and without scans", {
  skip: REDIS_8.missing,
}, async (t) => {
  await using torcServer = await TorcProcess.start('--sync-every', '100', '--memtable', '1mb');
  await using redisServer = await RedisProcess.startProgram(REDIS_8.program);
  using torc = await RawRespClient.connect(torcServer.port);
  using redis = await RawRespClient.connect(redisServer.port);
  for (const [db, hasScans] of [false, true].entries()) {
    const trace = { keys: 100_000, cachedKeys: 5000, reads: 60_000, hasScans };
    const theirs = await replayOnRedis(redis, trace);
    const ours = await replayOnTorc(torc, trace, { db, policy: 'allkeys-lru', keys: theirs.keys });
    const both = JSON.stringify({ hasScans, ours, theirs });
    t.diagnostic(both);
    assert.ok(ours.keys <= 1.05 * theirs.keys && ours.hitRate >= theirs.hitRate, both);
  }
});
