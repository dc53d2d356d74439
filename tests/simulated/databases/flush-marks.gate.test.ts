/** FLUSHDB of a large database on a standalone node, together with the features that must agree with it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCollections } from '@torc/node/collector/check-collections';
import { FORMAT_VERSION_OF_RELEASE_0_4 } from '@torc/storage/commit-log/frame';
import { collectionPageBucketOf } from '@torc/storage/key';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld, type RespWorldOptions } from '../../support/simulated-server/resp-world.ts';

const LARGE = 2000;
const ELEMENTS = Array.from({ length: 300 }, (_, n) => `element-${n}`.padEnd(40, '.')).join(' ');

async function answer(world: RespWorld, client: PlainClient, ...commands: string[]): Promise<string[]> {
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length >= commands.length, 10_000));
  return client.replies.splice(0);
}

function ask(world: RespWorld, ...commands: string[]): Promise<string[]> {
  return answer(world, new PlainClient(world), ...commands);
}

async function fill(world: RespWorld, count: number, value = 'v'): Promise<void> {
  for (let first = 0; first < count; first += 1000) {
    const pairs = Array.from({ length: Math.min(1000, count - first) }, (_, n) => `k${first + n} ${value}`);
    assert.deepEqual(await ask(world, `MSET ${pairs.join(' ')}`), ['OK']);
  }
}

async function filled(count = LARGE, options: RespWorldOptions = {}): Promise<RespWorld> {
  const world = await RespWorld.open({ ...options, hasLedger: false });
  await fill(world, count);
  return world;
}

async function freeAll({ node, scheduler }: RespWorld): Promise<void> {
  assert.ok(node.engine.flushMarks.any, 'the records must still be hidden');
  assert.ok(await scheduler.runUntil(() => !node.engine.flushMarks.any, 60_000));
}

test('a flush of few keys writes one batch of tombstones, and raises no format', async () => {
  const world = await filled(1024);
  const { engine } = world.node;
  const { openBatch, publishedRecords } = engine;
  assert.deepEqual(await ask(world, 'FLUSHDB', 'DBSIZE'), ['OK', '0']);
  assert.deepEqual([engine.openBatch - openBatch, engine.publishedRecords - publishedRecords], [1, 1024]);
  assert.ok(engine.formatVersion < FORMAT_VERSION_OF_RELEASE_0_4);
});

test('the work before the reply does not grow with the keys, and their space comes back', async () => {
  const work: unknown[] = [];
  for (const count of [LARGE, 20 * LARGE]) {
    const world = await RespWorld.open({
      hasLedger: false,
      engine: { segmentBytes: 1 << 20, codec: 0, bottomCodec: 0 },
    });
    const { node, scheduler } = world;
    const { engine } = node;
    await fill(world, count, 'v'.repeat(200));
    await scheduler.settle(node.flush());
    await scheduler.runFor(1000);
    const figures = (): number[] => [engine.publishedRecords, node.figures().engine.blockReads];
    const [before, usedBytes] = [figures(), world.disk.usedBytes()];
    assert.deepEqual(await ask(world, 'FLUSHDB ASYNC', 'DBSIZE'), ['OK', '0']);
    work.push(figures().map((figure, at) => figure - (before[at] as number)));
    assert.equal(engine.formatVersion, FORMAT_VERSION_OF_RELEASE_0_4);
    await freeAll(world);
    assert.deepEqual([engine.valueCount(0), node.figures().flush.freedRecords], [0, count]);
    await scheduler.runFor(30_000);
    if (count > LARGE) assert.ok(world.disk.usedBytes() < usedBytes / 4, `${world.disk.usedBytes()} of ${usedBytes}`);
  }
  assert.deepEqual(work, [
    [1024, 0],
    [1024, 0],
  ]);
});

test('all commands see only the later keys, before and after the records are freed', async () => {
  const world = await filled();
  await ask(world, `RPUSH list ${ELEMENTS}`, `SADD set ${ELEMENTS}`, 'SET volatile v PX 50', 'SELECT 1', 'SET other 1');
  await world.scheduler.settle(world.node.flush());
  await ask(world, 'SET k1 in-memory', 'SETBIT bits 999999 1', 'SETBIT bits 7 1');
  const writes = [
    'INCR k1',
    'SETNX k2 new',
    'RPUSH list new',
    'DEL k3',
    'EXPIRE k4 9',
    'RENAME k5 x',
    'SET k6 v',
    'DEL k6',
  ];
  assert.deepEqual(await ask(world, 'FLUSHDB', ...writes), [
    'OK',
    '1',
    '1',
    '1',
    '0',
    '0',
    'ERR no such key',
    'OK',
    '1',
  ]);
  assert.deepEqual(await ask(world, 'SETBIT bits 999999 0', 'BITCOUNT bits', 'DEL bits'), ['0', '0', '1']);
  const check = async (): Promise<void> => {
    const reads = [
      'DBSIZE',
      'MGET k0 k1 k2',
      'LRANGE list 0 -1',
      'TYPE set',
      'KEYS k[01]',
      'SCAN 0 MATCH l* COUNT 9999',
    ];
    assert.deepEqual(await ask(world, ...reads), ['3', '[null, 1, new]', '[new]', 'none', '[k1]', '[0, [list]]']);
    const [random, info, ...rest] = await ask(
      world,
      'RANDOMKEY',
      'INFO keyspace',
      'MULTI',
      'DBSIZE',
      'KEYS s*',
      'EXEC',
    );
    assert.match(`${random} ${rest.at(-1)}`, /^(k1|k2|list) \[3, \[]]$/);
    assert.match(info ?? '', /db0:keys=3,expires=0.*db1:keys=1,/s);
    assert.deepEqual(checkCollections(world.node.engine).broken, []);
  };
  await check();
  await freeAll(world);
  await check();
  await world.scheduler.runFor(1000);
  const { engine } = world.node;
  assert.deepEqual([engine.valueCount(0), engine.valueCount(collectionPageBucketOf(0))], [3, 0]);
  assert.equal(world.node.figures().expiredKeys, 0);
});

test('SWAPDB, and FLUSHDB in a transaction, leave hidden keys hidden', async () => {
  const world = await filled();
  const replies = await ask(world, 'FLUSHALL', 'SET k1 new', 'SWAPDB 0 1', 'DBSIZE', 'SELECT 1', 'KEYS *');
  assert.deepEqual(replies.slice(3), ['0', 'OK', '[k1]']);
  const inTransaction = await ask(world, 'SET k2 new', 'MULTI', 'FLUSHDB', 'SET k3 new', 'EXEC', 'DBSIZE', 'KEYS *');
  assert.deepEqual(inTransaction.slice(-2), ['1', '[k3]']);
  await freeAll(world);
  assert.deepEqual(await ask(world, 'DBSIZE', 'KEYS *'), ['1', '[k3]']);
});

test('EXEC fails if a watched key was flushed, also if it was created after WATCH', async () => {
  const world = await filled();
  const [existing, created, later] = [new PlainClient(world), new PlainClient(world), new PlainClient(world)];
  await answer(world, existing, 'WATCH k1');
  await answer(world, created, 'WATCH fresh');
  await ask(world, 'SET fresh 1', 'FLUSHDB');
  await answer(world, later, 'WATCH k1');
  assert.equal((await answer(world, created, 'MULTI', 'PING', 'EXEC')).at(-1), 'nothing');
  await freeAll(world);
  assert.equal((await answer(world, existing, 'MULTI', 'PING', 'EXEC')).at(-1), 'nothing');
  assert.equal((await answer(world, later, 'MULTI', 'PING', 'EXEC')).at(-1), '[PONG]');
});

test('a flush unblocks a reader of a consumer group, and resets tracking clients', async () => {
  const world = await filled();
  const [reader, tracker] = [new PlainClient(world), new PlainClient(world)];
  await ask(world, 'XGROUP CREATE stream group $ MKSTREAM');
  reader.send('XREADGROUP GROUP group me BLOCK 0 STREAMS stream >');
  await answer(world, tracker, 'HELLO 3', 'CLIENT TRACKING on', 'GET k1');
  await ask(world, 'FLUSHDB');
  await world.scheduler.runFor(20);
  assert.match(reader.replies.join(), /^(UNBLOCKED|NOGROUP)/);
  assert.match(tracker.replies.join(), /invalidate/);
});

test('a long command that began before a flush does not store its result after it', async () => {
  const world = await filled(LARGE, { always: ['command-runs-long', 'tiny-slices'] });
  const copier = new PlainClient(world);
  await ask(world, `SADD set ${ELEMENTS}`);
  copier.send('SUNIONSTORE copy set');
  assert.ok(await world.scheduler.runUntil(() => world.node.keyLocks.any, 1000));
  await ask(world, 'FLUSHDB');
  await freeAll(world);
  assert.deepEqual([...copier.replies, ...(await ask(world, 'DBSIZE'))], ['0', '0']);
});

test('a flush does not restart a long command in another database', async () => {
  const world = await filled(LARGE, { always: ['command-runs-long', 'tiny-slices'] });
  const copier = new PlainClient(world);
  await answer(world, copier, 'SELECT 1', `SADD set ${ELEMENTS}`);
  copier.send('SUNIONSTORE copy set');
  assert.ok(await world.scheduler.runUntil(() => world.node.keyLocks.any, 1000));
  const [lock] = world.node.keyLocks.all;
  await world.scheduler.settle(world.node.flushDatabases([0], undefined));
  assert.ok(await world.scheduler.runUntil(() => copier.replies.length > 0, 10_000));
  assert.deepEqual([lock?.end, ...copier.replies], ['released', '300']);
});

test('flushes before every test of a suite free their records, and let optimistic transactions succeed', async () => {
  const world = await filled();
  const client = new PlainClient(world);
  for (let round = 0; round < 12; round += 1) {
    assert.deepEqual(await answer(world, client, 'FLUSHALL', 'DBSIZE'), ['OK', '0']);
    await answer(world, client, 'WATCH k1 other');
    await world.scheduler.runFor(40);
    assert.equal((await answer(world, client, 'MULTI', 'INCR k1', 'EXEC')).at(-1), '[1]');
    if (round % 3 === 0) await fill(world, LARGE, '7');
    assert.ok(world.node.engine.valueCount(0) <= LARGE);
  }
  await world.scheduler.runFor(1000);
  assert.deepEqual([world.node.engine.flushMarks.any, world.node.engine.valueCount(0)], [false, 1]);
});

test('a full budget is free at once, and then counts only the later keys', async () => {
  const world = await filled();
  await ask(world, `RPUSH list ${ELEMENTS}`, 'CONFIG SET maxmemory 50000');
  const usedBytes = (): number | null | undefined => world.node.evictor.status().budgets[0]?.liveBytes;
  assert.match((await ask(world, 'SET k1 new')).join(), /^OOM/);
  assert.deepEqual(await ask(world, 'FLUSHDB', 'SET k1 new'), ['OK', 'OK']);
  const oneKeyBytes = 'k1new'.length + 52;
  assert.equal(usedBytes(), oneKeyBytes);
  await freeAll(world);
  await world.scheduler.runFor(5000);
  assert.equal(usedBytes(), oneKeyBytes);
});

test('a flush that a full disk rejects hides nothing, and works once there is room', async () => {
  const world = await filled();
  await ask(world, 'FLUSHDB');
  await freeAll(world);
  await fill(world, LARGE);
  world.fill(0);
  assert.match((await ask(world, 'FLUSHDB')).join(), /^DISKFULL/);
  assert.deepEqual(await ask(world, 'DBSIZE', 'GET k1'), [String(LARGE), 'v']);
  world.disk.capacityBytes = Infinity;
  await world.scheduler.runFor(5000);
  assert.deepEqual(await ask(world, 'FLUSHDB', 'DBSIZE'), ['OK', '0']);
});

test('a backup that begins after a flush has no hidden key or page', async () => {
  const world = await filled();
  const client = new PlainClient(world);
  const replies = await answer(
    world,
    client,
    `RPUSH list ${ELEMENTS}`,
    'FLUSHDB',
    'SET k1 new',
    'TORC.BACKUP OPEN 0 0',
  );
  const [snapshot] = /[\da-f-]{36}/.exec(replies.join()) ?? [];
  const batch = (await answer(world, client, `TORC.BACKUP DIGESTS 0 0 ${snapshot} 0`)).join();
  assert.ok(world.node.engine.flushMarks.any);
  // After the digests, the reply has the batch's totals, and last the number of keys in each database.
  assert.ok(batch.endsWith(', 1, 10, 1, [[0, 1]]]'), batch);
});
