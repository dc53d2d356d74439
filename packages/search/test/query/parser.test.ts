/** Tests what queries mean in both dialects, and which ones are refused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SearchModel } from '@torc/testkit/search-model';
import { blobOf, hits, modelOf, utf8 } from '../fixtures.ts';

const model = modelOf(
  'SCHEMA t TEXT INDEXEMPTY u TEXT NOSTEM g TAG INDEXMISSING INDEXEMPTY c TAG CASESENSITIVE n NUMERIC p GEO ' +
    'x TAG NOINDEX v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2',
  {
    a: { t: 'Running the red\nfox', u: 'dogs', g: 'New York, x-1', c: 'Up', n: 1, p: '2.35,48.85', x: 'x' },
    b: { t: 'fox runs red', u: 'dog', g: utf8('VOILÀ'), c: 'up', n: 2.5, p: '-0.12,51.5' },
    c: { t: '', u: utf8('ÉTÉ red'), g: '', n: -1 },
    d: { t: 'dogs', c: 'a|b} *' },
  },
);

function check(on: SearchModel, options: string, cases: Record<string, string>): void {
  const found = Object.keys(cases).map((query) => [query, hits(on, utf8(query), options)]);
  assert.deepEqual(Object.fromEntries(found), cases);
}

test('words, stems, phrases and patterns', () => {
  check(model, '', {
    run: 'a b',
    RUNNING: 'a b',
    '@u:dog': 'b',
    '@u:dogs': 'a',
    '@t|u:dog': 'b d',
    été: 'c',
    '': '',
    the: '',
    'the fox': 'a b',
    'fox -the': 'a b',
    '"red fox"': 'a',
    "'red fox'": 'a',
    '"running a red"': 'a',
    '"run red"': '',
    '"fox dogs"': '',
    "fox's dog's": '',
    'runn*': 'a',
    '*ogs': 'a d',
    '*unn*': 'a',
    '%fax%': 'a b',
    '%%fix%%': 'a b',
    '%éte%': 'c',
    '%rde%': '',
    '@t:""': 'c',
    'fox ~dogs': 'a b',
    '~dogs': 'a b c d',
    '-red': 'd',
  });
  check(model, 'VERBATIM', { run: '', runs: 'b' });
});

test('tags, numbers and places', () => {
  check(model, '', {
    '@g:{new york}': 'a',
    '@g:{ x\\-1 | voilà }': 'a b',
    '@g:{"X-1"}': 'a',
    '@g:{new*}': 'a',
    '@g:{*york}': 'a',
    '@g:{new}': '',
    '@g:{""}': 'c',
    '@c:{Up}': 'a',
    'ismissing(@g)': 'd',
    '-ismissing(@g)': 'a b c',
    '@x:{x}': '',
    '@n:[1 2.5]': 'a b',
    '@n:[(1 +inf]': 'b',
    '@n:[-inf,(1]': 'c',
    '@n:[1]': 'a',
    '@n:[2 1]': '',
    '@n==2.5': 'b',
    '@n!=1': 'b c d',
    '@n>1': 'b',
    '@n >= 1': 'a b',
    '@n<1': 'c',
    '@n<=-1': 'c',
    '@p:[2.3 48.8 10 km]': 'a',
    '@p:[2.3 48.8 300 MI]': 'a b',
  });
});

test('a circle that reaches over a pole finds the places beyond it', () => {
  check(modelOf('SCHEMA p GEO', { a: { p: '-140.09,-84.89' } }), '', { '@p:[140.89 -79.39 1211 km]': 'a' });
});

test('the dialects differ in precedence, and in unknown fields', () => {
  check(model, '', { '@u:red fox': '', '@t:red dogs': 'a', '-fox red': 'c', 'fox "runs" | "dogs"': 'a b d' });
  check(model, 'DIALECT 1', {
    '@t:red dogs': '',
    '-fox red': 'c d',
    'fox "runs" | "dogs"': 'a b',
    'fox runs | "dogs"': 'a b d',
    '@u:dog|red': 'b c',
    '@u:dog | @n:[1 1]': 'a b',
    '-@n:[1 1] @c:{up}': 'b',
    "(@t:'fox red')": 'a b',
    '@zz:fox': '',
    '@n:{1}': '',
    '@zz:[1 2] | fox': 'a b',
  });
});

test('a parameter is a value, whatever it contains', () => {
  const withValue = (query: string, value: string): string => hits(model, query, 'PARAMS 2 p', value);
  assert.equal(withValue('@c:{$p}', 'a|b} *'), 'd');
  assert.equal(withValue('@c:{$p}', 'Up|up'), '');
  assert.equal(withValue('@c:{$p}', 'u*'), '');
  assert.equal(withValue('@c:{$p*}', 'u'), 'b');
  assert.equal(withValue('$p', 'fox|dogs'), '');
  assert.equal(withValue('fox $p', 'the'), '');
  assert.equal(withValue('@n:[-$p ($p]', '1'), 'c');
  assert.throws(() => withValue('@n:[$p 5]', '1 2] | @n:[0'), /is not a number/);
});

test('JSON arrays have several values, and no phrase spans two', () => {
  const json = modelOf('ON JSON SCHEMA $.t AS t TEXT $.g[*] AS g TAG $..n AS n NUMERIC $.m AS m TAG INDEXMISSING', {
    a: { t: ['red fox', 'blue "sky"'], g: ['x,y', true], n: [1, 9], m: null },
    b: { t: 'fox blue', g: ['x'], deep: { n: 5 }, m: 'é' },
  });
  check(json, '', {
    '"fox blue"': 'b',
    '"blue sky"': 'a',
    '@g:{x}': 'b',
    '@g:{x\\,y}': 'a',
    '@g:{true}': 'a',
    '@n:[2 8]': 'b',
    '@n>8': 'a',
    'ismissing(@m)': 'a',
    '@m:{É}': 'b',
  });
});

test('a malformed, unsupported or oversized query is refused with its reason', () => {
  const parameters = [
    'v',
    blobOf(Float32Array.of(1)),
    'nan',
    blobOf(Float32Array.of(Number.NaN)),
    'big',
    'x'.repeat(1e5),
  ];
  for (const [query, message] of [
    ['(fox', /Syntax error at offset 4 near the end: expected \)/],
    ['fox)', /offset 3 near `\)`/],
    ['fox |', /expected a word/],
    ['"fox', /quote is not closed/],
    ['@g:{}', /expected a tag/],
    ['@t:*', /star alone/],
    ['@t:(@n:[1 2])', /inside another field/],
    ['@zz:fox', /Unknown field `zz`/],
    ['@n:{1}', /Expected a TAG field/],
    ['@n:[1 2', /expected \]/],
    ['@p:[1 2 3 yd]', /unit `yd`/],
    ['@p:[1 89 3 m]', /longitude,latitude/],
    ['@c:{""}', /INDEXEMPTY/],
    ['ismissing(@c)', /INDEXMISSING/],
    ['$q', /No such parameter `q`/],
    ["w'f?x'", /wildcard patterns/],
    ["@g:{w'f?x'}", /wildcard patterns/],
    ['fox=>{$slop:1}', /`slop`/],
    ['*=>[KNN 1 @v $big]', /blob size \(100000\)/],
    ['*=>[KNN 1 @v $nan]', /not finite/],
    ['*=>[KNN 1 @n $v]', /Expected a VECTOR field/],
    ['*=>[KNN 100001 @v $v]', /to 100000/],
    ['*=>[KNN 1 @v $v FOO 1]', /`FOO`/],
    ['*=>[KNN 1 @v $v AS n]', /already exists/],
    ['@v:[VECTOR_RANGE -1 $v]', /not negative/],
    ['('.repeat(1e5), /deeper than 64/],
    ['-'.repeat(1e5), /deeper than 64/],
    ['fox '.repeat(5000), /more than 4096 clauses/],
    ['$big '.repeat(11), /exceeds 1048576 bytes/],
  ] as const) {
    assert.throws(
      () => hits(model, query, 'PARAMS 6', ...parameters),
      { name: 'SearchError', message },
      query.slice(0, 40),
    );
  }
  assert.throws(() => hits(model, '*=>[KNN 1 @v $v]', 'DIALECT 1'), /KNN needs DIALECT 2/);
});
