/** Tests that defaults, transformations and other programs' JSON never change a value silently. */
import assert from 'node:assert/strict';
import { createHash, randomUUID } from 'node:crypto';
import { after, it } from 'node:test';
import { open, type StandardSchema } from 'torc';
import { z } from 'zod';

const store = await open({ timeoutMs: 60_000 });
after(() => store.close());

const stored = async (key = 'k'): Promise<unknown> => JSON.parse(String(await store.get(key)));
const cents = z.number().transform((price) => price * 100);
const trimmed = z.string().trim();
const NEEDS_ENCODE = { name: 'InvalidValue', message: /does not accept its own result.* encode/ };
const sha = (text: string) => createHash('sha256').update(text).digest('hex');

class Box {
  readonly #content: unknown;

  constructor(content: unknown) {
    this.#content = content;
  }

  get content() {
    return this.#content;
  }
}

/** Stores `text` as another program would, updates it, and returns the new text. */
async function updated<T>(schema: StandardSchema<unknown, T>, text: string, change: (value: T) => unknown) {
  await store.put('k', text);
  await store.json('', { schema }).update('k', (value) => change(value as T));
  return String(await store.get('k'));
}

it('a value whose reads would disagree is refused with the cure, in every kind of view', async () => {
  const id = z.uuid().default(randomUUID);
  const schemas: StandardSchema<object, unknown>[] = [
    z.object({ id, at: z.date().default(() => new Date()) }),
    z.object({ at: z.date().default(() => new Date(new Date().toDateString())) }),
    z.object({ at: id.transform((text) => `user-${text}`) }),
    z.strictObject({ at: z.date().default(() => new Date()) }),
    z.preprocess((all: object) => ({ ...all }), z.object({ at: z.date().default(() => new Date()) })),
  ];
  for (const schema of schemas) {
    const expected = { name: 'InvalidValue', message: / at (f\.)?at: .*z\.coerce\.date/ };
    await assert.rejects(store.json('', { schema }).put('refused', {}), expected);
    await assert.rejects(
      store.json('', { schema }).update('refused', () => ({})),
      expected,
    );
    await assert.rejects(store.hash('refused', { schema }).put('f', {}), expected);
    await assert.rejects(store.list('refused', { schema }).push({}), expected);
  }
  assert.equal(await store.json().has('refused'), false);
});

it('a field that the schema computes at each read is accepted', async () => {
  let ticks = 0;
  const fields = { id: z.uuid().default(randomUUID), at: z.number(), n: z.number() };
  for (const now of [Date.now, () => (ticks += 1), () => (ticks += 1) >> 2]) {
    for (const object of [z.object(fields), z.strictObject(fields), z.looseObject(fields)]) {
      const aged = object.transform((value) => ({ ...value, ageMs: now() - value.at }));
      await store.hash('aged', { schema: aged }).put('f', { at: 5, n: 0 });
      await store.list('ages', { schema: z.array(aged) }).push([{ at: 5, n: 0 }]);
      const view = store.json('', { schema: aged });
      await view.put('k', { at: 5, n: 0 });
      const id = (await view.get('k'))?.id;
      for (let n = 1; n < 9; n += 1) await view.update('k', (old) => old && { ...old, n });
      const { ageMs, ...rest } = (await view.get('k')) ?? {};
      assert.deepEqual([typeof ageMs, rest], ['number', { id, at: 5, n: 8 }]);
    }
  }
});

