/** A ring created with 16 partitions gets a fourth member under load, and splits into 64 partitions. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Cluster } from 'ioredis';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { type Reply, replyToText } from '@torc/testkit/clients/reply-reader';
import { TorcRing, fetchTorcProcessStatus } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';

const KEYS = Array.from({ length: 500 }, (_, at) => `kept:${at}`);

/** Adds the keys of one SCAN page to `seen`, and returns the next cursor. */
async function scanPage(client: RawRespClient, cursor: string, seen: Set<string>): Promise<string> {
  const [next, keys] = (await client.command('SCAN', cursor, 'MATCH', 'kept:*', 'COUNT', '50')) as [Reply, Reply[]];
  for (const key of keys) seen.add(replyToText(key));
  return replyToText(next);
}

test('an open SCAN returns every key although the partitions are split while clients write', {
  timeout: 240_000,
}, async (t) => {
  await using ring = await TorcRing.start({ layout: 'sharded', flags: ['--partitions', '16'] });
  const n1 = ring.node('n1');
  const partitions = async (): Promise<number | undefined> => (await fetchTorcProcessStatus(n1)).ring?.partitions;
  assert.equal(await partitions(), 16);
  using client = await RawRespClient.connect(n1.port);
  for (const key of KEYS) assert.equal(await client.command('SET', key, key), 'OK');
  const seen = new Set<string>();
  let cursor = await scanPage(client, '0', seen);
  assert.notEqual(cursor, '0');
  const load = new ReadVerifyingWorkload({ ports: () => ring.servingPorts, clients: 4, thinkMs: 5, valueBytes: 100 });
  t.after(() => load.stop());

  const n4 = await ring.standby('n4');
  await ring.run(`torc add 127.0.0.1:${n4.port} --yes`);
  await n4.ready();
  await until('there are 64 partitions', 60_000, async () => (await partitions()) === 64);
  await ring.run('torc converge --timeout 1m');
  await load.check();
  assert.deepEqual(load.violations, []);

  while (cursor !== '0') cursor = await scanPage(client, cursor, seen);
  assert.deepEqual([...seen].toSorted(), KEYS.toSorted());
  await ring.waitForKeyCount(KEYS.length + load.keys);
  assert.equal(await client.command('DBSIZE'), KEYS.length + load.keys);
  assert.deepEqual(((await client.command('MGET', ...KEYS)) as Reply[]).map(replyToText), KEYS);
  await ring.run('torc verify');

  const cluster = new Cluster([{ host: '127.0.0.1', port: n4.port }], { slotsRefreshTimeout: 10_000 });
  t.after(() => cluster.disconnect());
  assert.deepEqual(await Promise.all(KEYS.map((key) => cluster.get(key))), KEYS);
  assert.equal(cluster.slots.filter((nodes) => nodes.length > 0).length, 16_384);
});
