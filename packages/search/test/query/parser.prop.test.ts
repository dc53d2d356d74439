/**
 * Seeded properties of queries. Random trees are printed, parsed and matched, and compared with predicates on the plain
 * documents. Random text must give a result or a `SearchError`. `TORC_FUZZ_SECONDS` lengthens that test.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { distanceMetres } from '@torc/base/geo/area';
import type { Position } from '@torc/base/geo/geohash';
import { SeededRandom } from '@torc/testkit/random-choices';
import { proposes } from '@torc/testkit/search-model';
import { FUZZ_MS, SEED } from '@torc/testkit/seed';
import { PENDING_ROWS } from '@torc/base/row-terms';
import { SearchError } from '../../src/errors.ts';
import { matches } from '../../src/query/match.ts';
import { parseQuery, type QueryOptions } from '../../src/query/parser.ts';
import { planCandidates } from '../../src/query/plan.ts';
import { blobOf, modelOf, search, words } from '../fixtures.ts';

interface Plain {
  readonly text: string[];
  readonly tags: string[];
  readonly number: number;
  readonly place: Position;
}

interface Generated {
  readonly text: string;
  readonly holds: (document: Plain) => boolean;
}

const random = new SeededRandom(SEED);
/** Terms are truncated after 126 bytes of a value. */
const LONG = 'x'.repeat(125);
const WORDS = ['red', 'redo', 'bred', 'fox', 'box', '7', LONG, `${LONG}y`, `${LONG}yz`, `${LONG}yy`];
const TAGS = [...WORDS, 'x y', '{|}', '\\', '$p', '*', '"', '\xff', '\xff\xff', '\0'];
const NUMBERS = [-Infinity, -1e300, -2, -0.5, -0, 0, 5e-324, 0.5, 2, 2 ** 53, Infinity];

function some<T>(from: readonly T[], maxCount: number): T[] {
  return Array.from({ length: random.int(maxCount + 1) }, () => random.pick(from));
}

/** Favours the edges of the map. */
function place(): Position {
  const degrees = (max: number): number =>
    random.pick([-max, max]) * (1 - random.int(1001) / random.pick([1e3, 1e5, 1e9]));
  return { longitude: degrees(180), latitude: degrees(85.05112878) };
}

