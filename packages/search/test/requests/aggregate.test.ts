/** Tests `FT.AGGREGATE`. Every answer must be the same for one partition and for several. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Answer } from '@torc/testkit/search-model';
import { MAX_RESULTS } from '../../src/limits.ts';
import { compileExpression } from '../../src/results/expression.ts';
import { Grouper } from '../../src/results/grouper.ts';
import { Sorter } from '../../src/results/sorter.ts';
import { blobOf, modelOf, words } from '../fixtures.ts';

const vector = (value: number): string => blobOf(Float32Array.of(value));
const model = modelOf('SCHEMA g TAG n NUMERIC t TEXT SORTABLE v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2', {
  a: { g: 'x', n: 1, t: 'Red', v: vector(3), extra: 'e' },
  b: { g: 'y', n: 2, t: 'Blue', v: vector(2) },
  c: { g: 'x', n: 4, t: 'red', v: vector(1) },
  d: { g: 'x', n: 4 },
  e: { n: 10 },
});

function aggregate(query: string, steps: string): Answer {
  const [whole, divided] = [1, 3].map((partitionCount) => {
    model.partitionCount = partitionCount;
    return model.run('FT.AGGREGATE', 'i', query, ...words(steps));
  });
  assert.deepEqual(divided, whole);
  return whole as Answer;
}

function lines(query: string, steps: string): string[] {
  return (aggregate(query, steps) as string[][]).map((item) => [item].flat().join(' '));
}

test('groups are reduced from rows alone', () => {
  model.readCount = 0;
  const reducers = ['COUNT_DISTINCT', 'SUM', 'MIN', 'MAX', 'AVG'].map((name) => `REDUCE ${name} 1 @n AS ${name}`);
  assert.deepEqual(lines('*', `GROUPBY 1 @g REDUCE COUNT 0 AS c ${reducers.join(' ')} SORTBY 4 @c DESC @g ASC`), [
    '3',
    'g x c 3 COUNT_DISTINCT 2 SUM 9 MIN 1 MAX 4 AVG 3',
    'g y c 1 COUNT_DISTINCT 1 SUM 2 MIN 2 MAX 2 AVG 2',
    'g  c 1 COUNT_DISTINCT 1 SUM 10 MIN 10 MAX 10 AVG 10',
  ]);
  assert.equal(model.readCount, 0);
});

test('steps apply in their order', () => {
  assert.deepEqual(lines('*', 'GROUPBY 1 @n GROUPBY 0 REDUCE SUM 1 @n'), ['1', '__generated_aliassumn 17']);
  assert.deepEqual(lines('*', 'GROUPBY 1 @n REDUCE COUNT 0 AS c FILTER @c>1'), ['1', 'n 4 c 2']);
  assert.deepEqual(lines('*', 'SORTBY 2 @n DESC MAX 2 APPLY -@n AS n'), ['5', 'n -10', 'n -4']);
  assert.deepEqual(lines('*', 'FILTER @n>$p LIMIT 1 1 SORTBY 1 @n PARAMS 2 p 1'), ['4', 'n 4']);
  assert.deepEqual(lines('*', 'LIMIT 0 0'), ['5']);
});

test('LOAD gives the value of the document, and only kept results are read', () => {
  assert.deepEqual(lines('red', 'GROUPBY 1 @t'), ['1', 't red']);
  assert.deepEqual(lines('red', 'LOAD 5 @t @extra AS x __key'), ['1', 't Red x e __key a', 't red __key c']);
  model.readCount = 0;
  assert.deepEqual(lines('-@g:{x|y}', 'LOAD *'), ['1', 'n 10']);
  assert.deepEqual(lines('*', 'LOAD 1 extra SORTBY 1 @n MAX 1'), ['5', 'extra e n 1']);
  assert.equal(model.readCount, 1 + 1 + 1 + 3);
});

test('a hybrid query combines scores and distances', () => {
  const steps = `SCORER TFIDF ADDSCORES APPLY @__score*10-@d AS h SORTBY 2 @h DESC DIALECT 2 PARAMS 2 q ${vector(0)}`;
  assert.deepEqual(lines('(~@t:(blue))=>[KNN 2 @v $q AS d]', steps), ['2', 'd 4 __score 2 h 16', 'd 1 __score 0 h -1']);
});

test('RESP3 has the true count, and maps', () => {
  model.protocol = 3;
  const answer = aggregate('@n:[1 2]', 'LOAD 1 n');
  model.protocol = 2;
  const results = ['1', '2'].map((n) => ({ extra_attributes: { n }, values: [] }));
  assert.deepEqual(answer, { attributes: [], format: 'STRING', results, total_results: 2, warning: [] });
});

test('operators have the usual precedence', () => {
  for (const [text, value] of Object.entries({
    '1 + 2 * 3': 7,
    '7-2-1': 4,
    '2^3^2': 512,
    '7 % 4': 3,
    '1 < 2 == 1': 1,
    '1 || 0 && 0': 1,
    '!(1 > 2)': 1,
    '"10" > 9': 1,
    '"10" > "9"': 0,
    "'a' != 1": 1,
    'NULL < 1': 0,
    'NULL == NULL': 1,
    '0 && "x" + 1': 0,
  })) {
    assert.equal(compileExpression(text, new Map(), () => 0)([]), value, text);
  }
});

test('an invalid or unsupported step is refused with its reason', () => {
  for (const [steps, message] of [
    ['WITHCURSOR', /`WITHCURSOR`/],
    ['GROUPBY 0 REDUCE TOLIST 1 @n', /`TOLIST`/],
    ['GROUPBY 0 REDUCE SUM 0', /SUM/],
    ['GROUPBY 1 @g SORTBY 1 @n', /`n` not loaded/],
    ['GROUPBY 1 @g LOAD 1 n', /LOAD must precede/],
    ['APPLY upper(@g) AS u', /function `upper`/],
    ['APPLY 1+ AS u', /Syntax error/],
    ['APPLY @g+1 AS u', /needs a number/],
    ['FILTER @t==1', /no value for the property `t`/],
    [`FILTER ${'('.repeat(100)}`, /deeper than 64/],
  ] as const) {
    assert.throws(() => aggregate('*', steps), { name: 'SearchError', message }, steps);
  }
});

test('too many results, groups or bytes are an error, never a short answer', () => {
  const all = { kind: 'sort', keys: [], offset: 0, count: undefined } as const;
  const [sorter, large] = [new Sorter(all), new Sorter(all)];
  const grouper = new Grouper({ kind: 'group', keys: [{ from: 1, to: 3 }], reducers: [] });
  for (let stamp = MAX_RESULTS; stamp > 0; stamp -= 1) for (const each of [sorter, grouper]) each.add(['k', stamp]);
  assert.throws(() => sorter.add(['k', 0]), /more than 100000 results/);
  assert.throws(() => grouper.add(['k', 0]), /more than 100000 groups/);
  assert.throws(() => large.add(['k'.repeat(2 ** 26)]), /bytes of memory/);
});
