/** Tests strict validation of data blocks. Valid blocks pass, and mutated blocks never cause an exception or a hang. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { dataViewOf, writeU32 } from '@torc/base/bytes';
import { BlockValidator } from '../../src/inspect/block-validator.ts';
import { DataBlockBuilder, restartArrayOffset } from '../../src/sstable/data-block.ts';

const RECORD = new Uint8Array(3).fill(7);

/** Generates ascending keys of at least 6 bytes. */
const keys: fc.Arbitrary<Uint8Array[]> = fc
  .uniqueArray(fc.uint8Array({ minLength: 6, maxLength: 10, max: 3 }), {
    minLength: 1,
    maxLength: 60,
    comparator: (a, b) => Buffer.compare(a, b) === 0,
  })
  .map((drawn) => drawn.toSorted((a, b) => Buffer.compare(a, b)));

/**
 * Builds a data block. `share` maps the length of two keys' common prefix to the length used for prefix compression.
 */
function build(rising: readonly Uint8Array[], share: (common: number) => number = (common) => common): Uint8Array {
  const builder = new DataBlockBuilder();
  let last = new Uint8Array(0);
  for (const key of rising) {
    let common = 0;
    while (common < last.length && last[common] === key[common]) common += 1;
    builder.key(dataViewOf(key), key.length, share(common), RECORD.length);
    builder.record(dataViewOf(RECORD), 0, RECORD.length);
    last = new Uint8Array(key);
  }
  return builder.finish().slice();
}

function walk(block: Uint8Array): { problem: string | undefined; keys: Uint8Array[] } {
  const strict = new BlockValidator();
  const found: Uint8Array[] = [];
  const problem = strict.walk(block, () => {
    found.push(strict.keyBytes.slice(0, strict.keyEnd));
    return undefined;
  });
  return { problem, keys: found };
}

test('a block from the builder passes validation and yields its keys in order', async () => {
  await fc.assert(
    fc.property(keys, (rising) => {
      assert.deepEqual(walk(build(rising)), { problem: undefined, keys: rising });
    }),
    { seed: 11, numRuns: 200 },
  );
});

test('block validation never accepts a corrupted block whose keys are out of order', async () => {
  await fc.assert(
    fc.property(keys, fc.nat(), fc.nat(255), (rising, at, value) => {
      const block = build(rising);
      block[at % block.length] = value;
      const found = walk(block);
      if (found.problem !== undefined) return;
      for (let i = 1; i < found.keys.length; i += 1) {
        assert.ok(Buffer.compare(found.keys[i - 1] as Uint8Array, found.keys[i] as Uint8Array) < 0);
      }
    }),
    { seed: 12, numRuns: 500 },
  );
});

test('an entry with the reserved bit set is rejected', () => {
  const block = build([Uint8Array.of(0, 0, 0, 0, 0, 0, 1)]);
  block[2] = (block[2] as number) | 1;
  assert.notEqual(walk(block).problem, undefined);
});

test('a block is invalid with unsorted or undersized keys, incomplete prefix compression or bad restart points', () => {
  const key = (...tail: number[]): Uint8Array => Uint8Array.from([0, 0, 0, 0, 0, 0, ...tail]);
  assert.match(walk(build([key(2), key(1)])).problem ?? '', /not in ascending order/);
  assert.match(walk(build([key(1), key(1)])).problem ?? '', /not in ascending order/);
  assert.match(walk(build([key(1, 1), key(1, 2)], (common) => common - 1)).problem ?? '', /shorter than it should be/);
  assert.match(walk(build([new Uint8Array(5)])).problem ?? '', /invalid key length 5/);
  const rising = Array.from({ length: 40 }, (_, i) => key(i));
  const block = build(rising);
  writeU32(block, restartArrayOffset(block) + 4, 5);
  assert.notEqual(walk(block).problem, undefined);
  assert.match(walk(new Uint8Array(7)).problem ?? '', /no restart points/);
});
