/** Ranges of keys, sorted sets and streams, and transactional messages, for every form of store and layout. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, it } from 'node:test';
import type { Store, StreamRangeOptions, ViewRangeOptions } from 'torc';
import { z } from 'zod';
import { collect, promptly, times } from './conformance.ts';

const INVALID = { code: 'invalid' };

/** Declares the tests. Each call of `newStore` must return another `Store` object for the same database. */
export function describeOrderedViews(newStore: () => Store | Promise<Store>): void {
  let store: Store;
  let other: Store;
  beforeEach(async () => {
    [store, other] = [await newStore(), await newStore()];
    await store.command(['FLUSHDB']);
  });
  afterEach(() => Promise.all([store.close(), other.close()]));

  it('a view pages through its ids in both directions, with cursors that fit into a URL', async () => {
    const view = store.json<number>('v:');
    const ids = ['', '1', '10', '2', 'a/b?c', 'é', '\u{10ffff}'];
    await view.putMany(ids.map((id, at) => [id, at]));
    await Promise.all([store.put('v', '0'), store.put('v;', '0'), store.set('v:set').add('member')]);
    for (const reverse of [false, true]) {
      const pages: string[][] = [];
      for (let cursor: string | undefined; pages.length === 0 || cursor !== undefined;) {
        const listing = (pages.length % 2 === 0 ? store : other).json('v:').range({ reverse, limit: 3, cursor });
        pages.push((await listing.toArray()).map(([id]) => id));
        cursor = listing.cursor;
        assert.match(cursor ?? '-', /^[\w-]+$/);
      }
      assert.deepEqual([pages.length, pages.flat()], [3, reverse ? ids.toReversed() : ids]);
    }
    const whole = view.range({ limit: ids.length });
    assert.deepEqual([(await whole.toArray())[2], whole.cursor], [['10', 2], undefined]);
  });

  it('a range of a view keeps to its prefix and bounds, and rejects what it cannot continue', async () => {
    const view = store.json<number>('v:');
    await view.putMany(['a', 'b1', 'b2', 'b3', 'c'].map((id) => [id, 0]));
    const ids = async (options: ViewRangeOptions): Promise<string> =>
      (await view.range(options).toArray()).map(([id]) => id).join();
    assert.deepEqual(
      [await ids({ gt: 'a', lte: 'b2' }), await ids({ prefix: 'b', gte: 'a', lt: 'z' })],
      ['b1,b2', 'b1,b2,b3'],
    );
    assert.deepEqual([await ids({ prefix: 'b', gt: 'c' }), await ids({ gt: 'b1', lt: 'b1' })], ['', '']);
    const listing = view.range({ prefix: 'b' });
    await listing.next();
    const { cursor } = listing;
    assert.deepEqual([await ids({ prefix: 'b', cursor }), await ids({ prefix: 'b', cursor, lt: 'b0' })], ['b2,b3', '']);
    assert.equal(await ids({ prefix: 'b', cursor: null }), 'b1,b2,b3');
    assert.equal((await store.keys({ prefix: 'v:b', cursor: null }).toArray()).length, 3);
    await assert.rejects(store.keys({ prefix: 'v:', gt: 'b1' }).toArray(), INVALID);
    const foreign = [{ cursor }, { prefix: 'c', cursor }, { prefix: 'b', cursor, reverse: true }, { cursor: '' }];
    for (const options of [...foreign, { gt: 'b', lt: 'a' }, { limit: 0 }, { limit: 1.5 }])
      await assert.rejects(ids(options), INVALID);
  });

  it('a range fills its limit although it skips invalid values', async () => {
    await store.putMany(['1', 'x', '"3"', '4', '5'].map((value, at) => [`v:${at}`, value]));
    const view = store.json('v:', { schema: z.number() });
    const skipped: string[] = [];
    const listing = view.range({ limit: 2, onInvalid: (_, id) => skipped.push(id) });
    assert.deepEqual(
      [(await listing.toArray()).flat(), skipped],
      [
        ['0', 1, '3', 4],
        ['1', '2'],
      ],
    );
    assert.deepEqual(await view.range({ cursor: listing.cursor }).toArray(), [['4', 5]]);
    await assert.rejects(view.range().toArray(), INVALID);
  });

  it('keys lists binary names of all types, and clear deletes only the strings of its view', async () => {
    const view = store.json<number>('v:');
    await view.putMany(Array.from({ length: 1100 }, (_, n) => [String(n), n]));
    await Promise.all([store.put(Uint8Array.of(0xff, 0xff), ''), store.set('v:set').add('member')]);
    assert.deepEqual([await view.clear(), await view.clear()], [1100, 0]);
    assert.deepEqual(await store.keys().toArray(), [Buffer.from('v:set'), Buffer.of(0xff, 0xff)]);
    assert.deepEqual(await store.keys({ prefix: Uint8Array.of(0xff), type: 'string' }).toArray(), [
      Buffer.of(0xff, 0xff),
    ]);
  });

  it('a range of scores can exclude its bounds', async () => {
    const scores = store.sortedSet('z');
    await Promise.all(['a', 'b', 'c', 'd'].map((member, at) => scores.put(member, at)));
    const members = async (...args: Parameters<typeof scores.range>): Promise<string> =>
      (await scores.range(...args)).map(({ member }) => member).join('');
    assert.deepEqual([await members({ gt: 0, lt: 3 }), await members({ gt: 0, max: 3, reverse: true })], ['bc', 'dcb']);
    assert.deepEqual([await members({ gt: 1, lt: 1 }), await members({ min: 2, max: 1 })], ['', '']);
    for (const options of [{ gt: 2, lt: 1 }, { gt: 1, min: 1 }, { lt: Number.NaN }])
      await assert.rejects(scores.range(options), INVALID);
  });

  it('a range by member pages through a prefix in both directions', async () => {
    const index = store.sortedSet('z');
    const inside = ['b:', 'b:1', 'b:2', 'b:é', 'b:\u{10ffff}'];
    await Promise.all(['', 'a', 'b', ...inside, 'b;'].map((member) => index.put(member, 0)));
    for (const reverse of [false, true]) {
      const found: string[] = [];
      for (let page = ['']; page.length > 0; found.push(...page))
        page = await index.rangeByMember({ prefix: 'b:', limit: 2, reverse, [reverse ? 'lt' : 'gt']: found.at(-1) });
      assert.deepEqual(found, reverse ? inside.toReversed() : inside);
    }
    assert.deepEqual(await index.rangeByMember({ lte: 'b' }), ['', 'a', 'b']);
    assert.deepEqual(await index.rangeByMember({ prefix: 'b:', gte: 'a', lt: 'z' }), inside);
    assert.deepEqual(await index.rangeByMember({ prefix: 'b:', gt: 'c' }), []);
    for (const options of [{ gt: 'b', lt: 'a' }, { lt: 'a', lte: 'a' }, { limit: -1 }])
      await assert.rejects(index.rangeByMember(options), INVALID);
  });

  it('a stream returns its entries by id, and can be capped', async () => {
    const log = store.stream('log', { schema: z.number() });
    const ids = await times(5, (at) => log.append(at));
    const values = async (options?: StreamRangeOptions): Promise<string> =>
      (await log.range(options)).map(({ value }) => value).join('');
    assert.deepEqual(await log.range({ limit: 1 }), [{ id: ids[0], value: 0 }]);
    assert.deepEqual([await values({ gt: ids[1], lte: ids[3] }), await values({ limit: 0 })], ['23', '']);
    assert.equal(await values({ lt: ids[4], reverse: true, limit: 2 }), '32');
    await log.append(5, { maxSize: 2 });
    assert.deepEqual([await values(), await log.size()], ['45', 2]);
    for (const options of [{ gt: ids[3], lt: ids[1] }, { gt: 'yesterday' }])
      await assert.rejects(log.range(options), INVALID);
    for (const fields of [
      ['value', '"text"'],
      ['other', '1'],
    ]) {
      const id = String(await store.command(['XADD', 'log', '*', ...fields]));
      await assert.rejects(log.range({ gte: id }), { name: 'InvalidValue', message: new RegExp(`at ${id}`) });
    }
  });

  it('a follower can skip an invalid entry, and finds those that are appended after a clear', async () => {
    const log = store.stream<number>('log');
    const last = `${Date.now() + 60_000}-0`;
    await store.command(['XADD', 'log', last, 'other', '1']);
    const onInvalid = async (_: unknown, id: string): Promise<void> => {
      assert.equal(id, last);
      await store.transaction((tx) => log.in(tx).clear());
      await log.append(1);
    };
    for await (const { value } of log.follow({ onInvalid, signal: AbortSignal.timeout(5000) })) {
      assert.deepEqual([value, await log.size()], [1, 1]);
      return;
    }
    assert.fail('the entry was skipped');
  });

  it('a stream is followed from an id through several pages, and then promptly', async () => {
    const log = store.stream<number>('log');
    const ids = await times(300, (at) => log.append(at));
    const seen: number[] = [];
    const follow = async (): Promise<void> => {
      for await (const { value } of log.follow({ gt: ids[9] })) {
        if (seen.push(value) === 292) break;
        if (value >= 299) setTimeout(() => void other.stream('log').append(value + 1), 50);
      }
    };
    await promptly(follow());
    assert.deepEqual(seen, await times(292, async (at) => at + 10));
    const controller = new AbortController();
    for await (const { value } of log.follow({ signal: controller.signal })) {
      assert.equal(value, 0);
      controller.abort();
    }
    const waiting = collect(store.stream('empty').follow());
    await assert.rejects(collect(log.follow({ gt: '$' })), INVALID);
    await store.close();
    assert.deepEqual(await promptly(waiting), []);
  });

  it('a transaction appends and publishes once, and only if it commits', async () => {
    const [log, subscription] = [store.stream<string>('log'), await other.subscribe('news')];
    await Promise.all([store.put('text', 'x'), log.append('first')]);
    const attempt = (name: string, work: Parameters<Store['transaction']>[0]): Promise<unknown> =>
      store.transaction(async (tx) => {
        await tx.publish('news', name);
        await work(tx);
        await log.in(tx).append(name);
      });
    await assert.rejects(
      attempt('thrown', () => assert.fail('mine')),
      /mine/,
    );
    await assert.rejects(
      attempt('wrong type', (tx) => store.stream('text').in(tx).append(1)),
      INVALID,
    );
    await store.command(['XADD', 'full', `${2n ** 64n - 1n}-${2n ** 64n - 1n}`, 'value', '1']);
    await assert.rejects(attempt('no id left', (tx) => store.stream('full').in(tx).append(1)));
    let runs = 0;
    await attempt('repeated', async (tx) => {
      await log.in(tx).range({ reverse: true, limit: 1 });
      if ((runs += 1) === 1) await other.stream('log').append('rival');
    });
    assert.equal(runs, 2);
    for await (const { payload } of subscription) {
      if (String(payload) === 'alone') break;
      assert.equal(String(payload), 'repeated');
      runs += 1;
      assert.deepEqual(
        (await other.stream('log').range()).map(({ value }) => value),
        ['first', 'rival', 'repeated'],
      );
      await store.transaction((tx) => tx.publish('news', 'alone'));
    }
    assert.equal(runs, 3);
  });
}
