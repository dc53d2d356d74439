/** A pipeline's reads of one key take effect in order, although they do not wait for each other. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import type { RoutedRequest } from '@torc/ring/request';
import { NEEDS_DISK_ERROR } from '@torc/storage/read/needs-disk';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { encodeRespCommand } from '@torc/wire/resp/encode-command';
import { sendPipeline } from '@torc/sim/workloads/list-client';
import { bytesToText } from '@torc/sim/cluster/buckets';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { memberAt } from '../collections/stored-lists.ts';

interface Ring {
  readonly world: ClusterWorld;
  readonly leader: SimMember;
  readonly follower: SimMember;
}

async function ringWithKey(): Promise<Ring> {
  const { world } = await SimRing.start({ ...SMALL_SHARDED, cruelty: 0 });
  await sendPipeline(world, memberAt(world, 0), 'SET key old');
  const leader = world.members.find(({ actor, running }) => running.router.leaderOf(0) === actor) ?? assert.fail();
  return { world, leader, follower: world.members.find((member) => member !== leader) ?? assert.fail() };
}

/** Sends a pipeline whose first read waits for the leader's disk while the key changes. Returns the values read. */
async function readDuringWrite(t: TestContext, ring: Ring, member: SimMember, lines: string[]): Promise<string[]> {
  const { world, leader } = ring;
  const { engine } = leader.running.node;
  const connection = member.connectRaw();
  // A connection's first routed command runs alone.
  connection.send(encodeRespCommand(['TORC.GET', 'key', 'LEVEL', 'all']));
  await world.until(() => connection.received.length === 1);

  let endLoad = (): void => {};
  const load = t.mock.method(engine, 'load');
  load.mock.mockImplementationOnce(() => new Promise((resolve) => (endLoad = resolve)));
  t.mock.method(engine, 'read').mock.mockImplementationOnce(() => {
    throw NEEDS_DISK_ERROR;
  });
  for (const line of lines) connection.send(encodeRespCommand(line.split(' ')));
  await world.until(() => load.mock.callCount() > 0, { stepMs: 10 });
  await world.pass(50);
  assert.deepEqual(await sendPipeline(world, leader, 'SET key new'), ['OK']);
  endLoad();
  await world.until(() => connection.received.length === 1 + lines.length);
  const replies = connection.received.slice(1).flat();
  return replies
    .filter((reply) => reply instanceof Uint8Array)
    .map(bytesToText)
    .filter((reply) => reply === 'old' || reply === 'new');
}

for (const [what, through, lines] of [
  ['a read through a follower', 'follower', ['GET key', 'GET key', 'GET key']],
  ["a read on the leader's fast path", 'leader', ['TORC.GET key LEVEL all', 'GET key', 'GET key']],
  ['an MGET after a GET', 'follower', ['GET key', 'MGET key key']],
  ['a GET after an MGET', 'follower', ['MGET key key', 'GET key']],
] as const) {
  test(`in a pipeline, ${what} does not overtake an earlier read that waits for the disk`, async (t) => {
    const ring = await ringWithKey();
    assert.deepEqual(await readDuringWrite(t, ring, ring[through], [...lines]), ['new', 'new', 'new']);
  });
}

test('pipelined reads of one key are forwarded concurrently', async (t) => {
  const { world, follower } = await ringWithKey();
  const { router } = follower.running;
  const run = router.run.bind(router);
  const sent: RoutedRequest[] = [];
  let maxCount = 0;
  t.mock.method(router, 'run', (request: RoutedRequest) => {
    sent.push(request);
    maxCount = Math.max(maxCount, sent.filter(({ isFinished: isOver }) => !isOver).length);
    run(request);
  });
  const lines = Array.from({ length: 40 }, (_, at) => (at % 2 === 0 ? 'GET key' : 'TORC.GET key'));
  assert.equal((await sendPipeline(world, follower, ...lines)).length, lines.length);
  assert.ok(maxCount >= 20, `${maxCount} reads at once`);
});
