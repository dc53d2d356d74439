import assert from 'node:assert/strict';
import { test } from 'node:test';
import { partitionOf } from '@torc/base/position';
import { arcOf, isArc, partitionOfArc, partsOf, wantedBits } from '../../src/ring/doubling.ts';
import { firstPartitionOf } from '../../src/ring/partition-number.ts';

test('the target is 16 partitions per member, never below the current count or above one per slot', () => {
  const wanted = (members: number, partitionBits: number): number =>
    wantedBits({ members: Array.from({ length: members }), partitionBits });
  assert.deepEqual([wanted(1, 0), wanted(3, 4), wanted(4, 4), wanted(5, 4)], [4, 6, 6, 7]);
  assert.deepEqual([wanted(3, 8), wanted(16, 8), wanted(17, 8), wanted(4096, 8)], [8, 8, 9, 14]);
});

test('a range id maps to the partition that contains it, unless the partitions are smaller than it', () => {
  for (const first of [0, firstPartitionOf(63)]) {
    for (const position of [0, 0x12345678, 0x80000000, 0xffffffff]) {
      for (let arcBits = 0; arcBits <= 14; arcBits += 1) {
        const arc = arcOf(first + partitionOf(position, arcBits), arcBits);
        assert.ok(isArc(arc) && !isArc(first + partitionOf(position, arcBits)));
        for (let bits = 0; bits <= 14; bits += 1) {
          assert.equal(partitionOfArc(arc, bits), bits > arcBits ? undefined : first + partitionOf(position, bits));
        }
      }
    }
  }
});

test('the children of a split partition stay in its placement class', () => {
  assert.deepEqual(partsOf(3, 1), [6, 7]);
  const first = firstPartitionOf(2);
  assert.deepEqual(partsOf(first + 1, 2), [first + 4, first + 5, first + 6, first + 7]);
});
