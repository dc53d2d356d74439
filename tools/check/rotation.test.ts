/** Tests that the parts which CI takes in rotation add up to the deep tier. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { filesUnder } from '../source/files.ts';
import { filesOfPart, InvalidPart, PART_COUNT, parsePart, type SeedRange } from './rotation.ts';
import { deepTier } from './steps.ts';

const PARTS = Array.from({ length: PART_COUNT }, (_, index) => index + 1);

function seedsIn({ first, count }: SeedRange): number[] {
  return Array.from({ length: count }, (_, index) => first + index);
}

test('every deep test file is in exactly one part', () => {
  const onDisk = ['packages', 'tools'].flatMap((folder) => filesUnder(folder, '.deep.test.ts'));
  assert.deepEqual(PARTS.flatMap((part) => deepTier(part).files).toSorted(), onDisk);
  assert.deepEqual(deepTier().files.toSorted(), onDisk);
});

test('every deep seed is in exactly one part', () => {
  assert.deepEqual(
    PARTS.flatMap((part) => seedsIn(deepTier(part).seeds)),
    seedsIn(deepTier().seeds),
  );
});

test('no part lacks files or seeds, which would fail its steps', () => {
  for (const { files, seeds } of PARTS.map((part) => deepTier(part))) assert.ok(files.length > 0 && seeds.count > 0);
});

test('the order in which files are found does not change a part', () => {
  const { files } = deepTier();
  for (const part of PARTS) assert.deepEqual(filesOfPart(files.toReversed(), part), filesOfPart(files, part));
});

test('a hash and its abbreviations choose the same part', () => {
  const hash = '0123456789abcdef0123456789abcdef01234567';
  const expected = (0x0123456 % PART_COUNT) + 1;
  for (const length of [7, 8, 12, 40]) assert.equal(parsePart(hash.slice(0, length)), expected);
});

test('a series of commits reaches every part', () => {
  const hashes = Array.from({ length: 100 }, (_, index) => createHash('sha1').update(String(index)).digest('hex'));
  assert.deepEqual(new Set(hashes.map(parsePart)), new Set(PARTS));
});

test('a number names its part, and other text is rejected', () => {
  assert.deepEqual(PARTS.map(String).map(parsePart), PARTS);
  for (const text of ['', '0', String(PART_COUNT + 1), '1.5', 'abc123', 'HEAD']) {
    assert.throws(() => parsePart(text), InvalidPart, text);
  }
});