function escaped(tag: string): string {
  return tag.replaceAll(/[ -/:-@[-`{-~]/g, '\\$&');
}

const plains = Array.from(
  { length: 60 },
  (): Plain => ({
    text: some(WORDS, 5),
    tags: some(TAGS, 3),
    number: random.pick(NUMBERS),
    place: place(),
  }),
);
const model = modelOf(
  'SCHEMA t TEXT NOSTEM s TEXT g TAG INDEXMISSING n NUMERIC p GEO v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2',
  Object.fromEntries(
    plains.map(({ text, tags, number, place: { longitude, latitude } }, index) => [
      index,
      {
        t: text.join(' '),
        s: some(['runs', 'run', 'running'], 2).join(' '),
        ...(tags.length > 0 && { g: tags.join(',') }),
        n: number,
        p: `${longitude},${latitude}`,
        v: blobOf(Float32Array.of(index)),
      },
    ]),
  ),
);
const schema = model.schemaOf('i');

function circle(): Generated {
  const centre = place();
  const radiusM = 1.5 ** random.int(43);
  const distanceOf = (document: Plain): number => distanceMetres(centre, document.place);
  // A stored place is rounded to its cell, so a document on the boundary could be on either side.
  if (plains.some((document) => Math.abs(distanceOf(document) - radiusM) < 1)) return circle();
  return {
    text: `@p:[${centre.longitude} ${centre.latitude} ${radiusM} m]`,
    holds: (each) => distanceOf(each) < radiusM,
  };
}

function leaf(): Generated {
  const [word, next, tag] = [random.pick(WORDS), random.pick(WORDS), random.pick(TAGS)];
  const [min, max] = [random.pick(NUMBERS), random.pick(NUMBERS)];
  return random.pick<() => Generated>([
    () => ({ text: word, holds: ({ text }) => text.includes(word) }),
    () => ({ text: `@t:${word}*`, holds: ({ text }) => text.some((each) => each.startsWith(word)) }),
    () => ({ text: `*${word}`, holds: ({ text }) => text.some((each) => each.endsWith(word)) }),
    () => ({ text: `"${word} ${next}"`, holds: ({ text }) => ` ${text.join(' ')} `.includes(` ${word} ${next} `) }),
    () => ({ text: `@g:{${escaped(tag)} | ${word}}`, holds: ({ tags }) => tags.includes(tag) || tags.includes(word) }),
    () => ({ text: `@g:{${escaped(tag)}*}`, holds: ({ tags }) => tags.some((each) => each.startsWith(tag)) }),
    () => ({ text: `@g:{*${escaped(tag)}*}`, holds: ({ tags }) => tags.some((each) => each.includes(tag)) }),
    () => ({ text: `@n:[(${min} ${max}]`, holds: ({ number }) => number > min && number <= max }),
    () => ({ text: `@n:[${min} (${max}]`, holds: ({ number }) => number >= min && number < max }),
    circle,
  ])();
}

function tree(depth: number): Generated {
  if (depth === 0 || random.chance(25)) return leaf();
  const [a, b] = [tree(depth - 1), tree(depth - 1)];
  return random.pick<Generated>([
    { text: `(${a.text}) (${b.text})`, holds: (each) => a.holds(each) && b.holds(each) },
    { text: `(${a.text}) | (${b.text})`, holds: (each) => a.holds(each) || b.holds(each) },
    { text: `-(${a.text})`, holds: (each) => !a.holds(each) },
    { text: `(${a.text}) ~(${b.text})`, holds: a.holds },
    { text: `(${a.text})=>{$weight: 2}`, holds: a.holds },
  ]);
}

/** Returns the numbers of the matching documents, and asserts that the plan proposes each. */
function checkedMatches(text: string, options: QueryOptions): number[] {
  const { filter } = parseQuery(schema, text, options);
  const plan = planCandidates(filter, 0);
  const found = model.keysOf(schema).filter(({ row }) => matches(filter, row));
  const isComplete = found.every(({ terms }) => proposes(plan, terms)) && proposes(plan, new Set([PENDING_ROWS]));
  assert.ok(isComplete, `seed ${SEED}: the plan of ${text} lacks a match`);
  return found.map(({ name }) => Number(name));
}

test('a query matches the documents that its tree describes, and its plan proposes them all', () => {
  for (let run = 0; run < 2000; run += 1) {
    const { text, holds } = run % 2 === 0 ? tree(3) : circle();
    const found = checkedMatches(text, { dialect: random.pick([1, 2]), parameters: new Map(), isVerbatim: false });
    assert.deepEqual(
      found,
      plains.flatMap((each, index) => (holds(each) ? [index] : [])),
      `seed ${SEED}: ${text}`,
    );
  }
});

test('a plan proposes only the matches of a tag and a range', () => {
  const options = { dialect: 2, parameters: new Map(), isVerbatim: false } as const;
  const text = '@g:{red | fo*} @n:[-2 (2]';
  const plan = planCandidates(parseQuery(schema, text, options).filter, 0);
  const proposed = model.keysOf(schema).filter(({ terms }) => proposes(plan, terms));
  assert.deepEqual(
    proposed.map(({ name }) => Number(name)),
    checkedMatches(text, options),
  );
});

test('any text gives a result or a printable SearchError', (t) => {
  const pieces = [
    ...words(
      "( ) | - ~ * \" ' % @ $ : ; { } [ ] \\ , . = => < != w' $p $v 1 -1.5 inf km the running fox %%rad%% \xc3\x89 \xff \0",
    ),
    ...words('@t: @s|t: @g:{ @n:[ @p:[ @n>= @v ismissing(@g) =>{$weight:2} =>{$yield_distance_as:d} AS'),
    ' ',
    '\n',
    '=>[KNN 3 @v $v]',
    '=>[KNN ',
    '@v:[VECTOR_RANGE 9 $v]',
  ];
  const endMs = performance.now() + FUZZ_MS;
  let [runCount, validCount] = [0, 0];
  for (; runCount < 3000 || performance.now() < endMs; runCount += 1) {
    let text = random.chance(50) ? tree(2).text : '';
    for (const piece of some(pieces, text === '' ? 8 : 2)) {
      const at = random.chance(50) ? text.length : random.int(text.length + 1);
      text = text.slice(0, at) + piece + text.slice(at + random.int(2));
    }
    const dialect = random.pick([1, 2] as const);
    const parameters = new Map([
      ['p', random.pick(TAGS)],
      ['v', blobOf(Float32Array.of(2))],
    ]);
    try {
      checkedMatches(text, { dialect, parameters, isVerbatim: false });
      const options = `DIALECT ${dialect} SCORER ${random.pick(['BM25STD', 'TFIDF'])} WITHSCORES NOCONTENT PARAMS 4`;
      const reply = search(model, text, options, ...[...parameters].flat());
      assert.ok(
        reply.every((item) => Number(item) >= 0),
        'a score is invalid',
      );
      validCount += 1;
    } catch (error) {
      if (error instanceof SearchError && /^ERR [ -~]+$/.test(error.message)) continue;
      throw new Error(`seed ${SEED}, dialect ${dialect}: ${JSON.stringify(text)}`, { cause: error });
    }
  }
  t.diagnostic(`${runCount} queries, ${validCount} valid`);
  assert.ok(validCount > runCount / 10);
});
