/** Feeds and caches on a disk that another program has nearly filled. The engine has its default sizes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { standaloneWarnings } from '@torc/server/health/problems';
import type { NodeStatus } from '@torc/server/status';
import { SimRandom } from '@torc/sim/random';
import { SimRing } from '@torc/testkit/sim-ring';

const MB = 1_000_000;
const ENGINE = { ...DEFAULT_NODE_OPTIONS.engine, reserveBytes: 24 * MB, scrubBytesPerSecond: 0 };
const random = new SimRandom(1);
const INCOMPRESSIBLE = Array.from({ length: 59_000 }, () => random.below(36).toString(36)).join('');

/** Fills a feed with 11.8 MB of names, in 40 steps. */
async function ringWithFeed(nodes: number, key = INCOMPRESSIBLE) {
  const ring = await SimRing.start({ nodes, engine: ENGINE });
  const ask = ring.pipeline('n1');
  const cursors: string[] = [];
  await ask('TORC.FEED START');
  for (let step = 0; step < 40; step += 1) {
    cursors.push(String((await ask('TORC.FEED CURSOR'))[0]));
    for (let n = 0; n < 5; n += 1) await ask(`SET ${key} v`);
    await ring.world.pass(2);
  }
  const keptShare = async (): Promise<number> => {
    const replies = await ask(...cursors.map((cursor) => `TORC.FEED READ ${cursor} COUNT 1`));
    return replies.filter((reply) => Array.isArray(reply)).length / cursors.length;
  };
  return { ring, keptShare };
}

/** Empties the logs first, because an idle node would. */
async function leaveFree(ring: SimRing, id: string, freeBytes: number, flushes = true): Promise<void> {
  const { disk, running } = ring.sim(id);
  if (flushes) await ring.world.settle(running.node.engine.reclaimer.emptyLog());
  disk.capacityBytes = disk.usedBytes() + freeBytes;
}

async function warningsOf(ring: SimRing, id: string): Promise<string> {
  const [status] = await ring.pipeline(id)('TORC.STATUS');
  return standaloneWarnings(JSON.parse(String(status)) as NodeStatus).join('\n');
}

test('a feed loses at most half, which becomes free and is reported', async () => {
  const { ring, keptShare } = await ringWithFeed(1);
  await leaveFree(ring, 'n1', MB);
  await ring.world.pass(120_000);
  const kept = await keptShare();
  assert.ok(kept >= 0.45 && kept < 0.7, `${kept} is kept`);
  assert.ok(ring.sim('n1').disk.freeBytes() > 5 * MB, `${ring.sim('n1').disk.freeBytes()} bytes are free`);
  assert.deepEqual(await ring.pipeline('n1')('SET k v'), ['OK']);
  assert.match(await warningsOf(ring, 'n1'), /short of disk space, so the change feed of database 0 has lost/);
  await ring.world.pass(600_000);
  assert.deepEqual([await keptShare(), await warningsOf(ring, 'n1')], [kept, '']);
});

test('members that are all short of space, with clocks far apart, cut a feed only once', async () => {
  const { ring, keptShare } = await ringWithFeed(3);
  const follower = ring.replicas(INCOMPRESSIBLE).find((id) => id !== ring.leader(INCOMPRESSIBLE)) as string;
  ring.sim(follower).clock.jumpWall(-20_000);
  await ring.world.pass(30_000);
  for (const id of new Set([follower, 'n1', 'n2', 'n3'])) {
    await leaveFree(ring, id, MB);
    await ring.world.pass(900);
  }
  await ring.world.pass(120_000);
  const kept = await keptShare();
  assert.ok(kept >= 0.45 && kept < 0.7, `${kept} is kept`);
  for (const { disk } of ring.world.members) assert.ok(disk.freeBytes() > 5 * MB, `${disk.freeBytes()} bytes are free`);
});

test('a feed is not cut again while a checkpoint keeps its space', async () => {
  const { ring, keptShare } = await ringWithFeed(1);
  const { engine } = ring.node('n1').node;
  await ring.world.settle(engine.flush());
  await ring.world.settle(engine.checkpoint('saved'));
  await leaveFree(ring, 'n1', MB);
  await ring.world.pass(300_000);
  assert.ok((await keptShare()) >= 0.45);
  assert.deepEqual(await ring.pipeline('n1')('SET k v'), ['OK']);
});

test('a feed is kept if a flush frees enough space', async () => {
  for (const key of [INCOMPRESSIBLE, 'k'.repeat(59_000)]) {
    const { ring, keptShare } = await ringWithFeed(1, key);
    await leaveFree(ring, 'n1', MB, false);
    await ring.world.pass(60_000);
    assert.equal(await keptShare(), 1);
  }
});

test('on a full disk, a feed is cut only if that lets writes resume', async () => {
  const { ring, keptShare } = await ringWithFeed(1);
  const { disk, running } = ring.sim('n1');
  await leaveFree(ring, 'n1', 0);
  assert.match(String(await ring.pipeline('n1')(`SET ${INCOMPRESSIBLE} v`, 'SET k v')), /OK|DISKFULL/);
  await ring.world.pass(120_000);
  assert.deepEqual([running.node.engine.isFull, await keptShare()], [true, 1]);
  disk.capacityBytes += 20 * MB;
  await ring.world.pass(120_000);
  assert.equal(running.node.engine.isFull, false);
  assert.ok((await keptShare()) >= 0.3);
});

test('the space of keys that are evicted for lack of it becomes free, and is reported', async () => {
  const ring = await SimRing.start({ nodes: 1, engine: ENGINE });
  const ask = ring.pipeline('n1');
  await ask('CONFIG SET maxmemory-policy allkeys-lru maxmemory 1gb');
  for (let n = 0; n < 200; n += 1) await ask(`SET k${n} ${INCOMPRESSIBLE}`);
  assert.equal(await warningsOf(ring, 'n1'), '');
  await leaveFree(ring, 'n1', MB);
  await ask('SET k v');
  await ring.world.pass(120_000);
  assert.ok(ring.sim('n1').disk.freeBytes() > 10 * MB, `${ring.sim('n1').disk.freeBytes()} bytes are free`);
  assert.match(await warningsOf(ring, 'n1'), /has disk space for only .* of cached data/);
});
