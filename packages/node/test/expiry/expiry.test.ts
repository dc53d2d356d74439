/** Tests that expiry is exact to the millisecond, uses a clock that never goes back, and is permanent. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { EAGER_PURGE_OPTIONS, NodeWorld } from '@torc/testkit/node-world';

const HOUR_MS = 3_600_000;

async function opened(): Promise<NodeWorld> {
  const world = new NodeWorld();
  await world.open();
  return world;
}

test('a value is readable until the last millisecond before its expiry time, and not after', async () => {
  const world = await opened();
  world.write('a', 'v', { expiresAtMs: world.node.wallMs() + 50 });
  world.write('past', 'v', { expiresAtMs: world.node.wallMs() });
  assert.equal(world.value('past'), undefined);
  await world.pass(49);
  assert.equal(world.value('a'), 'v');
  await world.pass(1);
  assert.equal(world.value('a'), undefined);
});

test('when the wall clock is set back, expired keys stay expired and new keys still expire on time', async () => {
  const world = await opened();
  world.write('a', 'v', { expiresAtMs: world.node.wallMs() + 50 });
  await world.pass(60);
  assert.equal(world.value('a'), undefined);
  world.clock.jumpWall(-HOUR_MS);
  assert.equal(world.value('a'), undefined);
  world.write('b', 'v', { expiresAtMs: world.node.wallMs() + 50 });
  await world.pass(49);
  assert.equal(world.value('b'), 'v');
  await world.pass(1);
  assert.equal(world.value('b'), undefined);
  assert.equal(world.value('a'), undefined);
});

test('an expired key stays expired after a restart with the wall clock set back', async () => {
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    const world = await opened();
    world.write('a', 'v', { expiresAtMs: world.node.wallMs() + 50 });
    await world.pass(60_000);
    world.node.keyspace.prepare();
    world.write('b', 'later');
    await world.turn();
    await world.restart(mode, -HOUR_MS);
    assert.equal(world.value('a'), undefined, mode);
    assert.equal(world.value('b'), 'later');
  }
});

test('repeated quick restarts do not advance the expiry clock, so no key expires early', async () => {
  const world = await opened();
  const expiresAtMs = world.node.wallMs() + 60_000;
  world.write('a', 'v', { expiresAtMs });
  await world.turn();
  for (let restartIndex = 0; restartIndex < 20; restartIndex += 1) {
    world.node.keyspace.prepare();
    world.write('other', String(restartIndex));
    await world.pass(10);
    await world.restart();
    assert.equal(world.value('a'), 'v', `after ${restartIndex + 1} restarts`);
    assert.equal(world.node.wallMs(), world.clock.wallMs(), `after ${restartIndex + 1} restarts`);
  }
});

test('a write whose version vector has a timestamp far in the future does not make other keys expire', async () => {
  const world = await opened();
  world.write('a', 'v', { expiresAtMs: world.node.wallMs() + 60_000 });
  const ahead = world.write('b', '1') + 4096 * HOUR_MS * 24;
  world.write('b', '2', { context: [{ actor: 7, since: ahead, upto: ahead }] });
  await world.turn();
  assert.equal(world.value('a'), 'v');
  await world.restart();
  assert.equal(world.value('a'), 'v');
});

test('an expiry time up to 2^53 - 1 is stored exactly, and the key stays readable', async () => {
  const world = await opened();
  for (const expiresAtMs of [2 ** 31, 2 ** 32, 2 ** 32 + 1].map((ms) => ms + 1_800_000_000_000)) {
    world.write(`k${expiresAtMs}`, 'v', { expiresAtMs });
    assert.equal(world.value(`k${expiresAtMs}`), 'v');
  }
  world.write('a', 'v', { expiresAtMs: Number.MAX_SAFE_INTEGER });
  await world.turn();
  await world.restart();
  assert.equal(world.record('a')?.siblings[0]?.expiresAtMs, Number.MAX_SAFE_INTEGER);
  assert.equal(world.value('a'), 'v');
});

test('under last-write-wins, an older sibling does not become visible when the newest one expires', async () => {
  const world = await opened();
  world.write('a', 'older', { context: [] });
  world.write('a', 'newer', { context: [], expiresAtMs: world.node.wallMs() + 10 });
  assert.equal(world.value('a'), 'newer');
  await world.pass(10);
  assert.equal(world.value('a'), undefined);
  assert.equal(world.record('a')?.siblings.length, 2);
});

/** Creates a world in which each flush also purges tombstones and expired values. */
async function forgetting(): Promise<NodeWorld> {
  const world = new NodeWorld();
  await world.open(EAGER_PURGE_OPTIONS);
  return world;
}

