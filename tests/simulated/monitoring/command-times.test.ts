/** The slow log and the command statistics count all of a command's work, and none of its waits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Pipeline, type PlainReply, SimRing } from '@torc/testkit/sim-ring';
import { ONE_PARTITION } from '../../support/sharded-ring.ts';

/** Too long for the main thread. In a simulated worker, each of its commands takes about a millisecond or more. */
const script = (keys: string): string =>
  `EVAL "for i = 1, 40 do redis.call('INCR', KEYS[1]) end for i = 1, 3e6 do end" ${keys}`;

async function slowCommands(send: Pipeline): Promise<string[]> {
  const [entries] = await send('SLOWLOG GET');
  return (entries as PlainReply[][]).map((entry) => String((entry[3] as PlainReply[])[0]));
}

async function totalUs(send: Pipeline, name: string): Promise<number> {
  const [text] = await send('INFO commandstats');
  return Number(new RegExp(`cmdstat_${name}:calls=\\d+,usec=(\\d+)`).exec(String(text))?.[1]);
}

test('a ring logs slow work, but not waits', async (t) => {
  const ring = await SimRing.start({ ...ONE_PARTITION, hasFixedLatency: true });
  const leader = ring.leader('k') ?? assert.fail();
  const [atLeader, elsewhere] = [ring.pipeline(leader), ring.pipeline(leader === 'n1' ? 'n2' : 'n1')];
  for (const send of [atLeader, elsewhere]) await send('CONFIG SET slowlog-log-slower-than 1000');
  t.beforeEach(async () => {
    for (const send of [atLeader, elsewhere]) await send('SLOWLOG RESET', 'CONFIG RESETSTAT');
  });

  await t.test('a script in a worker', async () => {
    for (const send of [atLeader, elsewhere]) {
      await send(script('1 k'));
      assert.deepEqual(await slowCommands(send), ['EVAL']);
      assert.ok((await totalUs(send, 'eval')) >= 1000);
    }
  });

  await t.test('a transaction', async () => {
    await elsewhere('MULTI', 'SET k 0', script('1 k'), 'EXEC');
    assert.deepEqual([await slowCommands(elsewhere), await slowCommands(atLeader)], [['EXEC'], ['EVAL']]);
    assert.ok((await totalUs(elsewhere, 'exec')) >= 1000);
  });

  await t.test('scans and flushes', async () => {
    await elsewhere('KEYS *', 'SCAN 0', 'FLUSHALL');
    assert.deepEqual(await slowCommands(elsewhere), ['FLUSHALL', 'SCAN', 'KEYS']);
  });

  await t.test('blocked commands, and a command that waits for a script', async () => {
    await elsewhere('BLPOP list 0.1', 'SET k 1', 'WAIT 2 100', 'PUBSUB CHANNELS');
    ring.openSocket(leader, () => {}).receive(Buffer.from(`${script('1 k')}\r\n`));
    await ring.world.pass(2);
    await elsewhere('INCR k');
    assert.deepEqual(await slowCommands(elsewhere), []);
  });

  await t.test('the calls of scripts do not distort the percentiles', async () => {
    const replies = await atLeader('GET k', `EVAL "redis.call('GET', KEYS[1])" 1 k`, 'INFO latencystats');
    assert.match(String(replies[2]), /latency_percentiles_usec_get:p50=1,p99=1,p99.9=1\r/);
  });
});
