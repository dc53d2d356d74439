/** With `--key-scope node`, a client that asks every master finds every key, and hears each event once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type PlainReply, SimRing } from '@torc/testkit/sim-ring';
import { SHARDED } from '../../support/sharded-ring.ts';

const KEYS = Array.from({ length: 300 }, (_, n) => `key:${n}`).sort();

async function filledRing(): Promise<SimRing> {
  const ring = await SimRing.start({ ...SHARDED, partitionBits: 4, keyScope: 'node' });
  await ring.world.pass(15_000);
  await ring.pipeline('n1')(...KEYS.map((key) => `SET ${key} v`));
  return ring;
}

async function scan(ring: SimRing, ...names: readonly string[]): Promise<string[]> {
  const keys: string[] = [];
  for (const name of names) {
    const ask = ring.pipeline(name);
    let cursor = '0';
    do {
      const [page] = (await ask(`SCAN ${cursor} COUNT 50`)) as [[string, string[]]];
      cursor = page[0];
      keys.push(...page[1]);
    } while (cursor !== '0');
  }
  return keys.sort();
}

async function quiesce(ring: SimRing, name: string, forMs: number): Promise<void> {
  await ring.pipeline('n1')(`TORC.QUIESCE ${name} ${forMs}`);
  await ring.world.pass(15_000);
}

function distinct(keys: readonly string[]): string[] {
  return [...new Set(keys)].sort();
}

test('CLUSTER SLOTS lists each node as a master before it lists it as a replica, as redis-py needs', async () => {
  const ring = await filledRing();
  const [ranges] = (await ring.pipeline('n1')('CLUSTER SLOTS')) as [[number, number, ...[string][]][]];
  const roles = new Map<string, string>();
  for (const [, , ...nodes] of ranges) {
    for (const [at, [host]] of nodes.entries()) roles.set(host, roles.get(host) ?? (at === 0 ? 'master' : 'replica'));
  }
  assert.deepEqual([...roles.values()], ['master', 'master', 'master']);
  assert.equal(ranges.at(-1)?.length, 2 + 3, 'later ranges list their replicas');
});

test('scanning node by node returns each key exactly once if no leader changes', async () => {
  assert.deepEqual(await scan(await filledRing(), 'n1', 'n2', 'n3'), KEYS);
});

test('DBSIZE, KEYS and RANDOMKEY on each node see the same keys as its SCAN', async () => {
  const ring = await filledRing();
  for (const name of ['n1', 'n2', 'n3']) {
    const own = await scan(ring, name);
    const replies = await ring.pipeline(name)('DBSIZE', 'KEYS *', 'RANDOMKEY');
    const [size, keys, random] = replies as [number, string[], string];
    assert.deepEqual([size, keys.sort()], [own.length, own]);
    assert.ok(own.includes(random), random);
  }
});

test('scanning node by node misses no key when leadership moves to a node that was already scanned', async () => {
  const ring = await filledRing();
  const first = await scan(ring, 'n1');
  await quiesce(ring, 'n2', 3_600_000);
  assert.deepEqual(distinct([...first, ...(await scan(ring, 'n2', 'n3'))]), KEYS);
  const sizes = [];
  for (const name of ['n1', 'n2', 'n3'] as const) sizes.push(...(await ring.pipeline(name)('DBSIZE')));
  assert.equal(
    (sizes as number[]).reduce((sum, size) => sum + size),
    KEYS.length,
  );
});

test('scanning node by node misses no key if a node becomes a master midway, and a later scan is exact', async () => {
  const ring = await filledRing();
  await quiesce(ring, 'n2', 3_600_000);
  const first = await scan(ring, 'n1');
  await quiesce(ring, 'n2', 0);
  assert.deepEqual(distinct([...first, ...(await scan(ring, 'n3'))]), KEYS);
  await ring.world.pass(600_000);
  assert.deepEqual(await scan(ring, 'n1', 'n2', 'n3'), KEYS);
});

test('each keyspace event is delivered on exactly one node, and a published message on all', async () => {
  const ring = await filledRing();
  const writer = ring.pipeline('n1');
  assert.deepEqual(await writer('CONFIG SET notify-keyspace-events E$'), ['OK']);
  const heard: PlainReply[][] = [];
  for (const name of ['n1', 'n2', 'n3']) {
    const payloads: PlainReply[] = [];
    const subscriber = ring.pipeline(name, (push) => payloads.push((push as string[])[2] ?? null));
    await subscriber('SUBSCRIBE __keyevent@0__:set', 'SUBSCRIBE end');
    heard.push(payloads);
  }
  assert.deepEqual(await writer('PUBSUB NUMSUB end'), [['end', 1]]);
  await writer(...KEYS.map((key) => `SET ${key} v`), 'PUBLISH end end');
  await ring.world.pass(1000);
  for (const payloads of heard) assert.ok(payloads.pop() === 'end' && payloads.length > 0);
  assert.deepEqual((heard.flat() as string[]).sort(), KEYS);
});