test('compaction into the bottom level purges deleted and expired records permanently', async () => {
  for (const mode of UNSYNCED_DATA_LOSS_MODES) {
    const world = await forgetting();
    world.write('deleted', 'v');
    world.write('expired', 'v', { expiresAtMs: world.node.wallMs() + 10 });
    world.write('kept', 'v', { expiresAtMs: world.node.wallMs() + HOUR_MS });
    await world.turn();
    assert.ok(world.remove('deleted'));
    await world.pass(20);
    assert.equal(world.valueCount, 2, 'a tombstone is no value, what has expired still counts');
    await world.flush();
    assert.equal(world.valueCount, 1);
    await world.restart(mode, -HOUR_MS, EAGER_PURGE_OPTIONS);
    assert.equal(world.valueCount, 1);
    for (const key of ['deleted', 'expired'])
      assert.deepEqual([world.value(key), world.record(key)], [undefined, undefined]);
    assert.equal(world.value('kept'), 'v');
  }
});

test('a flush keeps a tombstone while an older table still holds a value of the key', async () => {
  const world = await opened();
  world.write('a', 'v');
  await world.flush();
  assert.ok(world.remove('a'));
  await world.flush();
  assert.equal(world.node.figures().engine.runs, 2);
  assert.notEqual(world.record('a'), undefined);
  await world.restart();
  assert.equal(world.value('a'), undefined);
  assert.equal(world.valueCount, 0);
});

test("after a restart with the wall clock set back, the node's time is not before a purged key's expiry", async () => {
  const world = await forgetting();
  world.write('a', 'v', { expiresAtMs: world.node.wallMs() + 2000 });
  world.clock.jumpWall(-HOUR_MS);
  await world.pass(3000);
  const forgottenMs = world.node.wallMs();
  await world.flush();
  await world.restart('dropped', 0, EAGER_PURGE_OPTIONS);
  assert.equal(world.record('a'), undefined);
  assert.ok(world.node.wallMs() >= forgottenMs);
});

test('a key that is written again after its tombstone was purged starts a new version vector', async () => {
  const world = await forgetting();
  world.write('a', 'v');
  world.remove('a');
  await world.flush();
  const stamp = world.write('a', 'again');
  assert.deepEqual(world.record('a')?.vector, [{ actor: 1, since: stamp, upto: stamp }]);
});

test('compaction does not purge a record with several siblings when the newest one has expired', async () => {
  const world = await forgetting();
  world.write('a', 'unseen', { context: [] });
  world.write('a', 'short', { context: [], expiresAtMs: world.node.wallMs() + 10 });
  await world.pass(20);
  await world.flush();
  await world.restart('dropped', 0, EAGER_PURGE_OPTIONS);
  assert.equal(world.record('a')?.siblings.length, 2);
});

test('if the wall clock jumps an hour ahead and back, expiry time stays ahead until an hour of downtime', async () => {
  const world = await opened();
  world.clock.jumpWall(HOUR_MS);
  world.node.keyspace.prepare();
  world.write('a', 'v');
  await world.turn();
  world.clock.jumpWall(-HOUR_MS);
  await world.pass(60_000);
  assert.equal(world.node.clockAheadMs(), HOUR_MS);
  await world.restart('dropped', 0);
  const aheadMs = world.node.clockAheadMs();
  assert.ok(aheadMs > 0 && aheadMs <= HOUR_MS, `${aheadMs} ms`);
  await world.restart('dropped', HOUR_MS);
  assert.equal(world.node.clockAheadMs(), 0);
});

test('a cached tombstone that compaction has dropped does not hide a later write', async () => {
  const world = await opened();
  world.write('a', 'v');
  world.remove('a');
  await world.scheduler.settle(world.node.flush());
  await world.restart('dropped', 0, EAGER_PURGE_OPTIONS);
  const value = (key: string) => world.node.withLoaded(() => world.value(key));
  assert.equal(value('a'), undefined);
  assert.equal(world.node.engine.parts.records.count, 1, 'the tombstone is in the record cache');
  world.write('other', 'v');
  await world.flush();
  // After a write of a new key, the next lookup checks the filter of known keys first and skips the cache.
  world.write('new', 'v');
  world.write('a', 'again');
  await world.flush();
  world.write('other', 'v');
  await world.flush();
  assert.equal(value('a'), 'again');
});