it('a schema that does not accept its own result fails every write, and stores nothing', async () => {
  const salted = (text: string) => sha(text + randomUUID());
  const login = z.object({ password: z.string().optional() });
  const schemas: z.ZodType[] = [
    z.object({ password: z.string().transform(sha) }),
    z.object({ password: z.string().transform(async (text) => sha(text)) }),
    z.object({ password: z.coerce.string().transform(salted).optional() }),
    z.object({ password: z.string().transform((text) => text.length) }),
    z.object({ password: z.string().transform((text) => new Box(text)) }),
    z.object({ password: z.string().transform((text) => Buffer.from(text)) }),
    z.record(z.string(), z.string().transform(salted)),
    login.transform(({ password = '' }) => ({ hash: sha(password) })),
    login.transform(({ password = '' }) => ({ hash: salted(password) })),
    login.transform((all) => new Map(Object.entries(all))),
    z.unknown().transform((all) => ({ text: JSON.stringify(all) })),
    z.unknown().transform((all) => ({ get: () => all })),
    z.unknown().transform((all) => new Box(all)),
  ];
  const value = { password: 'hunter2' };
  for (const schema of schemas) {
    const view = store.json('', { schema });
    const writes = [
      () => view.put('secret', value),
      () => view.putMany([['secret', value]]),
      () => view.update('secret', () => value),
      () => store.transaction((tx) => view.in(tx).put('secret', value)),
      () => store.hash('secret', { schema }).put('f', value),
      () => store.list('secret', { schema }).push(value),
      () => store.stream('secret', { schema }).append(value),
    ];
    for (const write of writes) await assert.rejects(write, NEEDS_ENCODE);
  }
  const unreversed = store.json('', {
    schema: z.object({ password: z.string().transform(sha) }),
    encode: (all) => ({ ...all }),
  });
  await assert.rejects(unreversed.put('secret', value), /at password: .*encode does not reverse/);
  assert.equal(await store.json().has('secret'), false);
});

it('without encode, a converted value can be read, but no update converts it twice', async () => {
  const view = store.json('', { schema: z.object({ price: cents, n: z.number() }) });
  for (const price of [5, 0]) {
    await store.put('k', JSON.stringify({ price, n: 0 }));
    await assert.rejects(
      view.update('k', (old) => old && { ...old, price: old.price + 50 }),
      NEEDS_ENCODE,
    );
    assert.deepEqual(await view.update('k', () => undefined), { price: 100 * price, n: 0 });
    assert.deepEqual(await stored(), { price, n: 0 });
  }
  const renamed = z.object({ n_a: z.number().optional() }).transform(({ n_a }) => ({ nA: n_a }));
  await assert.rejects(
    updated(renamed, '{"n_a":1}', () => ({ nA: 2 })),
    NEEDS_ENCODE,
  );
});

it('a result that the schema accepts unchanged is stored in place of the input', async () => {
  class User {
    readonly name: string;

    constructor({ name }: { name: string }) {
      this.name = name;
    }
  }
  const user = z.object({ name: trimmed });
  const hashOnce = z.string().transform((text) => (text.startsWith('$') ? text : `$${sha(text)}`));
  const cases: [schema: z.ZodType, given: unknown, stored: unknown][] = [
    [z.array(z.object({ user })), [{ user: { name: ' ann ', secret: 1 }, x: 1 }], [{ user: { name: 'ann' } }]],
    [z.object({ n: z.coerce.number(), on: z.boolean().default(true) }), { n: '7' }, { n: 7, on: true }],
    [z.object({ at: z.coerce.date() }), { at: 0 }, { at: '1970-01-01T00:00:00.000Z' }],
    [z.object({ id: z.coerce.bigint() }), { id: '12345678901234567891' }, { id: '12345678901234567891' }],
    [z.array(z.number()).transform(async (all) => all.toSorted((a, b) => a - b)), [2, 1], [1, 2]],
    [hashOnce, 'hunter2', `$${sha('hunter2')}`],
    [user.transform((one) => new User(one)), { name: 'ann' }, { name: 'ann' }],
    [user.transform((one) => ({ ...one, greet: () => 'hello' })), { name: ' ann' }, { name: 'ann' }],
    [user.transform((one) => ({ ...one, luck: Math.random() })), { name: ' ann', secret: 1 }, { name: 'ann' }],
  ];
  for (const [schema, given, expected] of cases) {
    await store.json('', { schema }).put('k', given);
    assert.deepEqual(await stored(), expected);
  }
});

it('a replaced object does not inherit hidden properties', async () => {
  const schema = z.object({ owner: z.object({ id: z.string() }) });
  const text = '{"owner":{"id":"ann","admin":true},"x":1}';
  assert.equal(await updated(schema, text, () => ({ owner: { id: 'bob' } })), '{"owner":{"id":"bob"},"x":1}');
  assert.equal(await updated(schema, text, () => ({ owner: { id: 'ann' } })), text);
});

