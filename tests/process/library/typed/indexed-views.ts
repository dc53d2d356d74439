/** The behaviour of views with indexes, which is the same for every form of store and layout. */
import assert from 'node:assert/strict';
import { afterEach, beforeEach, it } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { DuplicateValue, type JsonView, type Listing, type Store } from 'torc';
import { times } from './conformance.ts';

interface User {
  email?: string | null;
  age?: number;
  note?: string;
}

const INDEXES = { email: { type: 'string', unique: true }, age: 'number' } as const;
const DUPLICATE = { name: 'DuplicateValue', code: 'invalid', field: 'email' };

export async function idsOf(listing: Listing<[string, unknown]>): Promise<string[]> {
  return (await listing.toArray()).map(([id]) => id);
}

/** Declares the tests. Each call of `newStore` must return another `Store` object for the same database. */
export function describeIndexedViews(newStore: () => Store | Promise<Store>): void {
  let store: Store;
  /** Stands for another process: it shares no queue with `store`. */
  let other: Store;
  let users: JsonView<User, User, { email: string; age: number }>;
  let plain: JsonView<User>;
  const claims = async (): Promise<string[]> =>
    ((await other.command(['KEYS', 'torc:unique:*'])) as Buffer[]).map(String);
  const claimTtlMs = async (): Promise<number> => Number(await other.command(['PTTL', ...(await claims())]));
  const indexes = async (): Promise<string[]> => ((await other.command(['FT._LIST'])) as Buffer[]).map(String);
  beforeEach(async () => {
    [store, other] = [await newStore(), await newStore()];
    await store.command(['FLUSHDB']);
    [users, plain] = [store.json<User>('user:').withIndexes(INDEXES), other.json<User>('user:')];
  });
  afterEach(() => Promise.all([store.close(), other.close()]));

  it('find and count see existing values, and omit other prefixes and types of key', async () => {
    const large = { age: 7, note: 'x'.repeat(600_000) };
    await plain.putMany(Object.entries({ a: { age: 30 }, b: { age: 20 }, c: {}, d: large }));
    await other.command(['SET', 'users', '{"age":1}']);
    await other.put('user:spaced', ' { "age" : 25.0 } ');
    await other.command(['JSON.SET', 'user:document', '$', '{"age":1}']);
    assert.deepEqual(await idsOf(users.find({}, { orderBy: 'age' })), ['d', 'b', 'spaced', 'a', 'c']);
    assert.deepEqual(await users.find({ age: { lt: 20 } }).toArray(), [['d', large]]);
    assert.deepEqual(await Promise.all([users.count(), users.count({ age: { gt: 20 } })]), [5, 2]);
    assert.equal(await users.count({ age: 1 }), 0);
  });

  it('pages return each unchanged value once, while others with the same sort value change', async () => {
    const ids = Array.from({ length: 24 }, (_, n) => String(n).padStart(2, '0'));
    await plain.putMany(ids.map((id, n) => [id, n % 3 === 0 ? {} : { age: 1 / 3 }]));
    const seen: string[] = [];
    for (let cursor: string | null | undefined = null; cursor !== undefined;) {
      const page: Listing<[string, User]> = users.find({}, { orderBy: 'age', reverse: true, limit: 5, cursor });
      seen.push(...(await idsOf(page)));
      cursor = page.cursor;
      await plain.delete(seen.at(-1) as string);
      await plain.put(`new${seen.length}`, { age: 1 / 3 });
    }
    assert.deepEqual(seen.toSorted(), ids);
  });

  it('declarations coexist, and an index that is dropped comes back', async () => {
    const older = other.json<User>('user:').withIndexes({ age: 'number' });
    const reordered = other.json<User>('user:').withIndexes({ age: 'number', email: 'string' });
    await older.put('a', { age: 1, email: 'a@' });
    assert.deepEqual(await indexes(), []);
    const counts = (): Promise<number[]> =>
      Promise.all([users.count({ email: 'a@' }), older.count({ age: 1 }), reordered.count()]);
    assert.deepEqual(await counts(), [1, 1, 1]);
    assert.equal((await indexes()).length, 2);
    for (const name of await indexes()) await other.command(['FT.DROPINDEX', name]);
    assert.deepEqual(await counts(), [1, 1, 1]);
  });

  it('every writing method refuses a duplicate, and writes nothing', async () => {
    await users.putMany(Object.entries({ a: { email: 'a@' }, b: { email: 'b@' } }));
    const error: unknown = await users.put('c', { email: 'a@' }).catch((thrown: unknown) => thrown);
    assert.ok(error instanceof DuplicateValue);
    assert.deepEqual([error.key, error.field, error.ownerId], ['user:c', 'email', 'a']);
    assert.match(error.message, /the field "email" of the key "user:c" must be unique/);
    for (const write of [
      () => users.put('c', { email: 'a@' }, { ifAbsent: true }),
      () => users.update('b', () => ({ email: 'a@' })),
      () => users.putMany(Object.entries({ c: { email: 'c@' }, d: { email: 'a@' } })),
      () => users.putMany(Object.entries({ c: { email: 'c@' }, d: { email: 'c@' } })),
      () => store.transaction((tx) => users.in(tx).update('b', () => ({ email: 'a@' }))),
      () => store.transaction((tx) => times(2, (n) => users.in(tx).put(`c${n}`, { email: 'c@' }))),
      () =>
        store.transaction(async (tx) => {
          await users.in(tx).put('c', { email: 'c@' });
          await assert.rejects(users.in(tx).put('d', { email: 'a@' }), DUPLICATE);
        }),
    ])
      await assert.rejects(write(), DUPLICATE);
    assert.equal(await users.put('b', { email: 'a@' }, { ifAbsent: true }), false);
    assert.deepEqual(await plain.range().toArray(), Object.entries({ a: { email: 'a@' }, b: { email: 'b@' } }));
    assert.equal((await claims()).length, 2);
  });

  it('missing values, another case and an exchange are no duplicates', async () => {
    const entries = { a: { email: 'a' }, b: { email: 'A' }, c: {}, d: {}, e: { email: null }, f: { email: null } };
    await users.putMany(new Map<string, User>(Object.entries(entries)).entries());
    await users.putMany(Object.entries({ a: { email: 'A' }, b: { email: 'a' } }));
    await assert.rejects(users.put('c', { email: 'a' }), { ownerId: 'b' });
    await assert.rejects(users.put('c', { email: 'A' }), { ownerId: 'a' });
  });

  it('of concurrent writers of one value, exactly one succeeds', async () => {
    const views = [users, plain.withIndexes(INDEXES)];
    const put = (n: number): Promise<boolean> => (views[n % 2] as typeof users).put(`u${n}`, { email: 'a@' });
    const outcomes = await times(12, (n) => put(n).then(String, (error: unknown) => (error as Error).name));
    assert.deepEqual(outcomes.toSorted(), [...new Array<string>(11).fill('DuplicateValue'), 'true']);
    assert.equal(await users.count(), 1);
  });

  it('a value is released by a change, a delete, clear and expiry, also past the view', async () => {
    const ownReleases = [
      () => users.put('a', {}),
      () => users.update('a', () => ({ email: null })),
      () => users.delete('a'),
      () => store.transaction((tx) => users.in(tx).delete('a')),
      async () => assert.equal(await users.clear(), 1),
    ];
    for (const release of [
      ...ownReleases,
      () => users.expire('a', 1).then(() => sleep(20)),
      () => plain.put('a', { email: 'other@' }),
      () => plain.delete('a').then(() => other.list('user:a').push(1)),
    ]) {
      await users.put('a', { email: 'a@' });
      await release();
      if (ownReleases.includes(release)) assert.deepEqual(await claims(), []);
      await users.put('b', { email: 'a@' });
      await assert.rejects(users.put('c', { email: 'a@' }), { ownerId: 'b' });
      await users.delete('b');
    }
  });

  it('a claim expires soon after its value, and not before', async () => {
    const assertExpiry = async (ms: number): Promise<void> => {
      const ttlMs = await claimTtlMs();
      assert.ok(ttlMs > ms && ttlMs <= ms + 61_000, `${ttlMs}`);
    };
    await users.put('a', { email: '1' }, { expiresInMs: 1e6 });
    await assertExpiry(1e6);
    await users.update('a', () => ({ email: '2' }));
    await assertExpiry(1e6);
    await users.expire('a', 2e6);
    await assertExpiry(2e6);
    await store.transaction(async (tx) => {
      await users.in(tx).expire('a', 3e6);
      await users.in(tx).update('a', () => ({ email: '3' }));
    });
    await assertExpiry(3e6);
    await users.put('a', { email: '3' });
    assert.equal(await claimTtlMs(), -1);
    await users.delete('a');
    await store.transaction(async (tx) => {
      assert.equal(await users.in(tx).expire('a', 1000), false);
      await users.in(tx).update('a', () => ({ email: '4' }));
    });
    assert.equal(await claimTtlMs(), -1);
  });

  it('a value that was written past the view holds nothing until the view writes it', async () => {
    await plain.putMany(Object.entries({ a: { email: 'x' }, b: { email: 'x' }, c: { email: 'y' } }));
    await users.put('d', { email: 'y' });
    await users.update('a', (user) => user);
    await assert.rejects(
      users.update('b', (user) => user),
      { ownerId: 'a' },
    );
    assert.equal(await users.expire('b', 1e6), true);
    await users.delete('b');
    await assert.rejects(users.put('e', { email: 'x' }), { ownerId: 'a' });
  });
}
