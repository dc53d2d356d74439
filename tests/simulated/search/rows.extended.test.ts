/** The rows of search indexes, crossed with the other mechanisms of a ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_LIMITS } from '@torc/node/limits';
import { problemOfRows } from '@torc/sim/checkers/index-rows';
import { ClusterRun } from '@torc/sim/cluster/cluster-run';
import { checkStoredSizes } from '@torc/sim/cluster/eviction/stored-sizes';
import { type Pipeline, SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';

const CREATE = 'FT.CREATE i ON HASH PREFIX 1 d SCHEMA color TAG';
const RED = 'FT.SEARCH i @color:{red} LIMIT 0 0';
const LAYOUTS: Record<string, SimRingOptions> = { unsharded: {}, sharded: { unsharded: [], partitionBits: 2 } };

function writesOf(count: number, prefix = 'd'): string[] {
  return Array.from({ length: count }, (_, n) => `HSET ${prefix}${n} color red`);
}

async function ringWith(count: number, options: SimRingOptions): Promise<[SimRing, Pipeline]> {
  const ring = await SimRing.start(options);
  const ask = ring.pipeline('n1');
  assert.deepEqual((await ask(CREATE, ...writesOf(count), RED)).at(-1), [count]);
  return [ring, ask];
}

async function assertRows(ring: SimRing): Promise<void> {
  await ring.world.pass(3000);
  for (const { id, running } of ring.world.members) assert.equal(problemOfRows(running.node, 0), undefined, id);
}

for (const [layout, options] of Object.entries(LAYOUTS)) {
  test(`a budget counts the rows, and eviction deletes them: ${layout}`, async () => {
    const [ring, ask] = await ringWith(100, options);
    await ask('TORC.DB CACHE 0 300000 allkeys-lru');
    for (let round = 0; round < 10; round += 1) await ask(...writesOf(300, `d${round}:`));
    assert.deepEqual(await checkStoredSizes(ring.world, 0), []);
    const [size, found] = await ask('DBSIZE', RED);
    assert.ok(Number(size) > 500 && Number(size) < 3000, `${String(size)} keys`);
    assert.deepEqual(found, [size]);
    await assertRows(ring);
  });

  test(`flush marks free the rows, and the feed names only the documents: ${layout}`, async () => {
    const [ring, ask] = await ringWith(1200, options);
    assert.deepEqual(await ask('FLUSHDB', CREATE, ...writesOf(1), RED), ['OK', 'OK', 1, [1]]);
    await assertRows(ring);
    assert.doesNotMatch(String(await ask('TORC.FEED START')), /^-/);
    const [cursor] = await ask('TORC.FEED CURSOR');
    const [, changes] = await ask('HSET d0 color tan', `TORC.FEED READ ${String(cursor)}`);
    assert.equal(String(changes).match(/write/g)?.length, 1, String(changes));
  });

  test(`a search fails during a long build, whose progress is shown: ${layout}`, async (t) => {
    const ring = await SimRing.start(options);
    const ask = ring.pipeline('n1');
    await ask(...writesOf(2000));
    let stepsLeft = 14;
    for (const { running } of ring.world.members) {
      const { backgroundWriter } = running.node;
      const write = backgroundWriter.write.bind(backgroundWriter);
      t.mock.method(
        backgroundWriter,
        'write',
        (at: number, work: () => void) => (stepsLeft -= 1) >= 0 && write(at, work),
      );
    }
    const [, search, info, databases] = await ask(CREATE, RED, 'FT.INFO i', 'TORC.DB LIST');
    assert.match(String(search), /^-UNAVAILABLE the index is being built \([1-9]\d %\)/);
    assert.match(String(info), /indexing,1,percent_indexed,0\.\d/);
    assert.match(String(databases), /searchIndexes.{1,30}progress\W+0\.\d/);
    stepsLeft = Infinity;
    assert.deepEqual(await ask(RED), [[2000]]);
    assert.match(String(await ask('FT.INFO i')), /num_docs,2000,.*indexing,0,percent_indexed,1/);
  });

  test(`a replica answers at level one without a majority: ${layout}`, async () => {
    const [ring, ask] = await ringWith(50, options);
    await ring.world.pass(500);
    ring.cutOff('n1');
    assert.deepEqual((await ask('TORC.LEVEL READ one', RED))[1], [50]);
  });
}

test('a write whose pending rows exceed its entry has the index built again', async () => {
  const [ring, ask] = await ringWith(1, { limits: { ...DEFAULT_LIMITS, changeBytes: 16_000 } });
  const replies = await ask('MULTI', ...writesOf(100), 'EXEC', RED);
  assert.deepEqual(replies.at(-1), [100]);
  assert.equal(ring.probe.counts.get('search: rows exceed an entry'), 1);
  await assertRows(ring);
});

test('a leader that lacks a definition keeps its index complete', async (t) => {
  const [ring, ask] = await ringWith(10, {});
  const { indexes } = ring.node(ring.leader('d') as string).node;
  const known = indexes.document.value;
  const mocks = [
    t.mock.method(indexes, 'refresh', async () => false),
    t.mock.method(indexes.document, 'merge', async () => {}),
  ];
  indexes.document.replace([]);
  await ask('HSET d0 color tan', 'DEL d1', 'HSET other color red', 'HSET d-new color red');
  await ring.world.pass(1000);
  assert.equal(ring.probe.counts.get('search: pending row'), 4);
  for (const { mock } of mocks) mock.restore();
  indexes.document.replace(known);
  assert.deepEqual(await ask(RED), [[9]]);
  await assertRows(ring);
});

test('a flush in a transaction keeps the index, which then has only the later documents', async () => {
  const [ring, ask] = await ringWith(200, {});
  assert.deepEqual((await ask('MULTI', 'FLUSHDB', ...writesOf(2, 'd-new'), 'EXEC', RED)).at(-1), [2]);
  await assertRows(ring);
});

for (const seed of [1, 2]) {
  test(`searches keep their promises under faults, moves, flushes and changes of the layout: seed ${seed}`, async () => {
    const plan = { seed, operations: 800, pace: 'dense', faults: 6, hasSearch: true, hasEpisodes: false } as const;
    const { violations, reached } = await new ClusterRun({
      ...plan,
      hasFlushes: seed === 1,
      changesLayout: true,
      hasCollections: false,
    }).run();
    assert.deepEqual(violations, []);
    assert.ok((reached.get('judged: searches') ?? 0) > 20);
  });
}
