/** Tests that partitions are equal hash ranges that cover the ring, and that doubling splits each in two. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { InvariantError } from '@torc/base/assert';
import { partitionOf } from '@torc/base/position';
import { MAX_PARTITION_BITS, partitionCount } from '../../src/ring/partitions.ts';

const bits = fc.integer({ min: 0, max: MAX_PARTITION_BITS });
const positions = fc.integer({ min: 0, max: 0xffffffff });

test('partitionOf maps a ring position to the equal-sized range that contains it', async () => {
  await fc.assert(
    fc.property(bits, positions, (bits, position) => {
      const partition = partitionOf(position, bits);
      assert.equal(partition, Math.floor(position / 2 ** (32 - bits)));
      assert.ok(partition < partitionCount(bits));
    }),
  );
});

test('after doubling, every position is in a child of its former partition', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: MAX_PARTITION_BITS - 1 }), positions, (bits, position) => {
      const parent = partitionOf(position, bits);
      assert.equal(partitionOf(position, bits + 1) >>> 1, parent);
    }),
  );
});

test('partitionCount throws InvariantError for more than 14 partition bits', () => {
  assert.throws(() => partitionCount(15), InvariantError);
});
