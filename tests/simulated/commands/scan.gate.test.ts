/**
 * Tests cluster-wide scans: paging, cursors and errors. Scans under faults are covered by the random simulation runs.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import type { RingScan } from '@torc/ring/scan/ring-scan';
import { routesToPreferredLeaders } from '@torc/control/status/readiness';
import { LWW_DB, nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';
import type { SimRequest } from '@torc/sim/cluster/requests';

interface Scanned {
  readonly keys: readonly string[];
  readonly pages: number;
  readonly maxPageKeys: number;
}

async function scanAll(
  cluster: SimRing,
  ids: readonly string[],
  count: number,
  betweenPages?: () => Promise<void>,
): Promise<Scanned> {
  const keys: string[] = [];
  let cursor = 0;
  let maxPageKeys = 0;
  for (let pages = 1; pages < 2000; pages += 1) {
    const id = ids[pages % ids.length] as string;
    const deadlineMs = cluster.sim(id).clock.monotonicMs() + 2500;
    const ask = { bucket: LWW_DB, cursor, count, level: 'quorum' as const, deadlineMs };
    const page = await cluster.world.settle(cluster.node(id).scans.page(ask));
    assert.ok(page.outcome === 'scanned', JSON.stringify(page));
    assert.ok(Number.isSafeInteger(page.cursor) && page.cursor >= 0);
    keys.push(...page.keys.map((key) => String.fromCharCode(...key)));
    maxPageKeys = Math.max(maxPageKeys, page.keys.length);
    cursor = page.cursor;
    if (cursor === 0) return { keys, pages, maxPageKeys };
    await betweenPages?.();
  }
  throw new Error('a scan does not end');
}

function ring(seed: string, partitionBits = 3): Promise<SimRing> {
  return SimRing.start({ ...TINY_SHARDED, seed, members: nodesInDc('a', 4), partitionBits });
}

async function writeAll(cluster: SimRing, names: readonly string[], more: Partial<SimRequest> = {}): Promise<void> {
  // Few at a time: a simulated node has memory for a few dozen writes, and must flush them before the next ones.
  for (let at = 0; at < names.length; at += 20) {
    const writes = names.slice(at, at + 20).map((name) => cluster.startWrite('a1', name, 'value', 'strict', more));
    for (const { outcome, code } of await cluster.world.settle(Promise.all(writes)))
      assert.equal(outcome, 'applied', code);
    const engines = cluster.world.members.flatMap(({ member }) => member?.node.engine ?? []);
    await cluster.world.until(() => engines.every(({ parts }) => parts.memtables.frozen.length === 0), { stepMs: 5 });
  }
}

test('a scan of an idle ring returns every key once, at any page size, when continued on different nodes', async () => {
  const cluster = await ring('still');
  const names = Array.from({ length: 150 }, (_, n) => `key ${n}`);
  names.push(...Array.from({ length: 150 }, (_, n) => `{tag}${n}`), '', '{', '__proto__');
  await writeAll(cluster, names);
  for (const count of [1, 7, 100, 4096]) {
    const { keys } = await scanAll(cluster, ['a1', 'a2', 'a3', 'a4'], count);
    assert.deepEqual([...keys].sort(), [...names].sort(), `pages of ${count}`);
  }
});

test('an open scan returns every key although the partitions are split', async () => {
  const members = nodesInDc('a', 4);
  const cluster = await SimRing.start({ ...TINY_SHARDED, members, partitionBits: 1, partitionsPerMember: 2 });
  const { world } = cluster;
  const names = Array.from({ length: 100 }, (_, n) => `key ${n}`);
  await writeAll(cluster, names);
  const bitsByPage: number[] = [];
  const { keys } = await scanAll(cluster, ['a1', 'a2', 'a3', 'a4'], 7, async () => {
    if (bitsByPage.push(world.topology.partitionBits) > 1) return;
    await world.until(() => world.topology.partitionBits === 3);
  });
  assert.deepEqual(bitsByPage.slice(0, 2), [1, 3]);
  assert.deepEqual(keys.toSorted(), names.toSorted());
});

test('a scan of an empty sharded database takes a few round trips, not one for each partition', async () => {
  const cluster = await SimRing.start({ unsharded: [], partitionBits: 6, hasFixedLatency: true });
  const { world } = cluster;
  await world.until(() => world.members.every(({ running }) => routesToPreferredLeaders(running)));
  const beganMs = world.scheduler.nowMs();
  assert.deepEqual(await cluster.pipeline('n1')('SCAN 0'), [['0', []]]);
  const roundTrips = (world.scheduler.nowMs() - beganMs) / 2;
  assert.ok(roundTrips < 16, `${roundTrips} round trips for 64 partitions`);
});

test('a scan pages through one large hash tag, with a cursor that is valid on every node', async () => {
  const cluster = await ring('large tag');
  const names = Array.from({ length: 2500 }, (_, n) => `{user:1}${n}`);
  const [first] = names.map((name) => ringPositionOf(asciiBytes(name), 0, name.length));
  assert.ok(names.every((name) => ringPositionOf(asciiBytes(name), 0, name.length) === first));
  await writeAll(cluster, names);
  const { keys, pages, maxPageKeys } = await scanAll(cluster, ['a1', 'a2', 'a3', 'a4'], 10);
  assert.deepEqual([...keys].sort(), [...names].sort());
  assert.ok(pages >= 3 && maxPageKeys <= 2 * 1024, `${pages} pages, of ${maxPageKeys} keys at most`);
});

test('after a replica was isolated, a scan omits deleted and expired keys and returns new ones', async () => {
  const cluster = await ring('deleted', 1);
  const names = Array.from({ length: 240 }, (_, n) => `key ${n}`);
  const fresh = Array.from({ length: 120 }, (_, n) => `fresh ${n}`);
  await writeAll(cluster, names, { level: 'all' });
  const cut = cluster.world.network.isolate([cluster.sim('a2').host]);
  await cluster.world.pass(1500);
  await writeAll(cluster, names.slice(0, 90), { value: undefined });
  await writeAll(cluster, names.slice(90, 120), { expiresAtMs: cluster.node('a1').node.wallMs() + 1000 });
  await writeAll(cluster, fresh);
  cut.heal();
  await cluster.world.pass(3000);
  const expected = [...names.slice(120), ...fresh].sort();
  for (const count of [5, 40]) {
    const { keys } = await scanAll(cluster, ['a2', 'a1'], count);
    assert.deepEqual([...new Set(keys)].sort(), expected);
  }
});

test('a scan is rejected for an invalid cursor, database or level, and without enough replicas', async () => {
  const cluster = await ring('rejected');
  await writeAll(cluster, ['a', 'b', 'c']);
  const ask = { bucket: LWW_DB, count: 10, level: 'quorum' as const };
  const at = async (cursor: number, more: object = {}): Promise<string> => {
    const deadlineMs = cluster.sim('a1').clock.monotonicMs() + 2500;
    const page = await cluster.world.settle(cluster.node('a1').scans.page({ ...ask, cursor, deadlineMs, ...more }));
    return page.outcome === 'rejected' ? page.code : page.outcome;
  };
  assert.equal(await at(-1), 'bad-cursor');
  assert.equal(await at(2 ** 53), 'bad-cursor');
  assert.equal(await at(0, { bucket: 7 }), 'no-bucket');
  assert.equal(await at(0, { level: 9 }), 'level-impossible');
  cluster.world.network.isolate([cluster.sim('a1').host]);
  await cluster.world.pass(1500);
  assert.equal(await at(0, { level: 'strict' }), 'unavailable');
});

test('a scan that hits corruption in a large hash tag on its only replica fails instead of looping', async () => {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 'tag', members: nodesInDc('a', 1), replicaCount: 1 });
  await writeAll(
    cluster,
    Array.from({ length: 1200 }, (_, n) => `{tag}${n}`),
  );
  const { clock, disk } = cluster.sim('a1');
  const pageAt = (cursor: number): ReturnType<RingScan['page']> => {
    const deadlineMs = clock.monotonicMs() + 2500;
    return cluster.world.settle(
      cluster.node('a1').scans.page({ bucket: LWW_DB, cursor, count: 10, level: 'one', deadlineMs }),
    );
  };
  await cluster.world.pass(3000);
  const first = await pageAt(0);
  assert.ok(first.outcome === 'scanned' && first.cursor !== 0 && first.keys.length < 1200);
  // The keys that the first page has read ahead expire, so the next one reads the disk.
  await cluster.world.pass(15_000);
  for (const { path, sizeBytes } of disk.inspect()) if (/^table-\d+$/.test(path)) disk.flipBit(path, sizeBytes >> 2, 0);
  for (let call = 0; call < 3; call += 1) {
    const page = await pageAt(first.cursor);
    assert.equal(page.outcome === 'rejected' ? page.code : page.outcome, 'damaged', `call ${call}`);
  }
});
