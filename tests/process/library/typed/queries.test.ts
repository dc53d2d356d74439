/** The types of views with indexes, and their errors. Each expected compile error must also fail at run time. */
import assert from 'node:assert/strict';
import { after, it } from 'node:test';
import { type JsonView, open } from 'torc';
import { z } from 'zod';
import { idsOf } from './indexed-views.ts';

const store = await open();
after(() => store.close());

const Order = z.object({
  state: z.enum(['open', 'paid']),
  total: z.number(),
  isGift: z.boolean().optional(),
  at: z.coerce.date(),
  tags: z.array(z.string()).default([]),
  address: z.object({ city: z.string() }).nullish(),
});
const plain = store.json('order:', { schema: Order });
const orders = plain.withIndexes({
  state: 'string',
  total: 'number',
  isGift: 'boolean',
  at: 'date',
  tags: 'string[]',
  'address.city': 'string',
});
await orders.put('a', { state: 'open', total: 1, at: new Date(2000), address: { city: 'Oslo' } });
await orders.put('b', { state: 'paid', total: 2, at: '1970-01-01', tags: ['x'], address: null });

const invalid = (message: RegExp): object => ({ code: 'invalid', message });

it('dates, nested fields and defaults are indexed, and a find returns what the schema gives', async () => {
  assert.deepEqual(await orders.find({ at: { gt: new Date(0) } }).toArray(), [['a', await orders.get('a')]]);
  assert.deepEqual(await idsOf(orders.find({ at: new Date(0), tags: { has: 'x' }, 'address.city': null })), ['b']);
  assert.deepEqual(await idsOf(orders.find({ 'address.city': { startsWith: 'O' } })), ['a']);
  assert.deepEqual(await idsOf(orders.find({ state: { in: ['open', 'paid'] } }, { orderBy: 'at' })), ['b', 'a']);
  // @ts-expect-error The field has no such value.
  assert.equal(await orders.count({ state: 'lost' }), 0);
  const general: JsonView<z.output<typeof Order>, z.input<typeof Order>> = orders;
  const untyped: JsonView<unknown> = general;
  assert.equal(await untyped.count(), 2);
});

it('a default is found once an update has stored it', async () => {
  const schema = z.object({ rank: z.number().default(7) });
  const view = store.json('default:', { schema }).withIndexes({ rank: 'number' });
  await store.put('default:a', '{}');
  assert.equal(await view.count({ rank: 7 }), 0);
  await view.update('a', (value) => value);
  assert.equal(await view.count({ rank: 7 }), 1);
});

it('a wrong filter is an error that names its field', async () => {
  // @ts-expect-error An unknown field.
  await assert.rejects(orders.count({ totl: 1 }), invalid(/"totl" in the filter has no index: the view declares/));
  // @ts-expect-error A value of another type.
  await assert.rejects(orders.count({ total: '1' }), invalid(/"total" needs a finite number/));
  // @ts-expect-error An undefined value.
  await assert.rejects(orders.count({ total: undefined }), invalid(/"total" is undefined/));
  // @ts-expect-error An operator of strings.
  await assert.rejects(orders.count({ total: { startsWith: '1' } }), invalid(/cannot have "startsWith"/));
  // @ts-expect-error Booleans have no bounds.
  await assert.rejects(orders.count({ isGift: { gt: false } }), invalid(/its operators are in, not/));
  // @ts-expect-error An array needs has.
  await assert.rejects(orders.count({ tags: 'x' }), invalid(/use has/));
  // @ts-expect-error A string is no date.
  await assert.rejects(orders.count({ at: { lt: '2020' } }), invalid(/"at" needs a Date/));
  // @ts-expect-error The operand is no list.
  await assert.rejects(orders.count({ state: { in: 'open' } }), invalid(/needs an array/));
  // @ts-expect-error The filter is no object.
  await assert.rejects(orders.count(null), invalid(/the filter must be a plain object/));
  await assert.rejects(orders.count(Object.create({ total: 1 }) as object), invalid(/must be a plain object/));
  await assert.rejects(orders.count({ total: {} }), invalid(/is empty/));
  await assert.rejects(orders.count({ total: Number.NaN }), invalid(/finite/));
  await assert.rejects(orders.count({ at: new Date(Number.NaN) }), invalid(/needs a Date/));
  await assert.rejects(orders.count({ 'address.city': '\ud800' }), invalid(/unpaired surrogate/));
  // @ts-expect-error The view has no indexes.
  await assert.rejects(plain.count({ total: 1 }), invalid(/withIndexes/));
});

it('a wrong order, limit or cursor is an error', async () => {
  // @ts-expect-error An unknown field.
  await assert.rejects(orders.find({}, { orderBy: 'id' }).next(), invalid(/"id" in orderBy has no index/));
  // @ts-expect-error An array has no order.
  await assert.rejects(orders.find({}, { orderBy: 'tags' }).next(), invalid(/is an array/));
  await assert.rejects(orders.find({}, { limit: 0 }).next(), invalid(/at least 1/));
  const first = orders.find({}, { orderBy: 'total', limit: 1 });
  await first.toArray();
  const { cursor } = first;
  for (const options of [{ cursor }, { cursor, orderBy: 'total', reverse: true }, { cursor: 'x' }] as const)
    await assert.rejects(orders.find({}, options).next(), invalid(/the cursor is damaged/));
  const changed = plain.withIndexes({ total: 'number' });
  assert.deepEqual(await idsOf(changed.find({}, { orderBy: 'total', cursor })), ['b']);
  const inside = store.transaction((tx) => (orders.in(tx) as typeof orders).count());
  await assert.rejects(inside, invalid(/cannot be used in a transaction/));
});