it('with stripOnUpdate, an update deletes the properties that the schema strips', async () => {
  const schema = z.object({ items: z.array(z.object({ id: z.number() })) });
  await store.put('k', '{"items":[{"id":12345678901234567891,"x":1}],"x":2}');
  await store.json('', { schema, stripOnUpdate: true }).update('k', (old) => old);
  assert.equal(String(await store.get('k')), '{"items":[{"id":12345678901234567891}]}');
});

it('with encode, defaults are stored and unknown properties are not', async () => {
  const schema = z.object({ id: z.uuid().default(randomUUID), name: trimmed, price: cents });
  const view = store.json('', { schema, encode: (item) => ({ ...item, price: item.price / 100 }) });
  await view.put('k', { name: ' tea', price: 500, secret: 'x' } as never);
  assert.deepEqual(await stored(), { id: (await view.get('k'))?.id, name: 'tea', price: 5 });
  for (let price = 1; price < 300; price += 1) await view.update('k', (old) => old && { ...old, name: ' tea', price });
  assert.deepEqual(await stored(), { id: (await view.get('k'))?.id, name: 'tea', price: 2.99 });
});

it("an update keeps another program's numbers, spellings and unknown properties", async () => {
  const rest =
    '"id":12345678901234567891,"ratio":1.0,"day":"2020-01-02","name":" \\"1.0 ","mode":7,"__proto__":{"a":1e2}}';
  const fields = { id: z.number(), ratio: z.number(), day: z.coerce.date(), name: z.string().trim() };
  const schema = z.object({ n: z.number(), ...fields, mode: z.string().catch('plain') });
  assert.equal(await updated(schema, `{"n":0,${rest}`, (old) => ({ ...old, n: 1 })), `{"n":1,${rest}`);
  await store.json<object>().update('k', (old) => ({ ...old, n: 2 }));
  assert.equal(String(await store.get('k')), `{"n":2,${rest}`);
});

it('an update stores the generated default that its function saw', async () => {
  let id = '';
  const text = await updated(z.object({ id: z.uuid().default(randomUUID) }), '{}', (old) => ((id = old.id), old));
  assert.equal(text, JSON.stringify({ id }));
});

it('an element keeps its stored form when it is moved, edited, or sorted by the schema', async () => {
  const items = z.array(z.object({ id: z.number(), price: z.number() }));
  const [one, two] = ['{"id":1,"price":5.0,"x":"one"}', '{"id":2,"price":6,"x":"two"}'];
  const list = `[${one},${two}]`;
  assert.equal(await updated(items, list, (old) => structuredClone(old).reverse()), `[${two},${one}]`);
  assert.equal(await updated(items, list, (old) => [{ ...old[1], price: 9 }]), '[{"id":2,"price":9,"x":"two"}]');
  assert.equal(await updated(items, list, (old) => [old[0], { id: 3, price: 9 }]), `[${one},{"id":3,"price":9}]`);
  const lists = z.record(z.string(), items);
  assert.equal(await updated(lists, `{"a":${list}}`, ({ a }) => ({ b: a?.slice(1) })), `{"b":[${two}]}`);
  const descending = items.transform((all) => all.toSorted((a, b) => b.id - a.id));
  assert.equal(await updated(descending, list, (old) => old.slice(1)), `[${one}]`);
});

it('schemas that normalize or compute properties work without encode', async () => {
  const cases = z.object({ a: z.string().toUpperCase(), b: z.string().toLowerCase() });
  assert.equal(await updated(cases, '{"a":"x","b":""}', ({ a }) => ({ a, b: a })), '{"a":"x","b":"x"}');
  const view = store.json('', { schema: z.object({ n: z.number() }).transform(({ n }) => ({ n, twice: 2 * n })) });
  await view.put('k', { n: 1 });
  await view.update('k', (old) => ({ ...old, n: 2 }));
  assert.deepEqual(await stored(), { n: 2, twice: 4 });
  const ranked = z.array(z.object({ s: z.string() })).transform((all) => all.map(({ s }, rank) => ({ s, rank })));
  const reversed = await updated(ranked, '[{"s":"a","x":1},{"s":"b"}]', (old) => old.reverse());
  assert.equal(reversed, '[{"s":"b","rank":0},{"s":"a","rank":1,"x":1}]');
  const rename = (old: object[]) => [{ ...old[0], s: ' c ' }, old[1]];
  assert.equal(
    await updated(z.array(z.object({ s: trimmed })), '[{"s":"a","x":1},{"s":"b"}]', rename),
    '[{"s":"c","x":1},{"s":"b"}]',
  );
});

