/**
 * Runs the conformance suite of the typed interface on a directory, on a ring in both layouts, and over the network.
 */
import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { type Cluster, cluster, open, type Torc } from 'torc';
import { connect } from 'torc/client';
import { describeChanges } from './changes.ts';
import { describeTypedStore, promptly } from './conformance.ts';
import { describeIndexedViews } from './indexed-views.ts';
import { describeOrderedViews } from './ordered-views.ts';

const timeoutMs = 30_000;

function describeViews(newStore: Parameters<typeof describeTypedStore>[0]): void {
  describe('views', () => describeTypedStore(newStore));
  describe('ordered views', () => describeOrderedViews(newStore));
  describe('indexed views', () => describeIndexedViews(newStore));
  describe('changes', () => describeChanges(newStore));
}

describe('a standalone node', () => {
  let folder: string;
  let torc: Torc;
  before(async () => {
    folder = await mkdtemp(join(tmpdir(), 'torc-typed-'));
    torc = await open(folder, { timeoutMs });
  });
  after(() => torc.close().then(() => rm(folder, { recursive: true })));
  describe('embedded', () => describeViews(() => torc.bucket('default')));
  describe('over the network', () => describeViews(async () => connect({ ...(await torc.listen()), timeoutMs })));
});

it('find fetches smaller pages if its values exceed the limit of a reply', async () => {
  await using store = await open({ timeoutMs });
  const view = store.json<{ n: number; text: string }>('k').withIndexes({ n: 'number' });
  const text = 'x'.repeat(7 * 1024 * 1024);
  for (let n = 0; n < 10; n += 1) await view.put(String(n), { n: -n, text });
  const found = await view.find({}, { orderBy: 'n', limit: 16 }).toArray();
  assert.equal(found.map(([id, value]) => value.text === text && id).join(''), '9876543210');
});

describe('a ring', () => {
  let ring: Cluster;
  let url: string;
  let turn = 0;
  before(async () => {
    ring = await cluster({ nodes: 3, sharded: [0], timeoutMs });
    ({ url } = await ring.listen());
  });
  after(() => ring.close());

  for (const [layout, name, bucket] of [
    ['sharded', 'default', 0],
    ['unsharded', 'db1', 1],
  ] as const) {
    describe(`${layout}, embedded`, () => describeViews(() => ring.node(1 + (turn++ % 3)).bucket(name)));
    describe(`${layout}, over the network`, () => describeViews(() => connect({ url, bucket, timeoutMs })));
  }

  it('watches and waiting pops reach the latest state after the loss of each node', async () => {
    await using remote = await connect({ url, timeoutMs });
    for (const [at, victim] of ring.nodes.entries()) {
      await using local = ring.node(1 + ((at + 1) % 3)).bucket('default');
      await local.json().put('watched', 'before');
      const watches = [remote, local].map((store) => store.json().watch('watched'));
      for (const watch of watches) assert.equal((await watch.next()).value, 'before');
      const values = Promise.all(watches.map(async (watch) => (await watch.next()).value));
      const popped = remote.list('jobs').shift({ waitMs: Infinity });
      await sleep(100);
      await victim.kill();
      await local.list('jobs').push(at);
      await local.json().put('watched', 'after', { level: 'strict' });
      assert.deepEqual(await promptly(Promise.all([values, popped])), [['after', 'after'], at]);
      await victim.start();
      await ring.settled();
    }
  });

  it('without a majority, Store.update works at sloppy, and atomic changes fail without writing', async () => {
    const { store } = ring.node(1);
    await store.put('k', '1', { level: 'all' });
    await Promise.all([ring.node(2).kill(), ring.node(3).kill()]);
    await store.update('hinted', () => 'v', { level: 'sloppy' });
    const options = { timeoutMs: 2500 };
    const calls = [
      store.json<number>().update('k', (n = 0) => n + 1, options),
      store.transaction((tx) => tx.increment('k'), options),
      store.transaction((tx) => tx.get('k'), options),
    ];
    await Promise.all(calls.map((call) => assert.rejects(call, { code: /unavailable|timed-out/ })));
    assert.equal(String(await store.get('k', { level: 'one' })), '1');
  });
});
