/**
 * Compares paths with a model that works on parsed values, and feeds the parser malformed paths. `TORC_FUZZ_SECONDS`
 * lengthens that test.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FUZZ_MS } from '@torc/testkit/seed';
import * as fc from 'fast-check';
import { JsonError, JsonLimitError } from '../src/limits.ts';
import { isSingular, parsePath } from '../src/path.ts';
import { select } from '../src/select.ts';
import { STEP_BYTES } from '../src/steps.ts';
import { bytesOf, selected, textOf } from './texts.ts';

interface ModelSelector {
  readonly text: string;
  readonly apply: (value: unknown) => unknown[];
}

const childrenOf = (value: unknown): unknown[] => (typeof value === 'object' && value ? Object.values(value) : []);
const elementsOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
const withDescendants = (value: unknown): unknown[] => [value, ...childrenOf(value).flatMap(withDescendants)];
const memberOf = (value: unknown, name: string): unknown[] =>
  typeof value === 'object' && value && name in value ? [Reflect.get(value, name)] : [];

const name = fc.constantFrom('a', 'b', 'é', 'x,":]\\');
const small = fc.integer({ min: -3, max: 3 });
const { value: document } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 4 },
    fc.oneof(small, name, fc.constantFrom(null, true)),
    fc.array(tie('value'), { maxLength: 4 }),
    fc.dictionary(name, tie('value')),
  ),
}));
const selector: fc.Arbitrary<ModelSelector> = fc.oneof(
  fc.constant({ text: '*', apply: childrenOf }),
  name.map((key) => ({ text: JSON.stringify(key), apply: (value: unknown) => memberOf(value, key) })),
  small.map((index) => ({
    text: String(index),
    apply: (value: unknown) => [elementsOf(value).at(index)].filter((element) => element !== undefined),
  })),
  fc.tuple(small, small, fc.integer({ min: 1, max: 2 })).map(([start, end, stride]) => ({
    text: `${start}:${end}:${stride}`,
    apply: (value: unknown) =>
      elementsOf(value)
        .slice(start, end)
        .filter((_, index) => index % stride === 0),
  })),
  small.map((bound) => ({
    text: `?(@ > ${bound} || @.a)`,
    apply: (value: unknown) =>
      childrenOf(value).filter((child) => (typeof child === 'number' && child > bound) || memberOf(child, 'a').length),
  })),
);
const step = fc.tuple(fc.boolean(), fc.array(selector, { minLength: 1, maxLength: 2 })).map(([descends, selectors]) => {
  return { descends, selectors, text: `${descends ? '..' : ''}[${selectors.map(({ text }) => text).join(', ')}]` };
});

test('a path selects what the model selects, in the same order', async () => {
  const property = fc.property(document, fc.array(step, { maxLength: 3 }), (root, steps) => {
    let path = '$';
    let expected: unknown[] = [root];
    for (const { descends, selectors, text } of steps) {
      path += text;
      const parents = descends ? expected.flatMap(withDescendants) : expected;
      expected = parents.flatMap((parent) => selectors.flatMap(({ apply }) => apply(parent)));
    }
    assert.equal(selected(JSON.stringify(root), path), JSON.stringify(expected));
  });
  await fc.assert(property, { seed: 1, numRuns: 2000 });
});

test('any text is a path, or is refused with a printable message', async (t) => {
  const tokens = '$ @ . .. [ ] [?( )] ( ) * , : a é 0 -1 1e999 \' " \\ \\u == < =~ ! && || null'.split(' ');
  const token = fc.constantFrom(...tokens, ' ', '\n');
  const damaged = fc
    .tuple(fc.array(step, { maxLength: 3 }), fc.array(fc.tuple(token, fc.nat(), fc.nat(2)), { maxLength: 2 }))
    .map(([steps, edits]) => {
      const path = `$${steps.map(({ text }) => text).join('')}`.split('');
      for (const [inserted, at, removedCount] of edits) path.splice(at % (path.length + 1), removedCount, inserted);
      return path;
    });
  let [runCount, validCount] = [0, 0];
  const property = fc.property(document, fc.oneof(fc.array(token, { maxLength: 12 }), damaged), (root, parts) => {
    runCount += 1;
    try {
      assert.ok(Array.isArray(JSON.parse(selected(JSON.stringify(root), parts.join('')))));
      validCount += 1;
    } catch (error) {
      if (!(error instanceof JsonError)) throw error;
      assert.match(error.message, /^[ -~]*JSON path[ -~]*$/);
    }
  });
  const endMs = performance.now() + FUZZ_MS;
  for (let seed = 1; seed === 1 || performance.now() < endMs; seed += 1)
    await fc.assert(property, { seed, numRuns: 5000 });
  t.diagnostic(`${runCount} paths, ${validCount} valid`);
  assert.ok(validCount > runCount / 10);
});

test('legacy paths select like their counterparts with $', () => {
  const json = '{"a":{"b-c":[1,2]},"$ref":3,"it\'s":4}';
  const cases = { '.': json, a: '{"b-c":[1,2]}', '.a.b-c[-1]': '2', '..b-c.[0]': '1', $ref: '3', "['it\\'s']": '4' };
  for (const [path, value] of Object.entries(cases)) {
    assert.equal(selected(json, path), `[${value}]`);
    assert.ok(parsePath(bytesOf(path)).isLegacy);
    assert.equal(isSingular(parsePath(bytesOf(path))), !path.startsWith('..'));
  }
});

test('filters compare numbers by value, strings by code point, and containers deeply', () => {
  const json = '{"v":[1,1.0,9007199254740993,"\\n","A",true,null,{"p":1,"q":[2]}],"w":{"q":[2],"p":1}}';
  const cases = {
    '@==1': '1,1.0',
    '@>9007199254740992': '9007199254740993',
    "@<'A'": '"\\n"',
    '@==true||@==null': 'true,null',
    '@==$.w': '{"p":1,"q":[2]}',
    '@>=1 && !(@<2)': '9007199254740993',
    '@.p!=2': '{"p":1,"q":[2]}',
    '@.none==null || @.none==@.none': '',
    '@.q[?(@==2)]': '{"p":1,"q":[2]}',
  };
  for (const [filter, values] of Object.entries(cases))
    assert.equal(selected(json, `$.v[?(${filter})]`), `[${values}]`);
});

test('unsupported syntax is refused by name, and excessive paths by their limit', () => {
  assert.throws(() => selected('1', '$[?(@ =~ "a")]'), /'=~' is not supported/);
  assert.throws(() => selected('1', '$[?(@ in [1])]'), /'in' is not supported/);
  assert.throws(() => selected('1', '$.a.length()'), /'length' is not supported/);
  assert.throws(() => selected('1', `$[?${'('.repeat(5000)}`), JsonLimitError);
  assert.throws(() => selected('1', '.a'.repeat(9000)), JsonLimitError);
  assert.throws(() => selected('[[[[1]]]]', `$${`[${'*,'.repeat(40)}*]`.repeat(4)}`), JsonLimitError);
});

test('paths in nested filters select fewer values, because all their matches are held at once', () => {
  const json = `[[${'1,'.repeat(2000)}1]]`;
  const nested = (depth: number): string => `${'$[?'.repeat(depth)}@.*${']'.repeat(depth)}`;
  assert.equal(selected(json, nested(9)), json);
  assert.throws(() => selected(json, nested(10)), /may select at most 1024 values/);
});

test('skipping one large value yields in proportion to its size', () => {
  const text = textOf(JSON.stringify({ a: ['\\'.repeat(50 * STEP_BYTES)], b: 1 }));
  assert.ok([...select(text, parsePath(bytesOf('b')).steps)].length >= 99);
});