it('a wrong declaration is an error at once, or at the first write', async () => {
  // @ts-expect-error An unknown type.
  assert.throws(() => plain.withIndexes({ total: 'int' }), invalid(/"total" needs one of the types/));
  // @ts-expect-error Booleans cannot be unique.
  assert.throws(() => plain.withIndexes({ isGift: { type: 'boolean', unique: true } }), invalid(/cannot be unique/));
  // @ts-expect-error An unknown option.
  assert.throws(() => plain.withIndexes({ total: { type: 'number', uniq: true } }), invalid(/no option "uniq"/));
  // @ts-expect-error An unknown field.
  assert.throws(() => plain.withIndexes({ total: 'number', 'address.': 'string' }), invalid(/needs a property/));
  assert.throws(() => plain.withIndexes({}), invalid(/1 to 256 fields/));
  assert.throws(() => orders.withIndexes({ total: 'number' }), invalid(/already has indexes/));
  assert.throws(() => store.json().withIndexes({ n: { type: 'number', unique: true } }), invalid(/needs a prefix/));
  // @ts-expect-error The field has another type.
  const mistyped = plain.withIndexes({ total: 'string' });
  await assert.rejects(
    mistyped.update('a', (order) => order),
    invalid(/at total: its index needs a string/),
  );
});

it('a value that queries would miss or misread is not written', async () => {
  const view = store.json('any:').withIndexes({ n: 'number' });
  const nested = (depth: number): unknown => JSON.parse('['.repeat(depth) + ']'.repeat(depth));
  await assert.rejects(view.put('a', { n: '1' }), { name: 'InvalidValue', message: /at n: its index needs/ });
  await assert.rejects(view.put('a', { other: ['\ud800'] }), invalid(/unpaired surrogate/));
  await assert.rejects(view.put('a', nested(129)), invalid(/deeper than 128/));
  const others = Object.entries({ a: nested(128), b: null, c: 'text', d: true, e: 0.1 + 0.2 });
  await view.putMany(others);
  assert.deepEqual(await view.find({ n: null }).toArray(), others);
  await store.json('any:').put('deep', nested(129));
  await assert.rejects(view.count(), invalid(/`any:deep` cannot be searched/));

  const converted = store.json('item:', {
    schema: z.object({ price: z.number().transform((euros) => euros * 100) }),
    encode: (item) => ({ price: item.price / 100 }),
  });
  await assert.rejects(converted.withIndexes({ price: 'number' }).put('a', { price: 500 }), invalid(/schema converts/));
});

it('a stored value that cannot be indexed fails every query, and is named', async () => {
  const view = store.json('odd:').withIndexes({ s: 'string', n: 'number', b: 'boolean', d: 'date', l: 'string[]' });
  const mistyped = { s: [1, true, ['a']], n: ['1', [1]], b: ['true'], d: ['2020-01-01', 0], l: ['a', [true]] };
  const texts = Object.entries(mistyped).flatMap(([name, values]) =>
    values.map((value) => JSON.stringify({ [name]: value })),
  );
  for (const text of [...texts, 'no JSON', JSON.stringify({ other: '\ud800' })]) {
    await store.put('odd:a', text);
    await assert.rejects(view.count(), invalid(/`odd:a` cannot be searched/), text);
    await assert.rejects(view.find({ n: 1 }).next(), invalid(/`odd:a` cannot be searched/), text);
  }
  await store.put('odd:a', JSON.stringify({ s: '', n: 0.5, b: false, d: new Date(0), l: [] }));
  assert.equal(await view.count(), 1);
});

it('find reports a stored value that the schema rejects, or skips it', async () => {
  const schema = z.object({ n: z.number().refine(async (n) => n > 0) });
  const view = store.json('positive:', { schema }).withIndexes({ n: { type: 'number', unique: true } });
  await store.put('positive:a', '{"n":0}');
  await view.put('b', { n: 1 });
  await assert.rejects(view.find().toArray(), { name: 'InvalidValue', key: 'positive:a' });
  const skipped: string[] = [];
  assert.deepEqual(await idsOf(view.find({}, { limit: 1, onInvalid: (_, id) => skipped.push(id) })), ['b']);
  assert.deepEqual(skipped, ['a']);
});

it('a database that evicts refuses a unique value, whose claim it may have evicted', async () => {
  for (const maxmemoryPolicy of ['allkeys-lru', 'volatile-ttl'] as const) {
    await using cache = await open({ maxmemoryBytes: 1e6, maxmemoryPolicy });
    const view = cache.json('user:').withIndexes({ email: { type: 'string', unique: true } });
    await cache.json('user:').put('a', { email: 'a@' });
    await assert.rejects(view.put('b', { email: 'a@' }), invalid(/in a database that evicts/));
    await view.put('c', {});
    assert.equal(await view.clear(), 2);
  }
});
