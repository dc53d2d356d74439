/**
 * Tests background expiry on a standalone node: expired values are deleted without a client reading them, and no other
 * values are deleted.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { UNSYNCED_DATA_LOSS_MODES } from '@torc/sim/disk/loss';
import { asBytes, NodeWorld, TEST_NODE_OPTIONS } from '@torc/testkit/node-world';

const HOUR_MS = 3_600_000;
const VALUE = 'v'.repeat(100);

async function opened(options = TEST_NODE_OPTIONS, cruelty = 0, seed = 1): Promise<NodeWorld> {
  const world = new NodeWorld(seed);
  await world.open(options, cruelty);
  return world;
}

/** `ttlMs` gives the lifetime of each key, or 0 for none. */
async function fill(world: NodeWorld, count: number, ttlMs: (n: number) => number): Promise<void> {
  const nowMs = world.node.wallMs();
  for (let n = 0; n < count; n += 1) {
    world.node.withLoaded(() => world.write(`k${n}`, VALUE, { expiresAtMs: ttlMs(n) && nowMs + ttlMs(n) }));
    if (n % 500 === 499) await world.turn();
  }
  await world.turn();
}

for (const place of ['the memtable', 'tables', 'the log of an earlier start'] as const) {
  test(`expired keys in ${place} are replaced within seconds by tombstones with the same write id`, async () => {
    const world = await opened();
    await fill(world, 3000, (n) => [5000, HOUR_MS, 0][n % 3] as number);
    const dot = world.record('k0')?.siblings[0]?.dot;
    if (place === 'tables') await world.flush();
    if (place !== 'the memtable') await world.restart();
    await world.pass(3000);
    assert.equal(world.valueCount, 3000);
    await world.pass(3600);
    assert.equal(world.valueCount, 2000);
    assert.equal(world.node.figures().expiredKeys, 1000);
    assert.deepEqual(world.record('k0')?.siblings, [{ dot, tombstone: true, value: new Uint8Array(0) }]);
  });
}

test('a key whose expiry was extended or removed survives the expiry of its old version', async () => {
  const world = await opened();
  for (const key of ['extended', 'persistent', 'shortened']) {
    world.write(key, 'old', { expiresAtMs: world.node.wallMs() + (key === 'shortened' ? HOUR_MS : 3000) });
  }
  await world.flush();
  world.write('extended', 'new', { expiresAtMs: world.node.wallMs() + HOUR_MS });
  world.write('persistent', 'new');
  world.write('shortened', 'new', { expiresAtMs: world.node.wallMs() + HOUR_MS });
  await world.pass(1000);
  // The new value has the same size as the old one, so it overwrites the entry in place.
  world.write('shortened', 'now', { expiresAtMs: world.node.wallMs() + 10 });
  await world.pass(5000);
  assert.deepEqual([world.value('extended'), world.value('persistent'), world.valueCount], ['new', 'new', 2]);
});

test('the sweep sets no timer while no key has an expiry, and resumes when one is written', async () => {
  const world = await opened();
  for (let round = 0; round < 2; round += 1) {
    await fill(world, 10, () => 3000);
    await world.scheduler.runUntilIdle();
    assert.equal(world.valueCount, 0);
  }
});

test('each sibling (concurrent value) of a key is deleted at its own expiry time', async () => {
  const world = await opened();
  for (const ttlMs of [1000, 5000, HOUR_MS]) {
    world.write('a', String(ttlMs), { context: [], expiresAtMs: world.node.wallMs() + ttlMs });
  }
  const tombstones = () => world.record('a')?.siblings.map(({ tombstone }) => tombstone === true);
  await world.pass(3000);
  assert.deepEqual(tombstones(), [false, false, true]);
  await world.pass(3000);
  assert.deepEqual(tombstones(), [false, true, true]);
});

test("deleting a key's already expired sibling value does not abort a script that has locked the key", async () => {
  const world = await opened();
  for (const ttlMs of [10, 1000]) {
    world.write('a', String(ttlMs), { context: [], expiresAtMs: world.node.wallMs() + ttlMs });
  }
  await world.pass(20);
  const lock = world.node.keyLocks.open({ scope: { covers: () => true } });
  await world.pass(3000);
  const tombstones = world.record('a')?.siblings.map(({ tombstone }) => tombstone === true);
  assert.deepEqual([tombstones, lock.end], [[false, true], undefined]);
});

