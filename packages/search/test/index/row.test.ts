/** Tests the bytes and terms of rows, and the documents that give failed or pending ones. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodecError, fallbackOn } from '@torc/base/errors';
import { finish } from '@torc/json/steps';
import { hashOf, jsonOf } from '@torc/testkit/search-model';
import { FAILED_ROWS, INDEXED_ROWS, PENDING_ROWS, termsOfRow } from '@torc/base/row-terms';
import type { Document } from '../../src/index/document.ts';
import { buildRow } from '../../src/index/row-builder.ts';
import { Row } from '../../src/index/row.ts';
import { parseSchema } from '../../src/index/schema.ts';
import { blobOf, words } from '../fixtures.ts';

const VECTOR = 'VECTOR FLAT 6 TYPE UINT8 DIM 2 DISTANCE_METRIC L2';

function rowOf(definition: string, document: Document): Uint8Array {
  return finish(buildRow(parseSchema(words(definition)), document));
}

const SAMPLE = rowOf(
  `SCHEMA v ${VECTOR} t TEXT n NUMERIC g TAG INDEXMISSING`,
  hashOf(words('t A-Cats n 1 v \x03\x04')),
);

test('a row has the documented bytes, with its vectors last', () => {
  const expected = [
    '01 00 0000000000000000 000000000000f03f 000000000000f03f',
    '01 13000000 0706412d43617473 010463617473 0203636174',
    '02 14000000 0808bff0000000000000 0308bff0000000000000',
    '03 02000000 0400',
    '00 0c000000 060a 0000000000001440 0304',
  ];
  assert.equal(SAMPLE.toHex(), expected.join('').replaceAll(' ', ''));
});

test('the terms of a row need no schema', () => {
  const terms = [INDEXED_ROWS, '\x01\x01cats', '\x01\x02cat', '\x02\x03\xbf\xf0\0\0\0\0\0\0', '\x03\x04'];
  assert.deepEqual([...termsOfRow(Uint8Array.of(9, ...SAMPLE, 9), 1, 1 + SAMPLE.length)], terms);
});

test('a damaged row is decoded or throws a CodecError', () => {
  const damaged = Array.from(SAMPLE, (_, at) => [SAMPLE.subarray(0, at), SAMPLE.with(at, 0xff)]).flat();
  const failures = damaged.filter(
    (bytes) => fallbackOn([CodecError], undefined, () => termsOfRow(bytes)) === undefined,
  );
  assert.ok(failures.length > SAMPLE.length);
});

test('a value of the wrong type omits the whole document', () => {
  const termsOf = (type: string, value: string, source: string): string[] => {
    const document = source === 'JSON' ? jsonOf(`{"a":"x","b":${value}}`) : hashOf(['a', 'x', 'b', value]);
    return [...termsOfRow(rowOf(`ON ${source} SCHEMA a TAG b ${type}`, document))];
  };
  for (const [type, source, valid, invalid] of [
    ['NUMERIC', 'HASH', ['1e3', '-inf'], ['', 'x', '1 ', 'nan']],
    ['GEO', 'HASH', ['1,2', '1, 2', '1 2'], ['1', '1,86', '181,0', '1,2,3']],
    [VECTOR, 'HASH', ['ab'], ['abc', '']],
    ['VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC IP', 'HASH', ['abcd'], [blobOf(Float32Array.of(Number.NaN))]],
    ['NUMERIC', 'JSON', ['1.5', 'null', '[1,null]', '[]'], ['"1"', 'true', '[1,"2"]', '[[1]]']],
    ['TAG', 'JSON', ['true', '["a",false]'], ['1', '{}']],
    ['TEXT', 'JSON', ['["a"]'], ['true', '1']],
    [VECTOR, 'JSON', ['[0,255]', '[[1,2],[3,4]]'], ['[1]', '[1,256]', '[1,0.5]', '[1,"2"]', '"ab"']],
  ] as const) {
    for (const value of valid) assert.equal(termsOf(type, value, source)[0], INDEXED_ROWS, `${type} ${value}`);
    for (const value of invalid) assert.deepEqual(termsOf(type, value, source), [FAILED_ROWS], `${type} ${value}`);
  }
});

test('a row is valid until the key or an indexed field expires, even if it has failed', () => {
  const value = Uint8Array.of(0x78);
  const fields = new Map([
    ['a', { value, expiresAtMs: 20 }],
    ['b', { value, expiresAtMs: 10 }],
  ]);
  const validUntilMs = (definition: string, expiresAtMs: number): number =>
    new Row(rowOf(`SCHEMA ${definition}`, { fields, expiresAtMs })).validUntilMs;
  assert.deepEqual(
    [validUntilMs('a TAG', 0), validUntilMs('a TAG', 15), validUntilMs('b NUMERIC', 15), validUntilMs('c TAG', 0)],
    [20, 15, 10, 0],
  );
});

test('a large document is indexed in steps, and its row is pending beyond 1 MiB', () => {
  const schema = parseSchema(words('SCHEMA t TEXT'));
  assert.ok([...buildRow(schema, hashOf(['t', 'word '.repeat(10_000)]))].length > 30);
  assert.deepEqual([...termsOfRow(finish(buildRow(schema, hashOf(['t', 'word '.repeat(200_000)]))))], [PENDING_ROWS]);
});