it('with encode, writes and updates take the type that reads return', async () => {
  const schema = z.object({ price: cents, tags: z.array(z.string()).transform((tags) => new Set(tags)) });
  const view = store.json('', { schema, encode: ({ price, tags }) => ({ price: price / 100, tags: [...tags] }) });
  await view.put('k', { price: 500, tags: new Set(['a']) });
  assert.deepEqual(await stored(), { price: 5, tags: ['a'] });
  // 0.007 * 100 / 100 is not 0.007.
  await store.put('k', '{"price":0.007,"tags":["a"],"x":1}');
  await view.update('k', (old) => (old?.tags.add('b'), old));
  assert.deepEqual(await stored(), { price: 0.007, tags: ['a', 'b'], x: 1 });
  assert.equal((await view.update('k', (old) => old && { ...old, price: 600 }))?.price, 600);
  const big = z.codec(z.string(), z.bigint(), { decode: BigInt, encode: String });
  const list = store.list('big', { schema: big, encode: (value) => big.encodeAsync(value) });
  await list.push(2n ** 70n);
  assert.equal(await list.pop(), 2n ** 70n);
});

it('an update is refused if encode is not repeatable', async () => {
  const view = store.json('', {
    encode: (login: { password: string }) => ({ password: sha(login.password + randomUUID()) }),
  });
  await view.put('k', { password: 'x' });
  await assert.rejects(
    view.update('k', (old) => old),
    /at password: encode gives another result/,
  );
});

it('an update of a value that its schema migrates stores the new form', async () => {
  const scaled = z.object({ v: z.number(), p: z.number() }).transform((o) => (o.v === 1 ? { v: 2, p: o.p * 100 } : o));
  assert.equal(await updated(scaled, '{"v":1,"p":5,"x":0}', (o) => ({ ...o, p: o.p + 1 })), '{"v":2,"p":501,"x":0}');
  const V2 = z.strictObject({ v: z.literal(2), tags: z.array(z.string()) });
  const V1 = z.object({ v: z.literal(1), tag: z.string() }).transform(({ tag }) => ({ v: 2, tags: [tag] }));
  assert.equal(await updated(V2.or(V1), '{"v":1,"tag":"a"}', (o) => ({ ...o, tags: [] })), '{"v":2,"tags":[]}');
});

it('a hidden property neither undoes a change, nor passes to another element', async () => {
  const text = z.string().optional();
  const nick = z.object({ nick: text, old: text }).transform((o) => ({ nick: o.nick ?? o.old }));
  assert.equal(await updated(nick, '{"old":"a","x":0}', () => ({})), '{"x":0}');
  const kinds = z.object({ t: z.literal(1) }).or(z.object({ t: z.literal(2), admin: z.boolean().default(false) }));
  assert.equal(await updated(kinds, '{"t":1,"admin":true}', () => ({ t: 2 })), '{"t":2,"admin":false}');
  const users = z.array(z.object({ id: z.number(), n: z.number() }));
  assert.equal(await updated(users, '[{"id":1,"n":0,"token":1}]', () => [{ id: 2, n: 0 }]), '[{"id":2,"n":0}]');
  const rows = z.array(z.object({ name: z.string(), at: z.number() }));
  const reversed = await updated(rows, '[{"name":"a","at":0,"x":"A"},{"name":"b","at":1,"x":"B"}]', (old) =>
    old.reverse().map((row, at) => ({ ...row, at })),
  );
  assert.equal(reversed, '[{"name":"b","at":0,"x":"B"},{"name":"a","at":1,"x":"A"}]');
});

it('a long number that an update copies stays exact, or the update is refused', async () => {
  const move = (text: string) => updated(z.record(z.string(), z.number()), text, ({ a }) => ({ c: a }));
  assert.equal(await move('{"a":1234567890123456789}'), '{"c":1234567890123456789}');
  await assert.rejects(move('{"a":1234567890123456789,"b":1234567890123456788}'), /cannot tell/);
});

