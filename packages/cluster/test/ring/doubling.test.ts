import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionOf } from '@torc/base/position';
import {
  hashRangeIdOf,
  isHashRangeId,
  partitionOfHashRange,
  childPartitionsOf,
  targetPartitionBits,
} from '../../src/ring/doubling.ts';
import { firstPartitionOfPlacementClass } from '../../src/ring/partition-number.ts';

test('the partition count grows to at least 16 per member, never shrinks, and is capped at 1,024', () => {
  const wanted = (members: number, partitionBits: number): number =>
    targetPartitionBits({ members: Array.from({ length: members }), partitionBits });
  assert.deepEqual([wanted(1, 0), wanted(3, 4), wanted(4, 4), wanted(5, 4)], [4, 6, 6, 7]);
  assert.deepEqual([wanted(3, 8), wanted(16, 8), wanted(17, 8), wanted(64, 8)], [8, 8, 9, 10]);
  assert.deepEqual([wanted(4096, 8), wanted(65, 11)], [10, 11]);
});

test("a hash range's id maps to the partition that contains it, or to undefined if it spans several", () => {
  for (const first of [0, firstPartitionOfPlacementClass(63)]) {
    for (const position of [0, 0x12345678, 0x80000000, 0xffffffff]) {
      for (let rangeBits = 0; rangeBits <= 14; rangeBits += 1) {
        const rangeId = hashRangeIdOf(first + partitionOf(position, rangeBits), rangeBits);
        assert.ok(isHashRangeId(rangeId) && !isHashRangeId(first + partitionOf(position, rangeBits)));
        for (let bits = 0; bits <= 14; bits += 1) {
          assert.equal(
            partitionOfHashRange(rangeId, bits),
            bits > rangeBits ? undefined : first + partitionOf(position, bits),
          );
        }
      }
    }
  }
});

test('the children of a split partition get consecutive numbers within the same partition number range', () => {
  assert.deepEqual(childPartitionsOf(3, 1), [6, 7]);
  const first = firstPartitionOfPlacementClass(2);
  assert.deepEqual(childPartitionsOf(first + 1, 2), [first + 4, first + 5, first + 6, first + 7]);
});
