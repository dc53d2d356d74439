/** Tests that the parts which CI takes in rotation add up to the deep tier. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../root.ts';
import { filesUnder } from '../source/files.ts';
import { InvalidPart, FILES_OUTSIDE_ROTATION, parsePart, splitIntoParts, type SeedRange } from './rotation.ts';
import { deepTier } from './steps.ts';

const TIER = deepTier();
const PARTS = splitIntoParts(TIER);
const NUMBERS = PARTS.map((_, index) => index + 1);

const parse = (text: string): number => parsePart(text, PARTS.length);

function seedsIn({ first, count }: SeedRange): number[] {
  return Array.from({ length: count }, (_, index) => first + index);
}

test('every *.deep.test.ts file is in exactly one CI shard, or is listed as excluded', () => {
  const onDisk = ['packages', 'tools'].flatMap((folder) => filesUnder(folder, '.deep.test.ts'));
  assert.deepEqual([...PARTS.flatMap(({ files }) => files), ...FILES_OUTSIDE_ROTATION.keys()].toSorted(), onDisk);
  assert.deepEqual(TIER.files.toSorted(), onDisk);
});

test('every simulation seed of the slowest test tier is in exactly one CI shard', () => {
  assert.deepEqual(
    PARTS.flatMap(({ seeds }) => seedsIn(seeds)),
    seedsIn(TIER.seeds),
  );
});

test('each CI shard of the slowest tests has one test file, and one to five simulation seeds', () => {
  for (const { files, seeds } of PARTS) assert.ok(files.length === 1 && seeds.count >= 1 && seeds.count <= 5);
});

test('the assignment of slow tests to CI shards does not depend on the order of the test files', () => {
  assert.deepEqual(splitIntoParts({ ...TIER, files: TIER.files.toReversed() }), PARTS);
});

test('a commit hash and its abbreviations select the same CI shard of the slowest tests', () => {
  const hash = '0123456789abcdef0123456789abcdef01234567';
  for (const length of [7, 8, 12, 40]) assert.equal(parse(hash.slice(0, length)), (0x0123456 % PARTS.length) + 1);
});

test('300 different commit hashes together select every CI shard of the slowest tests', () => {
  const hashes = Array.from({ length: 300 }, (_, index) => createHash('sha1').update(String(index)).digest('hex'));
  assert.deepEqual(new Set(hashes.map(parse)), new Set(NUMBERS));
});

test('a CI shard can be selected by its number, and an invalid selector is rejected', () => {
  assert.deepEqual(NUMBERS.map(String).map(parse), NUMBERS);
  for (const text of ['', '0', String(PARTS.length + 1), '1.5', 'abc123', 'HEAD']) {
    assert.throws(() => parse(text), InvalidPart, text);
  }
});

test("the tests cited for the README's claims exist, and none is a slow test that CI runs only sometimes", () => {
  const page = readFileSync(join(root, 'docs/internals/testing.md'), 'utf8');
  const table = /^## The README's promises\n(.*?)^## /ms.exec(page)?.[1] ?? '';
  const paths = table.match(/(?<=`)packages\/[^`]+(?=`)/g) ?? [];
  const { files } = deepTier();
  assert.ok(paths.length > 0);
  assert.deepEqual(
    paths.filter((path) => files.includes(path) || !existsSync(join(root, path))),
    [],
  );
});
