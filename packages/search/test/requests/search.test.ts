/** Tests `FT.SEARCH`: ranking, vectors, sorting, merging and replies. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { finish } from '@torc/json/steps';
import type { SearchModel } from '@torc/testkit/search-model';
import { parseSearch } from '../../src/requests/search.ts';
import { mergePartials, stillMatches } from '../../src/results/execution.ts';
import { NAME_SLOT } from '../../src/results/record.ts';
import { blobOf, hits, modelOf, search, words } from '../fixtures.ts';

function scores(model: SearchModel, query: string, options = ''): string {
  const [, ...pairs] = search(model, query, `WITHSCORES NOCONTENT ${options}`.trim()) as string[];
  return pairs.map((item, at) => (at % 2 === 0 ? item : Number(Number(item).toFixed(3)))).join(' ');
}

test('BM25 favours rare and repeated words in short texts', () => {
  const model = modelOf('SCHEMA t TEXT n NUMERIC', { a: { t: 'foo baz', n: 1 }, b: { t: 'foo bar' } });
  // Both texts have the average length, so a word scores its rarity: ln 1.2 for foo, and ln 2 for bar.
  assert.equal(scores(model, 'foo ~bar'), 'b 0.875 a 0.182');
  assert.equal(scores(model, '(bar)=>{$weight: 2} | @n:[1 1]'), 'b 1.386 a 0');
  const lengths = modelOf('SCORE 0.5 SCHEMA t TEXT u TEXT WEIGHT 2', {
    a: { t: 'x y y' },
    b: { t: 'x' },
    c: { u: 'x' },
  });
  assert.equal(scores(lengths, 'x'), 'c 0.092 b 0.084 a 0.055');
});

test('TF-IDF divides by the most frequent word, and by the distance between the words', () => {
  const model = modelOf('SCHEMA t TEXT', { a: { t: 'foo baz' }, b: { t: 'foo bar' } });
  assert.equal(scores(model, 'foo ~bar', 'SCORER TFIDF'), 'b 3 a 1');
  const spread = modelOf('SCHEMA t TEXT', { a: { t: 'x p q r y' }, b: { t: 'x y z z' }, c: { t: 'x y' } });
  assert.equal(scores(spread, 'x y', 'SCORER TFIDF'), 'c 2 b 1 a 0.5');
});

test('every type and metric gives the same distances, in hashes and in JSON', () => {
  const encoders: Record<string, (numbers: number[]) => ArrayBufferView> = {
    FLOAT32: (numbers) => Float32Array.from(numbers),
    FLOAT64: (numbers) => Float64Array.from(numbers),
    FLOAT16: (numbers) => Float16Array.from(numbers),
    BFLOAT16: (numbers) => new Uint16Array(Float32Array.from(numbers).buffer).filter((_, at) => at % 2 === 1),
    INT8: (numbers) => Int8Array.from(numbers),
    UINT8: (numbers) => Uint8Array.from(numbers),
  };
  for (const [type, encode] of Object.entries(encoders)) {
    const sign = type === 'UINT8' ? 1 : -1;
    const [stored, query] = [
      [1, 2 * sign, 0, 2, 4],
      [2, 1 * sign, 2, 0, 4],
    ];
    for (const [metric, distance] of Object.entries({ L2: 10, IP: -19, COSINE: 0.2 })) {
      for (const source of ['HASH', 'JSON']) {
        const model = modelOf(`ON ${source} SCHEMA v VECTOR FLAT 6 TYPE ${type} DIM 5 DISTANCE_METRIC ${metric}`, {
          a: { v: source === 'JSON' ? stored : blobOf(encode(stored)) },
        });
        const [, , content] = search(model, '*=>[KNN 1 @v $q AS d]', 'RETURN 1 d PARAMS 2 q', blobOf(encode(query)));
        assert.ok(Math.abs(Number((content as string[])[1]) - distance) < 1e-6, `${type} ${metric} ${source}`);
      }
    }
  }
});

const points = modelOf('ON JSON SCHEMA $.v AS v VECTOR HNSW 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2 $.n AS n NUMERIC', {
  a: { v: [3], n: 1 },
  b: { v: [[9], [1]], n: 2 },
  c: { v: [2], n: 3 },
  d: { v: [0], n: 4 },
  e: { n: 5 },
});
const ORIGIN = `PARAMS 2 q ${blobOf(Float32Array.of(0))}`;

test('KNN selects the nearest matches before SORTBY and LIMIT apply', () => {
  for (points.partitionCount of [1, 2, 5]) {
    assert.deepEqual(search(points, '*=>[KNN 9 @v $q]', `NOCONTENT ${ORIGIN}`), [4, 'd', 'b', 'c', 'a']);
    const query = '@n<4=>[KNN 2 @v $q EF_RUNTIME 5]=>{$yield_distance_as: x}';
    assert.deepEqual(search(points, query, `SORTBY n DESC LIMIT 0 1 RETURN 1 x ${ORIGIN}`), [2, 'c', ['x', '4']]);
  }
});

test('VECTOR_RANGE is a clause like any other', () => {
  assert.equal(hits(points, '@v:[VECTOR_RANGE 4 $q] @n<4', ORIGIN), 'b c');
  const query = '@v:[VECTOR_RANGE 1 $q]=>{$YIELD_DISTANCE_AS: x; $EPSILON: 0.1} | @n:[1 1]';
  const expected = [3, 'b', ['x', '1'], 'd', ['x', '0'], 'a', []];
  assert.deepEqual(search(points, query, `SORTBY x DESC RETURN 1 x ${ORIGIN}`), expected);
});

test('a spare record replaces a winner that no longer matches', () => {
  const schema = points.schemaOf('i');
  const { pipeline } = parseSearch(schema, ['@n>1=>[KNN 2 @v $q]', ...words(`DIALECT 2 ${ORIGIN}`)]);
  points.partitionCount = 1;
  const { count, records } = finish(mergePartials(pipeline, points.scan(pipeline, 1), new Set(['d'])));
  assert.deepEqual([count, ...records.map((record) => record[NAME_SLOT])], [2, 'b', 'c']);
  const matching = points.keysOf(schema).filter(({ row }) => stillMatches(pipeline.query, row));
  assert.deepEqual(
    matching.map(({ name }) => name),
    ['b', 'c', 'd'],
  );
});

test('any page of a sort is that slice of the whole order, in which missing values come last', () => {
  const numbers = Array.from({ length: 50 }, (_, index) => (index * 37) % 11);
  const documents = Object.fromEntries(numbers.map((n, index) => [`k${index}`, { n }]));
  const model = modelOf('SCHEMA n NUMERIC', { none: { m: 1 }, ...documents });
  const ascending = Object.entries(documents)
    .sort(([, a], [, b]) => a.n - b.n)
    .map(([name]) => name);
  for (model.partitionCount of [1, 7]) {
    for (const [offset, count] of [
      [0, 0],
      [0, 1],
      [7, 20],
      [45, 10],
      [60, 5],
    ] as const) {
      for (const [direction, names] of Object.entries({ ASC: ascending, DESC: ascending.toReversed() })) {
        const page = [...names, 'none'].slice(offset, offset + count);
        assert.deepEqual(search(model, '*', `NOCONTENT SORTBY n ${direction} LIMIT ${offset} ${count}`), [51, ...page]);
      }
    }
  }
  assert.equal(model.readCount, 0);
});

test('SORTABLE ignores case, and a long text without it is read from its document', () => {
  const long = 'x'.repeat(200);
  const model = modelOf('SCHEMA t AS plain TEXT t AS folded TEXT SORTABLE', {
    a: { t: `${long}b` },
    b: { t: `${long}a` },
    c: { t: 'Z' },
  });
  assert.deepEqual([search(model, '*', 'NOCONTENT SORTBY folded'), model.readCount], [[3, 'b', 'a', 'c'], 0]);
  assert.deepEqual([search(model, '*', 'NOCONTENT SORTBY plain'), model.readCount], [[3, 'c', 'b', 'a'], 2]);
});

test('the reply has the shape of its protocol', () => {
  const model = modelOf('ON JSON SCHEMA $.n AS n NUMERIC', { a: { n: 1.5, s: 'x"y', o: { p: [1] }, z: null } });
  const options = 'WITHSCORES WITHSORTKEYS SORTBY n RETURN 7 n $.s AS s $.o $.z $.absent';
  const content = { n: '1.5', s: 'x"y', '$.o': '{"p":[1]}', '$.z': null };
  assert.deepEqual(search(model, '*', options), [1, 'a', '0', '#1.5', Object.entries(content).flat()]);
  assert.deepEqual(search(model, '*', 'RETURN 0'), [1, 'a']);
  model.protocol = 3;
  assert.deepEqual(search(model, '*', options), {
    attributes: [],
    format: 'STRING',
    results: [{ id: 'a', score: 0, sortkey: '#1.5', extra_attributes: content, values: [] }],
    total_results: 1,
    warning: [],
  });
});

test('an unsupported option is refused by name, and a timeout is bounded', () => {
  for (const [options, message] of [
    ['HIGHLIGHT', /`HIGHLIGHT`/],
    ['SCORER DISMAX', /`DISMAX`/],
    ['DIALECT 3', /DIALECT `3`/],
    ['LIMIT 1 100000', /LIMIT exceeds/],
    ['LIMIT -1 5', /LIMIT: expected an integer/],
    ['SORTBY zz', /`zz` not loaded nor in schema/],
    ['PARAMS 1 a', /PARAMS/],
    ['RETURN 1 $.[', /Invalid JSONPath/],
  ] as const) {
    assert.throws(() => search(points, '*', options), { name: 'SearchError', message }, options);
  }
  const timeoutOf = (text: string): number => parseSearch(points.schemaOf('i'), ['*', 'TIMEOUT', text]).timeoutMs;
  assert.deepEqual(['5', '0', '99999'].map(timeoutOf), [5, 60_000, 60_000]);
});
