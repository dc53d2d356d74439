/** `open` without a directory. The other forms run the conformance suite in `conformance.extended.test.ts`. */
import assert from 'node:assert/strict';
import { after, before, describe, it } from 'node:test';
import { open, type Torc } from 'torc';
import { describeChanges } from './changes.ts';
import { collect, describeTypedStore, times } from './conformance.ts';
import { describeIndexedViews } from './indexed-views.ts';
import { describeOrderedViews } from './ordered-views.ts';

describe('a store in memory', () => {
  let torc: Torc;
  before(async () => void (torc = await open({ timeoutMs: 30_000 })));
  after(() => torc.close());
  describe('views', () => describeTypedStore(() => torc.bucket('default')));
  describe('ordered views', () => describeOrderedViews(() => torc.bucket(0)));
  describe('indexed views', () => describeIndexedViews(() => torc.bucket(0)));
  describe('changes', () => describeChanges(() => torc.bucket(0)));
});

it('stores in memory share no data, and take the options of other stores', async () => {
  await using one = await open();
  await using two = await open({ maxmemoryBytes: 10_000, buckets: [{ name: 'b', db: 1, conflict: 'latest' }] });
  await one.put('k', 'v');
  assert.equal(await two.get('k'), undefined);
  assert.equal(await two.bucket('b').get('k'), undefined);
  const fill = async (): Promise<void> => {
    for (let at = 0; at < 1000; at += 1) await two.put(String(at), Buffer.alloc(5000, at));
  };
  await assert.rejects(fill(), { code: 'full' });
});

it('a directory that is missing by mistake does not open a store in memory', async () => {
  for (const args of [[undefined], [undefined, {}], [null], [{ directory: './data' }], [new URL('file:///data')]]) {
    await assert.rejects(open(...(args as [never])), { code: 'invalid' });
  }
});

it('closing a node ends the waits of its other stores', async () => {
  const torc = await open();
  const waits = [collect(torc.bucket('db1').watch('k')), torc.bucket('db1').list('l').pop({ waitMs: Infinity })];
  const failed = waits.map((wait) => assert.rejects(wait, { code: 'closed' }));
  await torc.put('k', 'v');
  await torc.close();
  await Promise.all(failed);
});

it('iterations fetch smaller pages if their values exceed the limit of a reply', async () => {
  await using store = await open({ timeoutMs: 30_000 });
  const large = 'x'.repeat(7 * 1024 * 1024);
  await times(5, (at) => store.json('k').put(String(at), large));
  let count = 0;
  for await (const [, value] of store.json('k').entries()) count += Number(value === large);
  assert.equal(count, 5);
});

it('in a database with siblings, a transaction on a collection writes nothing', async () => {
  await using store = await open({ buckets: [{ name: 'default', db: 0, conflict: 'siblings' }] });
  const both = store.transaction((tx) => Promise.all([tx.put('k', 'v'), store.list('l').in(tx).push(1)]));
  await assert.rejects(both, { code: 'invalid' });
  assert.equal(await store.get('k'), undefined);
});

it('set(key, value) is refused instead of returning a view', async () => {
  await using store = await open();
  assert.throws(() => (store.set as (...args: string[]) => unknown)('k', 'v'), { message: /use put/ });
});
