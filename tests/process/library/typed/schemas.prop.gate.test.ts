/** Checks the promises of a view for generated schemas, with values that the view or another program has stored. */
import assert from 'node:assert/strict';
import { after, it } from 'node:test';
import { SEED } from '@torc/testkit/seed';
import * as fc from 'fast-check';
import { InvalidValue, open } from 'torc';
import { z } from 'zod';

interface Kind {
  readonly name: string;
  readonly schema: z.ZodType;
  readonly inputs: fc.Arbitrary<unknown>;
  /** Whether the schema may not accept its own result. No other value may be refused. */
  readonly mayRefuse?: boolean;
}

let counter = 0;
const next = () => (counter += 1);
const numbers = fc.integer({ min: -3, max: 9 });
const texts = fc.constantFrom('a', 'B', ' c ', '', '1.0', '"');
const days = fc.constantFrom('2020-01-02', '2021-03-04T05:06:07.000Z');
const orAbsent = (inputs: fc.Arbitrary<unknown>) => fc.oneof(inputs, fc.constant(undefined));

const LEAVES: readonly Kind[] = [
  { name: 'number', schema: z.number(), inputs: numbers },
  { name: 'trimmed', schema: z.string().trim().toLowerCase(), inputs: texts },
  { name: 'coerced', schema: z.coerce.string(), inputs: numbers },
  { name: 'caught', schema: z.number().catch(0), inputs: fc.oneof(numbers, texts) },
  { name: 'doubled', schema: z.number().transform((n) => n * 2), inputs: numbers, mayRefuse: true },
  { name: 'asynchronous', schema: z.number().transform(async (n) => Math.abs(n)), inputs: numbers },
  { name: 'length', schema: z.string().transform((text) => text.length), inputs: texts, mayRefuse: true },
  { name: 'split', schema: z.string().transform((text) => text.split(' ')), inputs: texts, mayRefuse: true },
  { name: 'date', schema: z.coerce.date(), inputs: days },
  {
    name: 'sorted',
    schema: z.array(z.number()).transform((all) => all.toSorted((a, b) => a - b)),
    inputs: fc.array(numbers),
  },
  { name: 'constant', schema: z.string().default('x'), inputs: orAbsent(texts) },
  {
    name: 'doubled constant',
    schema: z
      .number()
      .default(4)
      .transform((n) => n * 2),
    inputs: orAbsent(numbers),
    mayRefuse: true,
  },
  { name: 'id', schema: z.number().default(next), inputs: orAbsent(numbers) },
  { name: 'created', schema: z.coerce.date().default(() => new Date(next())), inputs: orAbsent(days) },
  {
    name: 'strict date',
    schema: z.date().default(() => new Date(next())),
    inputs: fc.constant(undefined),
    mayRefuse: true,
  },
  { name: 'salted', schema: z.string().transform((text) => text + next()), inputs: texts, mayRefuse: true },
];

function objectOf([a, b, isLoose]: [Kind, Kind, boolean]): Kind {
  return {
    name: `{${a.name}, ${b.name}${isLoose ? ', …' : ''}}`,
    schema: (isLoose ? z.looseObject : z.object)({ a: a.schema, b: b.schema }),
    inputs: fc.record({ a: a.inputs, b: b.inputs, unknown: orAbsent(numbers) }),
    mayRefuse: a.mayRefuse === true || b.mayRefuse === true,
  };
}

function arrayOf(kind: Kind): Kind {
  const inputs = fc.array(kind.inputs, { maxLength: 4 }).map((all) => all.filter((one) => one !== undefined));
  return { ...kind, name: `${kind.name}[]`, schema: z.array(kind.schema), inputs };
}

const { objects } = fc.letrec<{ kinds: Kind; objects: Kind }>((tie) => ({
  kinds: fc.oneof({ maxDepth: 2 }, fc.constantFrom(...LEAVES), tie('objects'), tie('kinds').map(arrayOf)),
  objects: fc.tuple(tie('kinds'), tie('kinds'), fc.boolean()).map(objectOf),
}));

const cases = objects.map(arrayOf).chain((kind) =>
  kind.inputs.map((items) => {
    const text = JSON.stringify({ n: 0, items });
    const schema = z.object({ n: z.number(), items: kind.schema as z.ZodType<unknown[]> });
    return { kind, schema, text, toString: () => `${kind.name} with ${text}` };
  }),
);

/** Asserts that `after` has all parts of `before`. It may have gained defaults. */
function assertKept(after: unknown, before: unknown): void {
  if (typeof before !== 'object' || before === null) return assert.equal(after, before);
  if (Array.isArray(before)) assert.equal((after as unknown[]).length, before.length);
  for (const [name, part] of Object.entries(before)) assertKept((after as Record<string, unknown>)[name], part);
}

const store = await open({ timeoutMs: 60_000 });
after(() => store.close());

it('a write is refused or all reads agree, and an update changes only the parts that it touches', async () => {
  const counts = { accepted: 0, refused: 0 };
  const storedText = async () => String(await store.get('k'));
  const property = fc.property(cases, fc.boolean(), async ({ kind, schema, text }, isForeign) => {
    const view = store.json('', { schema });
    type Value = z.infer<typeof schema>;
    await store.put('k', text);
    let seen: Value | undefined;
    try {
      if (isForeign) await view.update('k', (old) => ((seen = structuredClone(old)), old));
      else await view.put('k', JSON.parse(text) as never);
    } catch (error) {
      if (!(error instanceof InvalidValue && kind.mayRefuse === true)) throw error;
      counts.refused += 1;
      return assert.equal(await storedText(), text);
    }
    counts.accepted += 1;
    const [value, written] = [seen ?? ((await view.get('k')) as Value), await storedText()];
    assert.deepEqual(await view.get('k'), value);
    if (isForeign) assertKept(JSON.parse(written), JSON.parse(text));

    await view.update('k', (old) => old);
    assert.equal(await storedText(), written);

    // Each change is made through the view, and directly to the models of the read and of the stored JSON.
    let [read, json] = [value, JSON.parse(written) as Value];
    const changes: ((old: Value) => Value)[] = [
      (old) => ({ n: 1, items: old.items.map((item) => ({ ...(item as object) })) }),
      (old) => ({ n: 2, items: old.items.slice(1).reverse() }),
      (old) => ({ n: 3, items: [...old.items, ...old.items] }),
    ];
    for (const change of changes) {
      [read, json] = [change(read), change(json)];
      assert.deepEqual([await view.update('k', (old) => old && change(old)), await view.get('k')], [read, read]);
      assertKept(JSON.parse(await storedText()), json);
    }
    assert.deepEqual(await view.update('k', (old) => structuredClone(old)), read);
  });
  const rounds = Number(process.env['TORC_ROUNDS'] ?? 1);
  await fc.assert(property, { seed: SEED, numRuns: 300 * rounds });
  assert.ok(counts.accepted > 100 && counts.refused > 10, JSON.stringify(counts));
});
