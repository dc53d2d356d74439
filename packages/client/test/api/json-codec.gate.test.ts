/** Tests which values a view refuses, and how it uses schemas. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import { z } from 'zod';
import { InvalidValue } from '../../src/api/views/codec/invalid-value.ts';
import { JsonCodec } from '../../src/api/views/codec/json-codec.ts';
import type { StandardSchema } from '../../src/api/views/codec/standard-schema.ts';

const plain = new JsonCodec<unknown, unknown>({});

/** Writes a value, and returns the stored text and the result of reading it. */
async function roundTrip<T, Input>(schema: StandardSchema<Input, T>, input: Input): Promise<[string, T]> {
  const codec = new JsonCodec({ schema });
  const bytes = await codec.encode(input, 'k');
  return [Buffer.from(bytes).toString(), await codec.decode(bytes, 'k')];
}

it('a value that JSON would damage is refused, with the path of the damage', () => {
  const circular: unknown[] = [];
  circular.push(circular, circular);
  const classes = [
    new (class Stack extends Array {})(),
    new Map(),
    new Set(),
    new Date(),
    new Uint8Array(1),
    Buffer.from('x'),
    /x/,
    new (class Point {
      x = 1;
    })(),
  ];
  const others = [Number.NaN, Infinity, 1n, Symbol('s'), () => {}, { toJSON: () => 1 }, [undefined], new Array(1)];
  for (const value of [...classes, ...others]) {
    assert.throws(() => plain.encode({ a: [0, value] }, 'k'), { code: 'invalid', message: /key "k" .* at a\.1\b/ });
  }
  assert.throws(() => plain.encode(undefined, 'k'), /cannot represent undefined/);
  assert.throws(() => plain.encode(circular, 'k'), /circular/);
});

it('undefined properties, -0, shared parts and plain objects of any realm are accepted', async () => {
  const shared = Object.assign(Object.create(null) as object, { n: -0 });
  const value = { gone: undefined, twice: [shared, shared], other: runInNewContext('({ list: [{}] })') as unknown };
  const bytes = await plain.encode(value, 'k');
  assert.equal(Buffer.from(bytes).toString(), '{"twice":[{"n":0},{"n":0}],"other":{"list":[{}]}}');
});

it('any value is either refused or read back equal', async () => {
  const kinds = { withBigInt: true, withDate: true, withMap: true, withSet: true, withBoxedValues: true };
  const values = fc.anything({ ...kinds, withTypedArray: true, withSparseArray: true, stringUnit: 'binary' });
  const normalized = (value: unknown): unknown => {
    if (Array.isArray(value)) return Array.from(value, normalized);
    if (value?.constructor !== Object) return value === 0 ? 0 : value;
    const entries = Object.entries(value).filter(([, item]) => item !== undefined);
    return Object.fromEntries(entries.map(([name, item]) => [name, normalized(item)]));
  };
  const property = fc.property(values, async (value) => {
    try {
      assert.deepEqual(await plain.decode(await plain.encode(value, 'k'), 'k'), normalized(value));
    } catch (error) {
      if (!(error instanceof InvalidValue) || error.text !== undefined) throw error;
    }
  });
  await fc.assert(property, { seed: 1, numRuns: 500 });
});

it('bytes that are not UTF-8 are reported instead of being replaced', () => {
  assert.throws(() => plain.decode(Uint8Array.of(0x22, 0xff, 0x22), 'k'), /not UTF-8/);
  assert.equal(plain.decode(Buffer.from('"\ufffd"'), 'k'), '\ufffd');
});

it('a schema that is given in the wrong place or form is not ignored', () => {
  for (const options of [z.number(), { schema: JSON.parse }]) {
    assert.throws(() => new JsonCodec(options as never), { code: 'invalid' });
  }
});

it('a generated default is stored, and so is the removal of unknown properties', async () => {
  let next = 1;
  const schema = z.object({ id: z.number().default(() => next++) });
  const input = { id: undefined, password: 'x' };
  assert.deepEqual(await roundTrip(schema, input), ['{"id":1}', { id: 1 }]);
});

it('a transformation that would be applied twice needs encode, whether its output is JSON or not', async () => {
  const cases: [z.ZodType, unknown][] = [
    [z.number().transform((n) => n * 100), 2],
    [z.string().transform((text) => JSON.parse(text) as unknown), '"x"'],
    [z.array(z.number()).transform((list) => new Set(list)), [1]],
  ];
  for (const [schema, input] of cases) await assert.rejects(roundTrip(schema, input), /the option encode/);
});

it('a Date is accepted only if the schema restores it', async () => {
  const at = new Date(0);
  assert.deepEqual(await roundTrip(z.object({ at: z.coerce.date() }), { at }), [JSON.stringify({ at }), { at }]);
  for (const part of [z.date(), z.unknown()]) await assert.rejects(roundTrip(z.object({ at: part }), { at }), /coerce/);
  await assert.rejects(roundTrip(z.coerce.date().nullable(), new Date(Number.NaN)), /invalid Date/);
});

it('an asynchronous schema is awaited, and sees the value as it was at the call', async () => {
  const schema = z.object({ n: z.number().refine(async (n) => n > 0) });
  const input = { n: 1 };
  const written = roundTrip(schema, input);
  input.n = -1;
  assert.deepEqual(await written, ['{"n":1}', { n: 1 }]);
  await assert.rejects(roundTrip(schema, input), { name: 'InvalidValue', message: / at n: / });
});
