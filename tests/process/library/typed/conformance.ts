/** The behaviour of typed views, transactions and watches, which is the same for every form of store and layout. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { ReadableStream, WritableStream } from 'node:stream/web';
import { afterEach, beforeEach, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { InvalidValue, type Store, type Transaction } from 'torc';
import { z } from 'zod';

/** Far below the interval at which a tracked key is read anyway, so only a report of the change can meet it. */
const PROMPT_MS = 3000;

const INVALID = { code: 'invalid' };

const Account = z.object({ balance: z.number().int() });

export async function collect<T>(items: AsyncIterable<T>): Promise<T[]> {
  const all: T[] = [];
  for await (const item of items) all.push(item);
  return all;
}

/** Resolves like `work`, and asserts that it did not have to wait for a poll. */
export async function promptly<T>(work: Promise<T>): Promise<T> {
  const beganMs = performance.now();
  const result = await work;
  assert.ok(performance.now() - beganMs < PROMPT_MS, 'the change was noticed only by polling');
  return result;
}

export function times<T>(count: number, work: (at: number) => Promise<T>): Promise<T[]> {
  return Promise.all(Array.from({ length: count }, (_, at) => work(at)));
}

/** Declares the tests. Each call of `newStore` must return another `Store` object for the same database. */
export function describeTypedStore(newStore: () => Store | Promise<Store>): void {
  let store: Store;
  /** Stands for another process: it shares no queue with `store`. */
  let other: Store;
  const ttlOf = async (key: string): Promise<number> => Number(await other.command(['PTTL', key]));
  beforeEach(async () => {
    [store, other] = [await newStore(), await newStore()];
    await store.command(['FLUSHDB']);
  });
  afterEach(() => Promise.all([store.close(), other.close()]));

  it('a JSON view stores plain JSON under its prefix', async () => {
    const view = store.json('v:');
    const values = [0, '', false, null, 'é\ud800', [1, [2]], { a: { b: null } }];
    for (const [at, value] of values.entries()) assert.equal(await view.put(String(at), value), true);
    assert.deepEqual(await view.getMany([...values.keys(), 'none'].map(String)), [...values, undefined]);
    assert.deepEqual(await view.getMany([]), []);
    assert.equal(await view.get('3', { level: 'strict' }), null);
    assert.equal(String(await other.get('v:6')), '{"a":{"b":null}}');
    assert.deepEqual([await view.has('0'), await view.delete('0'), await view.has('0')], [true, true, false]);
    assert.equal(await view.delete('0'), false);
    assert.deepEqual(await times(2, (at) => view.put('once', at, { ifAbsent: true })), [true, false]);
    await assert.rejects(view.get(undefined as never), INVALID);
    await assert.rejects(view.put('\ud800', 1), INVALID);
    await assert.rejects(view.put('k', 1, { level: 'most' as never }), INVALID);
    await assert.rejects(view.put('k', 1, { level: 4 }), { code: 'level-impossible' });
    await assert.rejects(view.put('k', 1, { signal: AbortSignal.abort() }), { code: 'aborted' });
    assert.equal(await view.has('k'), false);
  });

  it('put replaces the expiry, and update keeps it unless it is given one', async () => {
    const view = store.json<number>();
    await view.put('k', 1, { expiresInMs: 100_000 });
    await view.update('k', (n = 0) => n + 1);
    assert.ok((await ttlOf('k')) > 0);
    await view.update('k', (n = 0) => n + 1, { expiresInMs: 900_000 });
    assert.ok((await ttlOf('k')) > 100_000);
    await view.put('k', 1);
    assert.equal(await ttlOf('k'), -1);
    assert.deepEqual([await view.expire('k', 100_000), await view.expire('none', 1)], [true, false]);
    assert.ok((await ttlOf('k')) > 0);
    await view.put('k', 1, { expiresAtMs: 1 });
    assert.equal(await view.get('k'), undefined);
  });

  it('a stored value that does not parse or validate gives an error that names its key', async () => {
    const accounts = store.json('account:', { schema: Account });
    for (const text of ['{', '{"balance":"1"}']) {
      await other.put('account:ada', text);
      const expected = { name: 'InvalidValue', code: 'invalid', key: 'account:ada', text, message: /"account:ada"/ };
      await assert.rejects(accounts.get('ada'), expected);
      await assert.rejects(accounts.getMany(['ada']), expected);
      await assert.rejects(collect(accounts.entries()), expected);
      await assert.rejects(accounts.watch('ada').next(), expected);
      await assert.rejects(
        accounts.update('ada', () => ({ balance: 1 })),
        expected,
      );
    }
    await accounts.put('eve', { balance: 1 });
    const skipped: string[] = [];
    const valid = await collect(accounts.entries({ onInvalid: ({ key }, id) => skipped.push(key, id) }));
    assert.deepEqual([valid, skipped], [[['eve', { balance: 1 }]], ['account:ada', 'ada']]);
    await assert.rejects(accounts.put('bob', { balance: 0.5 }), InvalidValue);
    await assert.rejects(store.json().put('account:bob', new Map()), InvalidValue);
    assert.equal(await accounts.has('bob'), false);
  });

  it('entries returns each value once, takes its prefix literally, and skips collections', async () => {
    const view = store.json<number>('[a]*');
    await times(1200, (at) => view.put(String(at), at));
    await Promise.all([other.put('a1', '1'), other.put('[a]1', '1'), other.set('[a]*set').add('x')]);
    const entries = (await collect(view.entries())).sort((a, b) => a[1] - b[1]);
    assert.deepEqual(entries, await times(1200, async (at) => [String(at), at]));
  });

  it('100 concurrent updates of one key all succeed, from one store without a retry and from two', async () => {
    let calls = 0;
    const addOne = (on: Store): Promise<number> => on.json<number>().update('n', (n = 0) => ((calls += 1), n + 1));
    assert.deepEqual(await times(100, () => addOne(store)), await times(100, async (at) => at + 1));
    assert.equal(calls, 100);
    const sums = await times(100, (at) => addOne(at % 2 === 0 ? store : other));
    assert.equal(new Set(sums).size, 100);
    assert.equal(await store.json().get('n'), 200);
  });

  it('update runs again if the key is written, created or expires meanwhile', async () => {
    const view = store.json<number>();
    const interferences = [() => other.put('k', '5'), () => other.put('k', '7'), () => other.json().expire('k', 1)];
    const seen: (number | undefined)[] = [];
    const result = await view.update('k', async (value) => {
      await interferences[seen.push(value) - 1]?.().then(() => sleep(5));
      return (value ?? 0) + 1;
    });
    assert.deepEqual([seen, result, await ttlOf('k')], [[undefined, 5, 7, undefined], 1, -1]);
  });

  it('update writes nothing if its function throws, returns undefined, or conflicts until the deadline', async () => {
    const view = store.json<{ n: number }>();
    await view.put('k', { n: 1 });
    await assert.rejects(
      view.update('k', () => assert.fail('mine')),
      /mine/,
    );
    const unchanged = await view.update('k', (value) => {
      if (value) value.n = 2;
      return undefined;
    });
    assert.deepEqual(unchanged, { n: 1 });
    await assert.rejects(
      view.update('k', () => new Promise<never>(() => {}), { timeoutMs: 50 }),
      { code: 'timed-out' },
    );
    let n = 1;
    const alwaysLate = (): Promise<{ n: number }> =>
      other
        .json()
        .put('k', { n: (n += 1) })
        .then(() => ({ n: -1 }));
    await assert.rejects(view.update('k', alwaysLate, { timeoutMs: 1000 }), { code: 'timed-out' });
    assert.ok(((await view.get('k'))?.n ?? 0) > 0);
  });

  it('Store.update calls its function once, and concurrent calls of one store run in turn', async () => {
    let calls = 0;
    await times(100, () => store.update('n', ([old]) => ((calls += 1), String(Number(old ?? 0) + 1))));
    assert.deepEqual([calls, String(await store.get('n'))], [100, '100']);
  });

  it('increment counts, and sets an expiry only on a counter without one', async () => {
    assert.deepEqual([await store.increment('n'), await store.increment('n', -3)], [1, -2]);
    assert.equal(await store.increment('n', 2, { expiresInMs: 100_000 }), 0);
    assert.equal(await store.increment('n', 1, { expiresInMs: 900_000 }), 1);
    const ttl = await ttlOf('n');
    assert.ok(ttl > 0 && ttl <= 100_000);
    await assert.rejects(store.increment('n', 0.5), INVALID);
    await store.put('text', 'x');
    await assert.rejects(store.increment('text', 1, { expiresInMs: 100_000 }), INVALID);
    assert.equal(await ttlOf('text'), -1);
  });

  it('concurrent transfers all succeed, and read-only transactions always see the right total', async () => {
    const ids = ['a', 'b', 'c', 'd'];
    for (const id of ids) await store.json('account:').put(id, { balance: 100 });
    const totalOn = (on: Store): Promise<number> =>
      on.transaction(async (tx) => {
        let total = 0;
        for (const id of ids) total += (await on.json('account:', { schema: Account }).in(tx).get(id))?.balance ?? 0;
        return total;
      });
    const transfer = (on: Store, at: number): Promise<void> =>
      on.transaction(async (tx) => {
        const accounts = on.json('account:', { schema: Account }).in(tx);
        await accounts.update(ids[at % 3] as string, (from) => from && { balance: from.balance - 1 });
        await accounts.update('d', (to) => to && { balance: to.balance + 1 });
        await on.list('ledger').in(tx).push(at);
      });
    const totals = await times(60, async (at) => {
      await transfer(at % 2 === 0 ? store : other, at);
      return at % 6 === 0 ? totalOn(other) : 400;
    });
    assert.deepEqual(new Set(totals), new Set([400]));
    assert.deepEqual(
      await store.json('account:').getMany(ids),
      [80, 80, 80, 160].map((balance) => ({ balance })),
    );
    assert.equal(await store.list('ledger').size(), 60);
  });

  it('a result or an error that rests on inconsistent reads is not reported', async () => {
    for (const throws of [false, true]) {
      await store.command(['MSET', 'x', '0', 'y', '0']);
      let runs = 0;
      const result = await store.transaction(async (tx) => {
        const x = String(await tx.get('x'));
        if ((runs += 1) === 1) await other.command(['MSET', 'x', '1', 'y', '1']);
        const y = String(await tx.get('y'));
        if (throws && x !== y) throw new Error('inconsistent');
        return x + y;
      });
      assert.deepEqual([result, runs], ['11', 2]);
    }
  });

  it('a transaction runs again if anything that it has read changes, including an absence', async () => {
    const cases: readonly (readonly [read: (tx: Transaction) => Promise<unknown>, change: () => Promise<unknown>])[] = [
      [(tx) => tx.get('empty'), () => other.put('empty', '')],
      [(tx) => store.json().in(tx).put('new', 1, { ifAbsent: true }), () => other.put('new', '2')],
      [(tx) => store.hash('h').in(tx).getAll(), () => other.hash('h').put('f', 1)],
      [(tx) => store.hash('h').in(tx).get('f'), () => other.hash('h').put('f', 2)],
      [(tx) => store.set('s').in(tx).add('m'), () => other.set('s').add('m')],
      [(tx) => store.list('l').in(tx).size(), () => other.list('l').push(1)],
      [(tx) => store.list('l').in(tx).shift(), () => other.list('l').unshift(2)],
      [(tx) => store.sortedSet('z').in(tx).range(), () => other.sortedSet('z').put('m', 0.1)],
      [(tx) => store.sortedSet('z').in(tx).range(), () => other.sortedSet('z').put('m', 1e21)],
    ];
    for (const [read, change] of cases) {
      let runs = 0;
      await store.transaction(async (tx) => {
        await read(tx);
        if ((runs += 1) === 1) await change();
        await tx.put('out', String(runs));
      });
      assert.equal(String(await store.get('out')), '2', String(read));
    }
  });

  it('a transaction reads its own writes, which others see only after the commit', async () => {
    await Promise.all([store.hash('h').put('old', 1), store.set('s').add('old'), store.list('l').push('first')]);
    await store.json().put('ttl', 1, { expiresInMs: 100_000 });
    await store.transaction(async (tx) => {
      const [json, hash, set] = [store.json<number>().in(tx), store.hash<number>('h').in(tx), store.set('s').in(tx)];
      const [list, scores] = [store.list('l').in(tx), store.sortedSet('z').in(tx)];
      void json.put('k', 1);
      assert.deepEqual(await times(2, () => json.update('k', (n = 0) => n + 1)), [2, 3]);
      assert.deepEqual([await tx.increment('k', 1, { expiresInMs: 100_000 }), await tx.increment('ttl')], [4, 2]);
      assert.deepEqual(
        [await json.getMany(['k', 'none']), await json.put('k', 0, { ifAbsent: true })],
        [[4, undefined], false],
      );
      await tx.put('gone', 'x');
      assert.deepEqual(
        [await json.delete('gone'), await json.has('gone'), await tx.get('gone')],
        [true, false, undefined],
      );
      await hash.put('new', 5);
      assert.deepEqual([await hash.increment('new'), await hash.get('new'), await hash.get('old')], [6, 6, 1]);
      assert.deepEqual(
        [await hash.delete('old'), await hash.has('old'), await hash.delete('old')],
        [true, false, false],
      );
      await set.clear();
      assert.deepEqual([await set.has('old'), await set.add('new'), await set.add('new')], [false, true, false]);
      await set.expire(100_000);
      assert.deepEqual([await scores.increment('m', 0.1), await scores.increment('m', 0.2)], [0.1, 0.1 + 0.2]);
      await scores.put('n', 0);
      assert.deepEqual(
        [await scores.score('n'), await scores.delete('n'), await scores.score('n')],
        [0, true, undefined],
      );
      assert.equal(await list.shift(), 'first');
      await list.push('second');
      assert.equal(await other.get('k'), undefined);
    });
    assert.deepEqual(await other.json().getMany(['k', 'ttl', 'gone']), [4, 2, undefined]);
    for (const key of ['k', 'ttl', 's']) assert.ok((await ttlOf(key)) > 0, key);
    assert.deepEqual(await other.hash('h').getAll(), { new: 6 });
    assert.deepEqual([await other.set('s').getAll(), await other.list('l').range()], [['new'], ['second']]);
    assert.deepEqual(await other.sortedSet('z').range(), [{ member: 'm', score: 0.1 + 0.2 }]);
  });

  it('the largest safe integer is a valid expiry', async () => {
    const options = { expiresInMs: Number.MAX_SAFE_INTEGER };
    await store.put('plain', 'v', options);
    await store.json().put('json', 1, options);
    assert.equal(await store.increment('counter', 1, options), 1);
    for (const key of ['plain', 'json', 'counter']) assert.ok(Number(await store.command(['PTTL', key])) > 2 ** 52);
  });

  it('a transaction writes nothing if any part of it fails', async () => {
    await store.put('text', 'x');
    const failures: readonly ((tx: Transaction) => Promise<unknown>)[] = [
      (tx) => store.list('text').in(tx).push(1),
      (tx) => store.hash('text').in(tx).put('f', 1),
      (tx) => store.sortedSet('first').in(tx).put('m', 1),
      (tx) => tx.increment('text'),
      (tx) => tx.put('k'.repeat(65 * 1024), 'v'),
      (tx) => tx.put('k', 'v', { expiresInMs: Number.POSITIVE_INFINITY }),
      (tx) =>
        store
          .json()
          .in(tx)
          .put('k', Number.NaN)
          .catch(() => {}),
      (tx) =>
        store
          .list('l')
          .in(tx)
          .push(1)
          .then(() => store.list('l').in(tx).size()),
      (tx) => store.list('l').in(tx).shift({ waitMs: 1 }),
      (tx) => other.json().in(tx).put('k', 1),
    ];
    for (const fail of failures) {
      await assert.rejects(
        store.transaction((tx) => tx.put('first', '1').then(() => fail(tx))),
        INVALID,
        String(fail),
      );
    }
    await assert.rejects(
      store.transaction((tx) => tx.put('first', '1').then(() => assert.fail('mine'))),
      /mine/,
    );
    const controller = new AbortController();
    const abort = (tx: Transaction): Promise<void> => tx.put('first', '1').then(() => controller.abort());
    await assert.rejects(store.transaction(abort, { signal: controller.signal }), { code: 'aborted' });
    await assert.rejects((await store.transaction((tx) => tx)).put('first', '1'), { message: /has ended/ });
    assert.deepEqual((await collect(store.scan())).map(String), ['text']);
  });

  it('a hash, a set and a sorted set have their everyday operations', async () => {
    const hash = store.hash<number>('h');
    await hash.put('__proto__', 1);
    assert.deepEqual([await hash.increment('n', 5), await hash.get('n'), await hash.get('none')], [5, 5, undefined]);
    assert.deepEqual(
      Object.entries(await hash.getAll()).sort(([a], [b]) => (a < b ? -1 : 1)),
      [
        ['__proto__', 1],
        ['n', 5],
      ],
    );
    assert.deepEqual([await hash.delete('n'), await hash.has('n'), await hash.size()], [true, false, 1]);
    await assert.rejects(store.hash('h', { schema: z.string() }).get('__proto__'), { message: /"h" .* at __proto__/ });
    const set = store.set('s');
    assert.deepEqual([await set.add('é'), await set.add('é'), await set.has('é')], [true, false, true]);
    assert.deepEqual([await set.getAll(), await set.delete('é'), await set.size()], [['é'], true, 0]);
    const scores = store.sortedSet('z');
    await Promise.all([scores.put('a', -Infinity), scores.put('b', 1.5), scores.increment('c', 2), scores.put('d', 9)]);
    const members = async (...args: Parameters<typeof scores.range>): Promise<string> =>
      (await scores.range(...args)).map(({ member }) => member).join('');
    assert.deepEqual([await members(), await members({ reverse: true, limit: 2 })], ['abcd', 'dc']);
    assert.deepEqual(
      [await members({ min: 1.5, max: 2 }), await members({ reverse: true, max: 2, offset: 1 })],
      ['bc', 'ba'],
    );
    assert.deepEqual(
      [await scores.score('a'), await scores.score('none'), await members({ limit: 0 })],
      [-Infinity, undefined, ''],
    );
    assert.deepEqual(
      [await scores.rank('a'), await scores.rank('a', { reverse: true }), await scores.rank('none')],
      [0, 3, undefined],
    );
    await assert.rejects(scores.put('a', Number.NaN), INVALID);
    await assert.rejects(store.set('z').add('a'), INVALID);
    await scores.clear();
    assert.equal(await scores.size(), 0);
  });

  it('collections of several pages are iterated without duplicates while they grow', async () => {
    const [hash, list, set, scores] = [store.hash('h'), store.list('l'), store.set('s'), store.sortedSet('z')];
    const add = (at: number): Promise<unknown> =>
      Promise.all([hash.put(`m${at}`, at), list.push(at), set.add(`m${at}`), scores.put(`m${at}`, at)]);
    await times(600, add);
    assert.deepEqual(await collect(list.values()), await times(600, async (at) => at));
    let size = 600;
    for (const items of [hash.entries(), set.values(), scores.entries()]) {
      const [names, sizeBefore] = [[] as string[], size];
      for await (const item of items) if (names.push(String([item].flat()[0])) % 200 === 0) await add(size++);
      assert.equal(new Set(names).size, names.length);
      assert.equal(names.filter((name) => Number(name.slice(1)) < sizeBefore).length, sizeBefore);
    }
  });

  it('a list works at both ends, and a waiting pop delays no other call', async () => {
    const list = store.list<number>('l');
    for (const value of [2, 3, 4, 5]) await list.push(value);
    await list.unshift(1);
    await list.trim(0, 3);
    assert.deepEqual([await list.range(1, -2), await list.shift(), await list.pop()], [[2, 3], 1, 4]);
    await list.clear();
    assert.deepEqual([await list.shift(), await list.shift({ waitMs: 20 })], [undefined, undefined]);
    const waiting = times(3, () => list.shift({ waitMs: Infinity }));
    await sleep(100);
    await times(3, (at) => list.push(at));
    assert.deepEqual(new Set(await promptly(waiting)), new Set([0, 1, 2]));
  });

  it('an aborted pop loses no element', async () => {
    const list = store.list<number>('l');
    const taken: (number | undefined)[] = [];
    for (let at = 0; at < 30; at += 1) {
      const controller = new AbortController();
      const popping = list.shift({ waitMs: Infinity, signal: controller.signal }).then(
        (value) => void taken.push(value),
        (error: unknown) => assert.equal((error as { code: string }).code, 'aborted'),
      );
      await other.list('l').push(at);
      await (at % 3 === 0 ? undefined : sleep(at % 3));
      controller.abort();
      await popping;
    }
    assert.deepEqual([...taken, ...(await list.range())], await times(30, async (at) => at));
  });

  it('watch reports writes, deletions, expiries and flushes, and ends with its signal', async () => {
    const controller = new AbortController();
    const values = store.json<number>('w:').watch('k', { signal: controller.signal });
    const after = async (change: () => Promise<unknown>): Promise<unknown> => {
      const next = values.next();
      await sleep(50).then(change);
      return (await promptly(next)).value;
    };
    const view = other.json<number>('w:');
    assert.deepEqual(await values.next(), { done: false, value: undefined });
    assert.equal(await after(() => view.put('k', 1)), 1);
    assert.equal(await after(() => view.put('k', 1).then(() => other.transaction((tx) => tx.increment('w:k')))), 2);
    for (const remove of [() => view.delete('k'), () => view.expire('k', 20), () => other.command(['FLUSHDB'])]) {
      assert.equal(await after(remove), undefined);
      assert.equal(await after(() => view.put('k', 3)), 3);
    }
    for (const value of [4, 5, 6]) await view.put('k', value);
    assert.equal((await values.next()).value, 6);
    const last = values.next();
    controller.abort();
    assert.deepEqual(await promptly(last), { done: true, value: undefined });
  });

  it('calls on a key keep their order behind an asynchronous schema, and other keys do not wait', async () => {
    const schema = z.number().refine((ms) => store.get('unrelated').then(() => sleep(ms, ms !== 7)));
    const [view, hash, list] = [store.json('', { schema }), store.hash('h', { schema }), store.list('l', { schema })];
    const deletes = [
      () => view.delete('k'),
      () => store.delete('k'),
      () => store.command(['DEL', 'k']),
      () => store.batch([{ do: 'delete', key: 'k' }]),
      () => store.eval("redis.call('DEL', KEYS[1])", { keys: ['k'] }),
      () => store.transaction((tx) => tx.delete('k')),
    ];
    for (const remove of deletes) {
      await Promise.all([view.put('k', 10), remove()]);
      assert.equal(await other.get('k'), undefined, String(remove));
    }
    const refused = assert.rejects(view.put('k', 7), INVALID);
    const calls = [view.put('k', 20), view.put('k', 1), view.get('k'), view.update('k', (n = 0) => n + 1), refused];
    assert.deepEqual(await Promise.all(calls), [true, true, 1, 2, undefined]);
    await Promise.all([hash.put('f', 10), hash.delete('f'), list.push(10), list.push(1)]);
    assert.deepEqual([await hash.size(), await list.range()], [0, [10, 1]]);
  });

  it('calls on a key keep their order behind a call that runs long', async () => {
    const source = "for i = 1, tonumber(ARGV[2]) do end return redis.call('RPUSH', KEYS[1], ARGV[1])";
    const push = (n: number, steps = 0) => store.eval(source, { keys: ['k'], args: [n, steps] });
    const rawPush = (n: number, steps = 0) => store.command(['EVAL', source, 1, 'k', n, steps]);
    const keylessPush = (n: number, steps = 0) => store.eval(source.replace('KEYS[1]', "'k'"), { args: [n, steps] });
    const list = store.list('k');
    for (const first of [push, rawPush]) {
      const calls = [first(0), first(1, 300_000), push(2), list.push(3), first(4, 300_000), list.range(), list.clear()];
      assert.deepEqual(await Promise.all(calls), [1, 2, 3, undefined, 5, [0, 1, 2, 3, 4], undefined]);
    }
    assert.deepEqual(await Promise.all([keylessPush(0), keylessPush(1, 300_000), keylessPush(2)]), [1, 2, 3]);
    const members = Array.from({ length: 20_000 }, (_, at) => at);
    const sliced = [store.command(['SADD', 's', ...members]), store.set('s').size(), store.delete('s')];
    assert.deepEqual(await Promise.all(sliced), [members.length, members.length, true]);
    // Many scripts use up the time of a turn, so that some of them wait for the next one.
    const counted = await times(500, (at) =>
      Promise.all([store.increment(`n${at % 5}`, 1, { expiresInMs: 60_000 }), store.delete(`n${at % 5}`)]),
    );
    assert.deepEqual(new Set(counted.map(String)), new Set(['1,true']));
  });

  it('the timeout and the signal of a call cover its asynchronous schema', async () => {
    const { promise: resume, resolve } = Promise.withResolvers<void>();
    const schema = z.number().refine(() => resume.then(() => true));
    const [view, hash, list] = [store.json('', { schema }), store.hash('h', { schema }), store.list('l', { schema })];
    await Promise.all([store.put('k', '1'), store.hash('h').put('f', 1), store.list('l').push(1)]);
    const options = { timeoutMs: 100 };
    const reads = [view.get('k', options), view.getMany(['k'], options), collect(view.entries(options))];
    const others = [hash.get('f', options), hash.getAll(options), list.range(0, -1, options)];
    const writes = [view.put('k', 2, options), view.putMany([['k', 3]], options), list.push(2, options)];
    await Promise.all([...reads, ...others, ...writes].map((call) => assert.rejects(call, { code: 'timed-out' })));
    await assert.rejects(view.put('k', 4, { signal: AbortSignal.timeout(10) }), { code: 'aborted' });
    resolve();
    await sleep(10);
    assert.deepEqual([await view.get('k'), await list.range()], [1, [1]]);
  });

  it('5,000 concurrent writes all succeed', async () => {
    await times(5000, (at) => store.put(`{one}${at}`, 'v'));
    assert.equal(await other.command(['DBSIZE']), 5000);
  });

  it('putMany validates all values first, keeps the order of calls, and writes all or nothing', async () => {
    const view = store.json('', { schema: z.number().int() });
    const entries = new Map(Array.from({ length: 1100 }, (_, at) => [`k${at}`, at]));
    await assert.rejects(view.putMany([...entries, ['bad', 0.5]]), InvalidValue);
    await assert.rejects(view.putMany({ k: 1 } as never), { code: 'invalid', message: /Object\.entries/ });
    await assert.rejects(view.putMany(entries, { signal: AbortSignal.abort() }), { code: 'aborted' });
    assert.equal(await other.command(['DBSIZE']), 0);
    await Promise.all([view.putMany(entries, { expiresInMs: 100_000 }), view.delete('k1099')]);
    assert.deepEqual(await view.getMany([...entries.keys()]), [...[...entries.values()].slice(0, -1), undefined]);
    assert.ok((await ttlOf('k1098')) > 0);
    await store.transaction((tx) => view.in(tx).putMany(Object.entries({ a: 1, b: 2 })));
    assert.deepEqual(await view.getMany(['a', 'b']), [1, 2]);
    const oversized = Object.entries({ a: '3', ['k'.repeat(65 * 1024)]: 'v' });
    await assert.rejects(store.putMany(oversized), { code: 'invalid' });
    const large = Buffer.alloc(13 * 1024 * 1024);
    const tooMany = store.putMany(['a', 'b', 'c', 'd'].map((key) => [key, large]));
    await assert.rejects(tooMany, { code: 'invalid', message: /use several calls; nothing was written/ });
    assert.deepEqual(await view.getMany(['a', 'b']), [1, 2]);
    await assert.rejects(store.putMany(oversized, { level: 'sloppy' }), { code: 'unknown', message: /written 1 of 2/ });
  });

  it('cancelling a stream ends the watch or the subscription that it waits for', async () => {
    const sources = [() => store.json().watch('k'), () => store.watch('k'), () => store.subscribe('c')];
    for (const source of sources) {
      const controller = new AbortController();
      const piped = ReadableStream.from<unknown>(await source()).pipeTo(new WritableStream(), controller);
      const stream = Readable.from(await source()).resume();
      await sleep(50);
      controller.abort();
      await assert.rejects(piped, { name: 'AbortError' });
      await new Promise((resolve) => stream.destroy().on('close', resolve));
    }
  });

  it('close lets pending reads and writes finish, and refuses new ones', async () => {
    const slow = store.json('', { schema: z.number().refine(() => sleep(20, true)) });
    const puts = Array.from({ length: 300 }, (_, at) => ({ do: 'put', key: `b${at}`, value: 'v' }) as const);
    const writes = [store.put('a', 'v'), slow.put('s', 1), slow.putMany([['m', 1]]), store.batch(puts)];
    const all = Promise.all([slow.get('s'), ...writes]);
    await Promise.all([store.close(), assert.rejects(store.put('late', 'v'), { code: 'closed' })]);
    assert.equal(await other.command(['DBSIZE']), 303);
    assert.equal((await all)[0], 1);
  });

  it('close ends a watch, and fails waiting pops, updates and transactions', async () => {
    const watched = collect(store.watch('k'));
    const { promise: resume, resolve } = Promise.withResolvers<void>();
    const calls = [
      store.list('l').shift({ waitMs: Infinity }),
      ...[1, 2].map((value) => store.json().update('k', () => resume.then(() => value))),
      store.transaction((tx) => resume.then(() => tx.put('k', '3'))),
    ].map((call) => assert.rejects(call, { code: 'closed' }));
    await sleep(200);
    await store.close();
    resolve();
    await promptly(Promise.all([watched, ...calls]));
    assert.equal(await other.get('k'), undefined);
  });
}