test('after its first pass over a table the sweep reads only blocks with expired keys', async () => {
  const world = await opened({
    ...TEST_NODE_OPTIONS,
    engine: { ...TEST_NODE_OPTIONS.engine, memtableBytes: 8 << 20, codec: 0 },
  });
  // Twenty keys expire, one every ten seconds, among many that expire much later.
  await fill(world, 20_000, (n) => (n % 1000 === 0 ? 10_000 + 10 * n : HOUR_MS));
  await world.flush();
  await world.restart();
  const { blocks, versionSet } = world.node.engine.parts;
  const { uncached: passing } = blocks;
  const peek = passing.peek.bind(passing);
  let visited = 0;
  passing.peek = (owner, handle) => {
    visited += 1;
    return peek(owner, handle);
  };
  await world.pass(8000);
  assert.equal(visited, 0, 'no block is read before the first expiry');
  await world.pass(7000);
  const tableBlocks = versionSet.current.runs[0]?.tables[0]?.placed.meta.blocks ?? 0;
  assert.ok(tableBlocks > 500 && visited >= tableBlocks, `${visited} of ${tableBlocks} blocks`);
  visited = 0;
  await world.pass(200_000);
  assert.equal(world.valueCount, 19_980);
  assert.ok(visited <= 2 * 19, `${visited} blocks for 19 keys: an index block and a data block each`);
});

test('tombstones of expired keys that a full disk rolled back are written again later', async () => {
  const world = await opened();
  await fill(world, 1000, () => 3000);
  await world.flush();
  world.disk.capacityBytes = world.disk.usedBytes() + 4096;
  await world.pass(4000);
  assert.ok(world.node.figures().expiredKeys > 0 && world.valueCount > 0, 'the sweep ran, and the disk refused it');
  world.disk.capacityBytes = Number.POSITIVE_INFINITY;
  await world.pass(8000);
  assert.equal(world.valueCount, 0);
});

test('a damaged block does not prevent the deletion of expired keys in other blocks', async () => {
  const world = await opened({ ...TEST_NODE_OPTIONS, engine: { ...TEST_NODE_OPTIONS.engine, codec: 0 } });
  await fill(world, 2000, () => 5000);
  await world.flush();
  await world.restart();
  world.disk.flipBit(world.node.engine.parts.versionSet.current.runs[0]?.tables[0]?.table.path ?? '', 100, 0);
  await world.pass(8000);
  assert.ok(world.valueCount > 0 && world.valueCount < 50, `${world.valueCount} values are left`);
});

test('FLUSHDB also deletes expired keys that the sweep has not reached yet', async () => {
  const world = await opened();
  await fill(world, 100, (n) => (n < 60 ? 20 : 0));
  await world.pass(20);
  assert.ok(await world.scheduler.settle(world.node.flushDatabases([0], undefined)));
  assert.equal(world.valueCount, 0);
});

test('FLUSHDB deletes a live sibling of a key whose newest sibling has expired', async () => {
  const world = await opened({ ...TEST_NODE_OPTIONS, buckets: [{ name: 'carts', db: 0, conflict: 'siblings' }] });
  world.write('a', 'older', { context: [] });
  world.write('a', 'newer', { context: [], expiresAtMs: world.node.wallMs() + 10 });
  await world.pass(20);
  assert.equal(world.value('a'), 'older');
  await world.scheduler.settle(world.node.flushDatabases([0], undefined));
  assert.equal(world.value('a'), undefined);
});

test('exactly the expired keys are deleted during random writes, flushes, compactions and crashes', async () => {
  const options = {
    ...TEST_NODE_OPTIONS,
    engine: { ...TEST_NODE_OPTIONS.engine, memtableBytes: 16_384, blockBytes: 512 },
  };
  for (let seed = 1; seed <= 6; seed += 1) {
    const world = await opened(options, 0.2, seed);
    const random = world.random.fork('steps');
    const expiries = new Map<string, number>();
    for (let step = 0; step < 1500; step += 1) {
      const key = `k${random.below(400)}`;
      const expiresAtMs = random.chance(0.2) ? 0 : world.node.wallMs() + random.pick([300, 3000, 10_000, HOUR_MS]);
      await world.load(asBytes(key));
      world.node.withLoaded(() => world.write(key, VALUE, { expiresAtMs }));
      expiries.set(key, expiresAtMs || Number.POSITIVE_INFINITY);
      await world.pass(5 + random.below(20));
      if (!random.chance(0.002)) continue;
      world.node.engine.commitNow();
      await world.restart(random.pick(UNSYNCED_DATA_LOSS_MODES), 0, options);
    }
    await world.pass(15_000);
    const live = [...expiries].filter(([, expiresAtMs]) => expiresAtMs > world.node.wallMs());
    assert.equal(world.valueCount, live.length, `seed ${seed}`);
    for (const [key] of live) {
      assert.equal(
        world.node.withLoaded(() => world.value(key)),
        VALUE,
        `seed ${seed}, ${key}`,
      );
    }
  }
});
