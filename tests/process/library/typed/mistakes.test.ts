/** Tests that the errors which follow from common mistakes say what to correct. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { cluster, open } from 'torc';
import { connect } from 'torc/client';

it('an update that waits for another update of its key names that mistake', async () => {
  await using store = await open();
  const view = store.json<number>();
  const nested = view.update('k', () => view.update('k', () => 1), { timeoutMs: 100 });
  await assert.rejects(nested, { code: 'timed-out', message: /must not wait for another update/ });
});

it('a transaction that writes its key without the transaction names that mistake', async () => {
  await using store = await open();
  const view = store.json<number>();
  const options = { timeoutMs: 500 };
  const puts = store.transaction(async (tx) => view.put('p', ((await view.in(tx).get('p')) ?? 0) + 1), options);
  const updates = store.transaction(async (tx) => {
    await view.in(tx).get('u');
    await view.update('u', (n = 0) => n + 1);
  }, options);
  await Promise.all([
    assert.rejects(puts, { code: 'timed-out', message: /use view\.in\(tx\)/ }),
    assert.rejects(updates, { code: 'timed-out', message: /must not wait for another update/ }),
  ]);
});

it('an unknown or mistyped option fails with the right name, and nothing is written', async () => {
  await using store = await open();
  const address = await store.listen();
  const connectWith = async (options: object) => (await connect({ ...address, ...options })).close();
  const view = store.json();
  const mistakes: [call: (options: never) => unknown, options: unknown, message: RegExp][] = [
    [(options) => view.put('k', 1, options), { ttl: 60 }, /"ttl": use expiresInMs, in milliseconds/],
    [(options) => view.put('k', 1, options), { ttl: undefined }, /"ttl"/],
    [(options) => view.put('k', 1, options), { NX: true }, /use ifAbsent/],
    [(options) => view.put('k', 1, options), { ifAbsent: 1 }, /must be true or false/],
    [(options) => view.put('k', 1, options), { timeoutMs: '100' }, /must be a number/],
    [(options) => view.put('k', 1, options), { signal: new AbortController() }, /must be an AbortSignal/],
    [(options) => view.update('k', () => 1, options), { expires_at: 1 }, /use expiresAtMs/],
    [(options) => store.put('k', '1', options), { ifAbsent: true }, /store\.json\(\)\.put/],
    [(options) => store.put('k', '1', options), { context: '00' }, /Context\.parse/],
    [(options) => store.put('k', '1', options), 60, /expects an object of options/],
    [(options) => store.session().get('k', options), { timeout: 1 }, /use timeoutMs/],
    [(options) => store.session().put('k', '1', options), { level: 'one' }, /no option "level"/],
    [(options) => store.hash('h').put('f', 1, options), { expiresInMs: 1 }, /call expire/],
    [(options) => store.set('s').add('a', options), 'b', /add expects an object/],
    [(options) => store.list('l').shift(options), { wait: 1 }, /use waitMs/],
    [(options) => store.sortedSet('z').range(options), { REV: true }, /use reverse/],
    [(options) => store.scan(options).next(), { match: 'k*' }, /use prefix/],
    [(options) => store.eval('return 1', options), { keys: 'k' }, /must be an array/],
    [(options) => store.json('', options), { validator: 1 }, /its options are schema, encode/],
    [(options) => store.transaction((tx) => tx.put('k', '1', options)), { EX: 1 }, /use expiresInMs/],
    [(options) => store.transaction((tx) => view.in(tx).put('k', 1, options)), { level: 'all' }, /its own level/],
    [(operation) => store.batch([operation]), { do: 'put', key: 'k', value: '1', ttl: 1 }, /use expiresInMs/],
    [connectWith, { db: 5 }, /"db": use bucket/],
    [connectWith, { port: address.port + 1 }, /"host": use nodes/],
    [connectWith, { tls: 'false' }, /tls expects an object/],
    [connectWith, { password: 'a', passwordFile: 'b' }, /cannot be used together/],
    [(options) => open(options), { maxmemory: 1 }, /use maxmemoryBytes/],
    [(directory) => open(directory), ':memory:', /omit the directory/],
    [(options) => cluster(options), { nodes: 1, replica: 1 }, /use replicas/],
  ];
  for (const [call, options, message] of mistakes)
    await assert.rejects(async () => call(options as never), { code: 'invalid', message });
  const caught = store.transaction(async (tx) => {
    await tx.put('k', '1');
    await assert.rejects(view.in(tx).put('other', 1, { ttl: 1 } as never));
  });
  await assert.rejects(caught, /"ttl"/);
  assert.deepEqual(await store.keys().toArray(), []);
  await connectWith({});
});

const INTERNAL = /^(CollectionView\.(read|write|pages)|\w+\.(constructor|hasMet|backendFor))$/;

function publicMethodsOf(object: object): string[] {
  const type = Object.getPrototypeOf(object) as object;
  if (type === Object.prototype) return [];
  const own = Object.entries(Object.getOwnPropertyDescriptors(type))
    .filter(([name, { value }]) => typeof value === 'function' && !INTERNAL.test(`${type.constructor.name}.${name}`))
    .map(([name]) => name);
  return [...own, ...publicMethodsOf(type)];
}

it('every method refuses a surplus argument', async () => {
  await using store = await open();
  await using ring = await cluster({ nodes: 1 });
  const collections = [store.hash('h'), store.list('l'), store.set('s'), store.sortedSet('z'), store.stream('x')];
  let count = 0;
  const tryAll = async (object: object): Promise<void> => {
    for (const name of publicMethodsOf(object)) {
      const methods = object as Record<string, (...args: object[]) => Partial<AsyncGenerator> | undefined>;
      const call = async (): Promise<unknown> => {
        const result = methods[name]?.({}, {}, {}, {}, {});
        return result?.next?.() ?? result;
      };
      await assert.rejects(call, { code: 'invalid', message: /has received 5|use put to write/ }, name);
      count += 1;
    }
  };
  for (const object of [store, store.session(), store.json(), ...collections, ring, ring.node(1)]) await tryAll(object);
  await assert.rejects(store.transaction(tryAll), /has received 5/);
  assert.ok(count > 110, `${count} methods`);
});

it('clear deletes only its range, with or without a key index', async () => {
  await using store = await open();
  const ids = ['2024', '2025', '2026', '2026-01', '2027'];
  const ranges = [
    { lt: '2026' },
    { lte: '2026' },
    { gt: '2025', lt: '2027' },
    { gte: '2027' },
    { prefix: '2026' },
    { prefix: '2026', gt: '2027' },
    {},
  ];
  // A view without a prefix always scans.
  for (const view of [store.json('year:'), store.bucket(1).json()]) {
    for (const range of ranges) {
      await view.putMany(ids.map((id) => [id, 1]));
      const inRange = (await view.range(range).toArray()).map(([id]) => id);
      assert.equal(await view.clear({ ...range, timeoutMs: 60_000 }), inRange.length);
      assert.deepEqual(
        (await view.range().toArray()).map(([id]) => id),
        ids.filter((id) => !inRange.includes(id)),
      );
    }
  }
});

it('clear deletes nothing if its range may not be the intended one', async () => {
  await using store = await open();
  const [view, scores] = [store.json('year:'), store.sortedSet('scores')];
  await Promise.all([view.put('2026', 1), scores.put('ada', 1)]);
  const ranges = [
    { lt: undefined },
    { gte: null },
    { prefix: undefined },
    { lt: 2026 },
    { before: undefined },
    { limit: 1 },
  ];
  for (const range of [
    ...ranges,
    { gt: '2', lt: '1' },
    '2025',
    ['2025'],
    new Date(),
    /2025/,
    new Set(['2025']),
    null,
  ]) {
    await assert.rejects(view.clear(range as never), { code: 'invalid' });
    await assert.rejects(scores.clear(range as never), { code: 'invalid' });
  }
  assert.deepEqual([await view.get('2026'), await scores.size()], [1, 1]);
});
