/** Only the queries of Sentinel's clients make a former master close its connections, and ROLE say `slave`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';
import { ONE_PARTITION, quiesce } from '../../support/sharded-ring.ts';

const MASTERS = 'SENTINEL MASTERS';
const ADDRESS = 'SENTINEL GET-MASTER-ADDR-BY-NAME mymaster';
const QUERIES = [ADDRESS, 'SENTINEL MASTER mymaster', 'SENTINEL SLAVES mymaster'];
const INSIGHT = 'CLIENT SETNAME redisinsight-common-658a47c1';

/** Quiesces the master, and returns whether a client with a fixed address has kept its connection. */
async function keepsWorker(ring: SimRing): Promise<boolean> {
  const worker = ring.openSocket('n1', () => {});
  worker.receive(Buffer.from('GET key\r\n'));
  await ring.world.pass(100);
  await quiesce(ring, 'n1', 60_000);
  await ring.world.pass(2000);
  return !worker.destroyed;
}

test('probes, exporters and operators get answers, and change nothing', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  for (const commands of [
    ['CLIENT SETINFO lib-name SE.Redis-DC', MASTERS],
    ['CLIENT SETNAME web1(SE.Redis-v2.6.66)', MASTERS],
    ['CLIENT SETNAME web1', 'CONFIG GET databases', MASTERS],
    ['CLIENT SETNAME redis_exporter', MASTERS, ...QUERIES],
    ['COMMAND DOCS', MASTERS, ...QUERIES],
    [INSIGHT, ...QUERIES],
    ['SENTINEL CKQUORUM mymaster', 'SENTINEL MYID', 'SENTINEL SENTINELS mymaster', 'INFO', 'ROLE'],
  ]) {
    for (const reply of await ring.pipeline('n3')(...commands)) assert.doesNotMatch(String(reply), /^-/);
  }
  assert.deepEqual(await ring.pipeline('n2')('ROLE'), [['master', 0, []]]);
  assert.ok(await keepsWorker(ring));
});

test('Redis Insight does not take the client port for a Sentinel', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  assert.match(String((await ring.pipeline('n3')(INSIGHT, MASTERS))[1]), /^-ERR this port serves data/);
  assert.ok(await keepsWorker(ring));
});

for (const [client, commands] of [
  ['StackExchange.Redis', ['CLIENT SETINFO lib-name SE.Redis', 'CONFIG GET databases', MASTERS, ADDRESS]],
  ['redis-py', ['CLIENT SETINFO lib-name redis-py', MASTERS]],
] as const) {
  test(`a former master closes its connections after ${client} has looked for it`, async () => {
    const ring = await SimRing.start(ONE_PARTITION);
    await ring.pipeline('n3')(...commands);
    assert.equal(await keepsWorker(ring), false);
  });
}
