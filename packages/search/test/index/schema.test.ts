/** Tests the arguments of `FT.CREATE`, and the error texts that programs match. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { coversKey, parseSchema } from '../../src/index/schema.ts';
import { modelOf, words } from '../fixtures.ts';

test('a definition keeps its options', () => {
  const schema = parseSchema(
    words(
      'on json PREFIX 2 a: b: LANGUAGE english STOPWORDS 1 Foo SCORE 0.5 SCHEMA $.t AS t TEXT WEIGHT 2 NOSTEM ' +
        '$.g TAG SORTABLE SEPARATOR | $.v AS v VECTOR HNSW 8 TYPE INT8 DIM 3 M 16 DISTANCE_METRIC cosine INDEXMISSING',
    ),
  );
  assert.deepEqual([schema.source, schema.score, [...schema.stopWords]], ['JSON', 0.5, ['foo']]);
  assert.deepEqual([coversKey(schema, 'b:1'), coversKey(schema, 'c:1')], [true, false]);
  assert.deepEqual(
    [...schema.fields.values()].map(({ name, weight, separator, flags }) => [name, weight, separator, ...flags]),
    [
      ['t', 2, undefined, 'NOSTEM'],
      ['$.g', 1, '|', 'SORTABLE'],
      ['v', 1, undefined, 'INDEXMISSING'],
    ],
  );
  const tuning = new Map([['M', 16]]);
  const vector = { algorithm: 'HNSW', type: 'INT8', dimensions: 3, metric: 'COSINE', tuning };
  assert.deepEqual(schema.fields.get('v')?.vector, vector);
});

test('an invalid or unsupported definition is refused by name', () => {
  const fields = (count: number): string => Array.from({ length: count }, (_, i) => `f${i} TAG`).join(' ');
  assert.equal(parseSchema(words(`SCHEMA ${fields(256)}`)).fields.size, 256);
  for (const [definition, message] of [
    ['', /No schema/],
    ['SCHEMA', /SCHEMA: an argument is missing/],
    ['NOOFFSETS SCHEMA a TAG', /`NOOFFSETS`/],
    ['LANGUAGE german SCHEMA a TAG', /`german`/],
    ['PREFIX 9 a SCHEMA a TAG', /PREFIX: expected 9/],
    ['SCORE 2 SCHEMA a TAG', /SCORE/],
    ['SCHEMA a TEXT PHONETIC dm:en', /`PHONETIC`/],
    ['SCHEMA a GEOSHAPE', /`GEOSHAPE`/],
    ['SCHEMA a TAG a TEXT', /Duplicate field/],
    ['SCHEMA a TAG SEPARATOR ab', /one byte/],
    ['SCHEMA a TAG NOINDEX INDEXMISSING', /both/],
    ['ON JSON SCHEMA $.a[ TAG', /Invalid JSONPath/],
    ['SCHEMA v VECTOR SVS-VAMANA 0', /`SVS-VAMANA`/],
    ['SCHEMA v VECTOR FLAT 2 M 4', /`M`/],
    ['SCHEMA v VECTOR FLAT 2 DIM 4', /Missing mandatory/],
    ['SCHEMA v VECTOR FLAT 2 DIM 32769', /to 32768/],
    [`SCHEMA ${fields(257)}`, /256 fields/],
    [`SCHEMA ${'a'.repeat(70_000)} TAG`, /exceeds 65536 bytes/],
  ] as const) {
    assert.throws(() => parseSchema(words(definition)), { name: 'SearchError', message }, definition.slice(0, 50));
  }
});

test('the errors about an index name are those of Redis 7', () => {
  const model = modelOf('SCHEMA a TAG', {});
  assert.throws(() => model.run(...words('FT.CREATE i SCHEMA a TAG')), { message: 'Index already exists' });
  assert.throws(() => model.run('FT.DROPINDEX', 'j'), { message: 'Unknown index name' });
  assert.throws(() => model.run('FT.SEARCH', 'j\r\n', '*'), { message: 'j\\x0d\\x0a: no such index' });
});
