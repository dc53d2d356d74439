/** Every way to read a key counts as one hit or miss, and as one read on the node that evicts the key. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { cluster, open, type Store } from 'torc';
import { connect } from 'torc/client';

type Read = (store: Store, key: string) => Promise<unknown>;

const GET = "return redis.call('GET', KEYS[1])";
/** The second number counts the misses of other keys. */
const READS: Record<string, readonly [read: Read, otherMisses?: number]> = {
  GET: [(store, key) => store.command(['GET', key])],
  get: [(store, key) => store.get(key)],
  read: [(store, key) => store.read(key, { level: 'strict' })],
  batch: [(store, key) => store.batch([{ do: 'get', key }])],
  session: [(store, key) => store.session().get(key)],
  siblings: [(store, key) => store.command(['TORC.SIBLINGS', key])],
  view: [(store, key) => store.json().get(key)],
  update: [(store, key) => store.json().update(key, () => undefined)],
  getMany: [(store, key) => store.json().getMany([key, 'absent']), 1],
  script: [(store, key) => store.eval(GET, { keys: [key] })],
  'script across slots': [(store, key) => store.eval(GET, { keys: [key, 'absent'] })],
  'script across slots, led elsewhere': [(store, key) => store.eval(GET.replace('1', '2'), { keys: ['absent', key] })],
  LCS: [(store, key) => store.command(['LCS', key, 'absent']), 1],
  'get at level one': [(store, key) => store.get(key, { level: 'one' })],
  'view at level one': [(store, key) => store.json().get(key, { level: 'one' })],
};

/** `admins` has a connection to each node. Each of the `stores` reads once. */
async function checkReads(stores: readonly Store[], admins: readonly Store[]): Promise<void> {
  const [first] = admins as [Store];
  const lookups = async (): Promise<number[]> => {
    const infos = await Promise.all(admins.map(async (admin) => String(await admin.command(['INFO', 'stats']))));
    const sumOf = (name: string): number =>
      infos.reduce((sum, info) => sum + Number(new RegExp(`keyspace_${name}:(\\d+)`).exec(info)?.[1]), 0);
    return [sumOf('hits'), sumOf('misses')];
  };
  const [found, expected]: [Record<string, unknown>, Record<string, unknown>] = [{}, {}];
  for (const [key, [read, otherMisses = 0]] of Object.entries(READS)) {
    const frequency = async (): Promise<number> => Number(await first.command(['OBJECT', 'FREQ', key]));
    await first.put(key, '1');
    await first.get(key, { level: 'all' });
    const [[hits = 0, misses = 0], frequencyBefore] = [await lookups(), await frequency()];
    for (const store of stores) await read(store, key);
    for (let waits = 0; waits < 50 && (await frequency()) < frequencyBefore + stores.length; waits += 1)
      await sleep(20);
    const reads = (await frequency()) - frequencyBefore;
    for (const store of stores) await read(store, `${key}, absent`);
    const [hitsAfter = 0, missesAfter = 0] = await lookups();
    found[key] = { reads, hits: hitsAfter - hits, misses: missesAfter - misses };
    expected[key] = { reads: stores.length, hits: stores.length, misses: stores.length * (1 + 2 * otherMisses) };
  }
  assert.deepEqual(found, expected);
}

it('an embedded node counts the reads of the library and of its clients alike', async () => {
  await using store = await open({ maxmemoryBytes: 1e9, maxmemoryPolicy: 'allkeys-lfu', timeoutMs: 30_000 });
  await using admin = await connect({ url: (await store.listen()).url, timeoutMs: 30_000 });
  await checkReads([store, admin], [admin]);
});

it("in a sharded ring, a key's leader learns of all reads, also of those that followers serve", async (t) => {
  await using ring = await cluster({ nodes: 3, sharded: [0], timeoutMs: 30_000 });
  await ring.listen();
  const admins: Store[] = [];
  t.after(() => Promise.all(admins.map((admin) => admin.close())));
  for (const node of ring.nodes)
    admins.push(await connect({ url: (await node.listen()).url, discover: false, timeoutMs: 30_000 }));
  await admins[0]?.command(['CONFIG', 'SET', 'maxmemory', 1e9, 'maxmemory-policy', 'allkeys-lfu']);
  for (const admin of admins)
    while (!String(await admin.command(['INFO', 'memory'])).includes('allkeys-lfu')) await sleep(20);
  await checkReads([...ring.nodes.map(({ store }) => store), ...admins], admins);
});

it('keys that are read constantly with get are not evicted', async () => {
  await using store = await open({ maxmemoryBytes: 1e6, maxmemoryPolicy: 'allkeys-lru', timeoutMs: 30_000 });
  const batchOf = (name: string) => Array.from({ length: 50 }, (_, at) => [`${name}:${at}`, 'x'.repeat(1000)] as const);
  await store.putMany(batchOf('hot'));
  for (let round = 0; round < 80; round += 1) {
    await store.putMany(batchOf(String(round)));
    for (const [key] of batchOf('hot')) assert.ok(await store.get(key), `${key} was evicted`);
    await sleep(5);
  }
});
