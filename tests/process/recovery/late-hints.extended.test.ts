/**
 * A member accepts writes alone and stops. The others then delete, flush and evict those keys, which must stay gone.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const CACHE_DB = 2;

test('hints that arrive late undo no delete, flush or eviction', { timeout: 300_000 }, async () => {
  await using ring = await TorcRing.start({ flags: ['--partitions', '64', '--without-majority', 'serve'] });
  const [first, second, holder] = [ring.node(1), ring.node(2), ring.node(3)];
  const cli = async ({ port }: { port: number }, db: number, ...commands: string[]): Promise<string> => {
    const { text } = await ring.run(`printf '%s\\n' '${commands.join("' '")}' | redis-cli -p ${port} -n ${db}`, 0);
    return text.trim().split(/\n+/).join(' ');
  };
  const horizonMs = (): number =>
    Number(/^horizon\.\d+ (\d+)/m.exec(readFileSync(join(first.folder, 'eviction'), 'utf8'))?.[1] ?? 0);
  await waitUntilReplicasCaughtUp(ring.nodes);
  assert.match(await cli(first, 0, `TORC.DB CACHE ${CACHE_DB} 1mb allkeys-lru`), /^\[/);

  await Promise.all([first.stop(), second.stop()]);
  assert.equal(await cli(holder, 0, 'SET session x', 'SET kept x'), 'OK OK');
  for (const db of [1, CACHE_DB]) assert.equal(await cli(holder, db, 'SET page old'), 'OK');
  assert.match(await cli(holder, 3, 'FLUSHDB'), /^UNAVAILABLE .*a flush needs the leaders/);
  await holder.stop();

  await Promise.all([first.restart(), second.restart()]);
  await until('a leader serves', 60_000, async () => (await cli(first, CACHE_DB, 'APPEND page new')).length === 1);
  assert.equal(await cli(first, 0, 'DEL session'), '0');
  assert.equal(await cli(first, 1, 'FLUSHDB'), 'OK');
  assert.equal(await cli(first, CACHE_DB, 'DEL page'), '1');
  const deletedMs = Date.now();
  // The eviction horizon rises after 4 MiB of tombstones, which long keys reach soon.
  const load = `redis-benchmark -p ${first.port} --dbnum ${CACHE_DB} -q -n 2000 -P 16 -c 2 -r 100000000`;
  await until('the horizon passes the delete', 120_000, async () => {
    await ring.run(`${load} SET ${'k'.repeat(1000)}__rand_int__ v && sleep 1`, 0);
    return horizonMs() > deletedMs;
  });
  // It compacts the members that are up, and fails for the third.
  await ring.run('torc compact', 1, first);
  assert.match(await cli(first, 0, `TORC.DB CACHE ${CACHE_DB} 0 noeviction`), /^\[/);

  await Promise.all([first.stop(), second.stop()]);
  await holder.restart();
  assert.equal(await cli(holder, CACHE_DB, 'SET later new'), 'OK');
  await Promise.all([first.restart(), second.restart()]);
  await ring.run("until torc hints --json | jq -e '.hints == [] and .unknown == []'; do sleep 0.5; done", 0);
  assert.equal(await cli(first, 0, 'KEYS *'), 'kept');
  assert.equal(await cli(first, 1, 'DBSIZE'), '0');
  assert.equal(await cli(first, CACHE_DB, 'EXISTS page', 'GET later'), '0 new');
});