it('an asynchronous schema may read keys whose writes are being validated', async () => {
  const schema = z.string().refine((id) => Promise.resolve().then(() => store.json().has(id)));
  const view = store.json('', { schema });
  await store.putMany(Object.entries({ a: '""', b: '""' }));
  await Promise.all([view.put('a', 'b'), view.put('b', 'a'), view.putMany([['a', 'a']])]);
  assert.deepEqual(await view.getMany(['a', 'b']), ['a', 'a']);
});

it('an object that its schema has moved does not take the hidden properties of its new place', async () => {
  const names = z.array(z.object({ name: z.string().toUpperCase(), rank: z.number().optional() }));
  const sorted = names.transform((all) => all.toSorted((a, b) => a.name.localeCompare(b.name)));
  const ranked = sorted.transform((all) => all.map((one, rank) => ({ ...one, rank })));
  const text = '[{"name":"b","rank":0,"x":"B"},{"name":"a","rank":1,"x":"A"}]';
  for (const schema of [sorted, ranked] as (typeof sorted)[]) {
    for (const stored of [text, text.replaceAll(/"rank":.,/g, '')]) {
      assert.doesNotMatch(await updated(schema, stored, (old) => old.slice(0, 1)), /"x":"B"/);
      assert.doesNotMatch(await updated(schema, stored, (old) => [{ ...old[0], name: 'C' }]), /"x":"B"/);
    }
  }
  const side = z.object({ id: z.string(), n: z.number() });
  const sides = z.object({ a: side, b: side }).transform(({ a, b }) => (a.n < b.n ? { a, b } : { a: b, b: a }));
  const match = '{"a":{"id":"z","n":2,"x":"Z"},"b":{"id":"m","n":1,"x":"M"},"x":0}';
  assert.equal(
    await updated(sides, match, (old) => ({ ...old, a: { ...old.a, n: 0 } })),
    '{"a":{"id":"m","n":0},"b":{"id":"z","n":2},"x":0}',
  );
  const bids = z.array(z.object({ userId: z.number(), price: z.coerce.number() }));
  const bid = '[{"userId":1,"price":"1"},{"userId":2,"price":"2","x":"B"}]';
  assert.equal(await updated(bids, bid, (old) => [{ ...old[1], price: 3 }]), '[{"userId":2,"price":3,"x":"B"}]');
  const cart = z.array(z.object({ sku: z.string(), price: z.coerce.number() }));
  const lines = '[{"sku":"a","price":"1","x":"A"},{"sku":"b","price":"2","x":"B"}]';
  assert.equal(await updated(cart, lines, (old) => [{ ...old[1], price: 3 }]), '[{"sku":"b","price":3,"x":"B"}]');
});

it('a long number is never replaced by another one that JavaScript rounds alike', async () => {
  const [a, b] = ['1234567890123456789', '1234567890123456788'];
  const [ids, rows] = [z.array(z.number()), z.array(z.object({ id: z.number(), n: z.number() }))];
  const [first, second] = [`{"id":${a},"n":1}`, `{"id":${b},"n":2}`];
  const text = `[${first},${second}]`;
  const numbers = z.record(z.string(), z.number());
  const refused = [
    () => updated(ids, `[${a},${b}]`, (old) => old.slice(1)),
    () => updated(rows, text, (old) => old.toReversed().map(({ id }) => ({ id, n: 7 }))),
    () => updated(numbers, '{"a":9007199254740992,"b":9007199254740993}', (old) => ({ c: old['a'] })),
  ];
  for (const update of refused) await assert.rejects(update, /cannot tell/);
  assert.equal(await updated(ids, `[${a},${b}]`, (old) => [...old, 1]), `[${a},${b},1]`);
  assert.equal(await updated(rows, text, (old) => structuredClone(old).slice(1)), `[${second}]`);
  assert.equal(await updated(rows, text, (old) => [{ ...old[1], n: 3 }]), `[{"id":${b},"n":3}]`);
  assert.equal(
    await updated(z.object({ n: z.number() }), '{"n":1,"x":9007199254740993}', () => ({ n: 2 ** 53 })),
    '{"n":9007199254740992,"x":9007199254740993}',
  );
});
