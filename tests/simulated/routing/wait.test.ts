/** WAIT on a ring returns when enough followers have the connection's writes on disk, or at its timeout. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Pipeline, type PlainReply, SimRing } from '@torc/testkit/sim-ring';
import { ONE_PARTITION, SHARDED } from '../../support/sharded-ring.ts';

/** Sends the commands. Returns the last reply, and the virtual time in ms until all were answered. */
async function timed(ring: SimRing, ask: Pipeline, ...commands: string[]): Promise<[PlainReply | undefined, number]> {
  const beganMs = ring.world.scheduler.nowMs();
  const replies = await ask(...commands);
  return [replies.at(-1), ring.world.scheduler.nowMs() - beganMs];
}

// One of n1 and n2 leads and the other follows. n4 has no replica.
for (const at of ['n1', 'n2', 'n4'] as const) {
  test(`WAIT on ${at} waits for the slower follower`, async () => {
    const ring = await SimRing.start({ ...ONE_PARTITION, nodes: 4 });
    const ask = ring.pipeline(at);
    assert.deepEqual(await ask('SET k 1', 'WAIT 2 3000'), ['OK', 2]);
    ring.sim('n3').clock.block(1500);
    const [count, tookMs] = await timed(ring, ask, 'SET k 2', 'WAIT 2 0');
    assert.equal(count, 2);
    assert.ok(tookMs >= 1500 && tookMs < 1700, `${tookMs} ms`);
  });

  test(`WAIT on ${at} returns the count reached so far at its timeout`, async () => {
    const ring = await SimRing.start({ ...ONE_PARTITION, nodes: 4 });
    const ask = ring.pipeline(at);
    ring.sim('n3').crash('process');
    const [count, tookMs] = await timed(ring, ask, 'SET k 1', 'WAIT 2 2500');
    assert.equal(count, 1);
    assert.ok(tookMs >= 2500 && tookMs < 2600, `${tookMs} ms`);
    assert.deepEqual(await ask('WAIT 2 100'), [1], 'a second WAIT is about the same write');
    await ring.startNode('n3');
    assert.deepEqual(await ask('WAIT 2 10000'), [2]);
  });
}

test('WAIT reports the lowest follower count among all writes since the previous WAIT', async () => {
  const ring = await SimRing.start({ ...SHARDED, nodes: 4, partitionBits: 4 });
  const ask = ring.pipeline('n1');
  const [ranges] = (await ask('CLUSTER SLOTS')) as [[number, number, ...[string][]][]];
  const keys = Array.from({ length: 40 }, (_, n) => `k${n}`);
  const slots = (await ask(...keys.map((key) => `CLUSTER KEYSLOT ${key}`))) as number[];
  const isOnN4 = (slot: number): boolean =>
    ranges.some(([from, to, ...nodes]) => from <= slot && slot <= to && nodes.flat().includes('n4'));
  const [onN4, elsewhere] = [keys[slots.findIndex(isOnN4)], keys[slots.findIndex((slot) => !isOnN4(slot))]];
  ring.sim('n4').crash('process');
  await ring.world.pass(3000);
  assert.deepEqual(await ask(`SET ${elsewhere} 1`, 'WAIT 2 500'), ['OK', 2]);
  assert.deepEqual(await ask(`SET ${onN4} 1`, `SET ${elsewhere} 2`, 'WAIT 2 500'), ['OK', 'OK', 1]);
});

test('WAIT counts the followers of a transaction, an MSET and a write at consistency level ONE', async () => {
  const ring = await SimRing.start({ ...SHARDED, partitionBits: 4 });
  const ask = ring.pipeline('n2');
  for (const commands of [['MULTI', 'INCR n', 'EXEC'], ['MSET a 1 b 2 c 3'], ['TORC.LEVEL WRITE one', 'SET k v']]) {
    assert.equal((await ask(...commands, 'WAIT 2 3000')).at(-1), 2, commands.join());
  }
});

test('WAIT returns at once for more followers than exist, inside MULTI, or without a write', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  const ask = ring.pipeline('n1');
  assert.deepEqual(await timed(ring, ask, 'WAIT 2 0'), [2, 0]);
  ring.sim('n3').crash('process');
  await ask('SET k v');
  assert.deepEqual(await timed(ring, ask, 'WAIT 3 0'), [1, 0]);
  assert.deepEqual(await timed(ring, ask, 'MULTI', 'WAIT 2 0', 'EXEC'), [[1], 0]);
});

test('WAIT with a timeout of 0 returns after a minute', async () => {
  const ring = await SimRing.start(ONE_PARTITION);
  ring.sim('n3').crash('process');
  const waiting = ring.pipeline('n2');
  await waiting('SET k v');
  const [count, tookMs] = await timed(ring, waiting, 'WAIT 2 0');
  assert.deepEqual([count, Math.round(tookMs / 1000)], [1, 60]);
});
