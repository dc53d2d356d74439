/** The zones that clients are told, and the choice of a replica while the nearest is slow or unusable. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';
import { ONE_PARTITION } from '../../support/sharded-ring.ts';
import { startZonedRing, timeReads } from './zoned-ring.ts';

test("a node reports its zone under Valkey's names, if it has one", async () => {
  const questions = ['CONFIG GET availability-zone', 'INFO server', 'HELLO', 'CLUSTER SLOTS'];
  const { ring } = await startZonedRing();
  const [setting, info, hello, slots] = await ring.pipeline('b1')(...questions);
  assert.deepEqual(setting, ['availability-zone', 'b']);
  assert.match(String(info), /^availability_zone:b\r$/m);
  assert.match(String(hello), /,availability_zone,b$/);
  assert.match(JSON.stringify(slots), /\["c2",7379,"\w+",\["availability-zone","c"\]\]/);

  const [unset, ...others] = await (await SimRing.start(ONE_PARTITION)).pipeline('n1')(...questions);
  assert.deepEqual(unset, ['availability-zone', '']);
  assert.doesNotMatch(String(others), /availability/);
});

test('the delay adapts to a near replica that is always slow', async () => {
  const { ring, keys } = await startZonedRing();
  const { replicaReads } = ring.node('a1').router.counts;
  const ask = ring.pipeline('a1');
  await ask('TORC.LEVEL READ one');
  ring.world.network.slow(['a1'], ['a2'], { latencyFactor: 30 });
  await timeReads(ring, ask, keys);
  const whileLearning = replicaReads['other-zone'];
  assert.ok(whileLearning > 0);
  await timeReads(ring, ask, keys);
  assert.equal(replicaReads['other-zone'], whileLearning);
});

test('a read reaches the last replica if the two others hang', async () => {
  const { ring, keys } = await startZonedRing();
  const ask = ring.pipeline('a1');
  await ask('TORC.LEVEL READ one');
  ring.cutOff('a2', 'b1', 'b2');
  assert.ok(Math.max(...(await timeReads(ring, ask, keys))) < 80);
});

test('no read fails or misses its key while the near replica crashes and returns with an empty disk', async () => {
  const { ring, keys } = await startZonedRing();
  const ask = ring.pipeline('a1');
  await ask('TORC.LEVEL READ one');
  ring.sim('a2').crash('process');
  await timeReads(ring, ask, keys);
  ring.sim('a2').loseDisk();
  ring.world.disableRelays();
  // The cut keeps its replicas from being rebuilt.
  ring.world.network.cut(['a2'], ['b1', 'b2', 'c1', 'c2']);
  await ring.startNode('a2');
  await ring.world.pass(2000);
  const { replicaReads } = ring.node('a1').router.counts;
  const before = replicaReads['same-zone'];
  assert.ok(Math.max(...(await timeReads(ring, ask, keys))) < 10, 'a refusal ends the delay');
  assert.ok(replicaReads['same-zone'] > before);
});

test('a scan at level one needs no other zone', async () => {
  const { ring, keys } = await startZonedRing();
  const ask = ring.pipeline('a1');
  await ask('TORC.LEVEL READ one');
  ring.world.network.slow(['a1'], ['b1', 'b2', 'c1', 'c2'], { latencyFactor: 100 });
  const { clock } = ring.sim('a1');
  const startMs = clock.monotonicMs();
  const [found] = await ask('KEYS *');
  assert.deepEqual(new Set(found as string[]), new Set(keys));
  assert.ok(clock.monotonicMs() - startMs < 20, `${clock.monotonicMs() - startMs} ms`);
});
