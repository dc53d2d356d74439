/**
 * Tests that `isSingleSiblingRecord` and `recordSupersedes`, which inspect encoded bytes, agree with decoding and
 * merging the records.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CodecError } from '@torc/base/errors';
import { decodeRecord, encodeRecord } from '@torc/base/record/codec';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { isSingleSiblingRecord, recordSupersedes } from '@torc/base/record/encoded-record';
import { recordAfterWrite } from '@torc/base/record/write';
import * as fc from 'fast-check';
import { anyRecord } from './arbitrary.ts';

const RUNS = { numRuns: 3000 };

function decoded(bytes: Uint8Array): TorcRecord | undefined {
  try {
    return decodeRecord(bytes);
  } catch (error) {
    if (error instanceof CodecError) return undefined;
    throw error;
  }
}

test('isSingleSiblingRecord accepts an intact or bit-flipped one-version record exactly when decodeRecord does', async () => {
  let passed = 0;
  await fc.assert(
    fc.property(anyRecord, fc.boolean(), fc.nat(), fc.nat(7), (record, isDamaged, place, bit) => {
      const one = { vector: record.vector, siblings: record.siblings.slice(0, 1) };
      const bytes = encodeRecord(one).slice();
      const at = place % bytes.length;
      if (isDamaged) bytes[at] = (bytes[at] as number) ^ (1 << bit);
      const isOne = decoded(bytes) !== undefined;
      assert.equal(isSingleSiblingRecord(bytes, 0, bytes.length), isOne);
      if (!isDamaged) assert.equal(isSingleSiblingRecord(bytes, 0, bytes.length - 1), false, 'one byte short');
      passed += isOne ? 1 : 0;
    }),
    RUNS,
  );
  assert.ok(passed > 500);
  assert.equal(isSingleSiblingRecord(new Uint8Array(31), 0, 31), false);
});

test('if recordSupersedes says that record A supersedes record B, merging them gives exactly the bytes of A', async () => {
  let found = 0;
  const check = (next: TorcRecord, old: TorcRecord): void => {
    const [a, b] = [encodeRecord(next), encodeRecord(old)];
    if (!recordSupersedes(a, 0, b, 0)) return;
    found += 1;
    assert.deepEqual(encodeRecord(mergeRecords(old, next)), a);
  };
  await fc.assert(
    fc.property(anyRecord, anyRecord, fc.integer({ min: 1, max: 4 }), fc.nat(40), (old, other, actor, lineageFloor) => {
      check(other, old);
      const next = recordAfterWrite(old, { value: Uint8Array.of(7) }, { actor, stamp: 60 }, { lineageFloor });
      check(next, old);
      check(next, other);
      check(old, next);
      check(next, next);
    }),
    RUNS,
  );
  assert.ok(found > 500, `only ${found} superseded`);
});
