/** The library's readers of the change feed, for every form of store and layout. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, it } from 'node:test';
import { setTimeout } from 'node:timers/promises';
import type { ChangePage, Store } from 'torc';
import { z } from 'zod';
import { promptly } from './conformance.ts';

type Pages<T> = AsyncGenerator<ChangePage<T>, void, undefined>;

/** Reads up to a current page. The markers of a listing appear among the changes. */
async function untilCurrent<T>(pages: Pages<T>): Promise<{ changes: (T | string)[]; cursor: string | undefined }> {
  const changes: (T | string)[] = [];
  for (;;) {
    const page = (await pages.next()).value ?? assert.fail('the loop has ended');
    changes.push(...(page.beginsListing ? ['begin'] : []), ...page.changes, ...(page.endsListing ? ['end'] : []));
    if (page.isCurrent) return { changes, cursor: page.cursor };
  }
}

/** Declares the tests. Each call of `newStore` must return another `Store` object for the same database. */
export function describeChanges(newStore: () => Store | Promise<Store>): void {
  let store: Store;
  let other: Store;
  beforeEach(async () => {
    [store, other] = [await newStore(), await newStore()];
    await store.command(['FLUSHDB']);
    await store.startFeed({ keepSeconds: 60 });
  });
  afterEach(async () => {
    await other.stopFeed();
    await Promise.all([store.close(), other.close()]);
  });

  it('a view yields its values and then its changes, and resumes from a cursor', async () => {
    const view = other.json<number>('v:');
    await view.put('old', 1);
    const pages = store.json('v:').changes();
    assert.deepEqual((await untilCurrent(pages)).changes, ['begin', ['old', 1], 'end']);
    await other.put('unrelated', '0');
    await view.put('new', 2);
    const { changes, cursor } = await untilCurrent(pages);
    assert.deepEqual(changes, [['new', 2]]);
    await pages.return();
    await view.put('old', 3);
    await view.delete('old');
    assert.deepEqual((await untilCurrent(view.changes({ cursor }))).changes, [['old', undefined]]);
  });

  it('a store yields the names of keys of all types', async () => {
    const { cursor } = await untilCurrent(store.changes({ prefix: 's' }));
    await other.set('set').add('member');
    const { changes } = await untilCurrent(store.changes({ prefix: 's', cursor }));
    assert.deepEqual(changes, [{ event: 'write', key: Buffer.from('set') }]);
  });

  it('a cursor leads to a new listing with another prefix, and between a view and a store', async () => {
    await other.json('shop:').putMany([
      ['eu:1', 1],
      ['us:1', 2],
    ]);
    const { cursor } = await untilCurrent(store.json('shop:eu:').changes());
    const wider = await untilCurrent(store.json('shop:').changes({ cursor }));
    assert.deepEqual([wider.changes[0], wider.changes.length], ['begin', 4]);
    const names = await untilCurrent(store.changes({ prefix: 'shop:', cursor: wider.cursor }));
    assert.equal(names.changes[0], 'begin');
    for await (const page of store.json('shop:eu:').changes()) {
      if (!page.endsListing) continue;
      assert.equal((await untilCurrent(store.json('shop:').changes({ cursor: page.cursor }))).changes[0], 'begin');
      break;
    }
  });

  it('a waiting loop delays no other call, and outlasts its timeout', async () => {
    const pages = store.json('v:').changes({ timeoutMs: 500, onRetry: assert.ifError });
    await untilCurrent(pages);
    const next = untilCurrent(pages);
    await setTimeout(700);
    await promptly(store.json('v:').put('a', 1));
    assert.deepEqual((await promptly(next)).changes, [['a', 1]]);
    const left = pages.next();
    await promptly(pages.return());
    assert.equal((await left).done, true);
  });

  it('the values are listed again after a large flush, and after a restart of the feed', async () => {
    const view = store.json<number>('v:');
    const { cursor } = await untilCurrent(view.changes());
    await other.json('w:').putMany(Array.from({ length: 1500 }, (_, n) => [String(n), n]));
    await other.command(['FLUSHDB']);
    await view.put('later', 1);
    const flushed = await untilCurrent(view.changes({ cursor }));
    assert.deepEqual(flushed.changes.slice(-3), ['begin', ['later', 1], 'end']);
    await other.stopFeed();
    await assert.rejects(view.changes({ cursor: flushed.cursor }).next(), { code: 'no-feed' });
    await other.startFeed();
    const restarted = await untilCurrent(view.changes({ cursor: flushed.cursor }));
    assert.deepEqual(restarted.changes, ['begin', ['later', 1], 'end']);
  });

  it('an invalid value ends the loop, or is reported and counts as missing', async () => {
    const view = store.json('v:', { schema: z.number() });
    await other.put('v:bad', '"text"');
    await assert.rejects(view.changes().next(), { name: 'InvalidValue' });
    const reported: string[] = [];
    const { changes } = await untilCurrent(view.changes({ onInvalid: (_, id) => reported.push(id) }));
    assert.deepEqual([changes, reported], [['begin', ['bad', undefined], 'end'], ['bad']]);
    await assert.rejects(view.changes({ cursor: 'nonsense' }).next(), { code: 'invalid', message: /invalid cursor/ });
  });

  it('a waiting loop ends with its signal, and with its store', async () => {
    const controller = new AbortController();
    const loops = [store.changes({ signal: controller.signal }), store.changes()];
    for (const pages of loops) await untilCurrent(pages);
    const [aborted, closed] = loops.map((pages) => pages.next());
    controller.abort();
    assert.equal((await promptly(aborted ?? assert.fail())).done, true);
    await store.close();
    assert.equal((await promptly(closed ?? assert.fail())).done, true);
  });
}
