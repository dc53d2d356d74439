/** Tests that scan cursors are numbers below 2^53 that are ordered by ring position. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { partitionOf } from '@torc/base/position';
import { EngineKey } from '@torc/storage/key';
import {
  Cursors,
  END_CURSOR,
  firstCursorAtRingPosition,
  lastRingPositionInPartition,
  CURSORS_PER_RING_POSITION,
} from '../../src/store/scan-cursor.ts';

const position = fc.oneof(fc.integer({ min: 0, max: 0xffffffff }), fc.constantFrom(0, 1, 0xfffffffe, 0xffffffff));

test("a key's scan cursor is a safe integer, and cursors are ordered by the keys' ring positions", async () => {
  await fc.assert(
    fc.property(position, fc.uint8Array(), (at, bytes) => {
      const key = new EngineKey().pointAt(0, bytes, 0, bytes.length);
      key.position = at;
      const cursor = new Cursors('cluster').of(key);
      assert.ok(
        Number.isSafeInteger(cursor) &&
          cursor >= firstCursorAtRingPosition(at) &&
          cursor < firstCursorAtRingPosition(at + 1),
      );
    }),
  );
  assert.equal(firstCursorAtRingPosition(2 ** 32), END_CURSOR);
});

test('the last ring position of a partition is computed from any position inside it', async () => {
  await fc.assert(
    fc.property(position, fc.integer({ min: 0, max: 14 }), (at, bits) => {
      const last = lastRingPositionInPartition(at, bits);
      assert.ok(last >= at);
      assert.equal(partitionOf(last, bits), partitionOf(at, bits));
      if (last < 0xffffffff) assert.equal(partitionOf(last + 1, bits), partitionOf(at, bits) + 1);
      else assert.equal(partitionOf(at, bits), 2 ** bits - 1);
    }),
  );
});

test('the low bits of a scan cursor depend on the key and cluster id, and are evenly distributed', () => {
  const [one, same, other] = [new Cursors('cluster'), new Cursors('cluster'), new Cursors('another')];
  const key = new Uint8Array(9);
  const counts = new Uint32Array(16);
  let moved = 0;
  for (let n = 0; n < 16_000; n += 1) {
    new DataView(key.buffer).setUint32(2, n);
    const aimed = new EngineKey().pointAt(0, key, 0, key.length);
    const at = one.of(aimed) % CURSORS_PER_RING_POSITION;
    assert.equal(same.of(aimed) % CURSORS_PER_RING_POSITION, at);
    if (other.of(aimed) % CURSORS_PER_RING_POSITION !== at) moved += 1;
    const sixteenth = Math.floor(at / (CURSORS_PER_RING_POSITION / 16));
    counts[sixteenth] = (counts[sixteenth] as number) + 1;
  }
  assert.ok(moved > 15_900);
  for (const count of counts) assert.ok(count > 850 && count < 1150, [...counts].join(' '));
});
