/** Tests the encoding of standalone version vectors: round trips, and the rejection of malformed bytes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvariantError } from '@torc/base/assert';
import { CodecError } from '@torc/base/errors';
import type { VersionVector } from '@torc/base/record/version-vector';
import {
  decodeVector,
  encodeVector,
  VERSION_VECTOR_INTERVAL_BYTES,
  MAX_VERSION_VECTOR_INTERVALS,
} from '@torc/base/record/vector-codec';
import { encodeRecord, RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import * as fc from 'fast-check';
import { anyVector, anyRecord } from './arbitrary.ts';

function refused(bytes: Uint8Array, why: RegExp): void {
  assert.throws(
    () => decodeVector(bytes),
    (error) => error instanceof CodecError && why.test(error.message),
  );
}

function vectorOf(intervals: number): VersionVector {
  return Array.from({ length: intervals }, (_, actor) => ({ actor, since: 1, upto: Number.MAX_SAFE_INTEGER }));
}

test('a version vector round-trips through its encoding at any buffer offset', async () => {
  await fc.assert(
    fc.property(anyVector, fc.nat(5), fc.nat(5), (vector, before, after) => {
      const bytes = encodeVector(vector);
      assert.equal(bytes.length, 1 + vector.length * VERSION_VECTOR_INTERVAL_BYTES);
      assert.deepEqual(decodeVector(bytes), vector);
      const amid = new Uint8Array(before + bytes.length + after).fill(0xee);
      amid.set(bytes, before);
      assert.deepEqual(decodeVector(amid, before, before + bytes.length), vector);
    }),
    { numRuns: 2000 },
  );
});

test('a standalone version vector encodes its intervals as a record does', async () => {
  await fc.assert(
    fc.property(anyRecord, (record) => {
      const bytes = encodeVector(record.vector);
      const inRecord = encodeRecord(record).subarray(RECORD_HEADER_BYTES, RECORD_HEADER_BYTES + bytes.length - 1);
      assert.deepEqual(bytes.subarray(1), inRecord);
    }),
  );
});

test('decoding a corrupt version vector never accepts a non-canonical encoding', async () => {
  const seen = { read: 0, refused: 0 };
  await fc.assert(
    fc.property(anyVector, fc.nat(), fc.nat(255), fc.boolean(), (vector, pick, byte, isCut) => {
      const whole = encodeVector(vector);
      const changed = isCut ? whole.slice(0, pick % whole.length) : whole;
      if (!isCut) changed[pick % whole.length] = byte;
      try {
        assert.deepEqual(encodeVector(decodeVector(changed)), changed);
        seen.read += 1;
      } catch (error) {
        if (!(error instanceof CodecError)) throw error;
        seen.refused += 1;
      }
    }),
    { numRuns: 10_000 },
  );
  assert.ok(seen.read > 500 && seen.refused > 500, JSON.stringify(seen));
});

test('an empty, truncated, unordered or overlapping version vector is rejected with its reason', () => {
  const one = encodeVector([{ actor: 1, since: 5, upto: 9 }]);
  refused(new Uint8Array(0), /it is empty/);
  refused(Uint8Array.of(2, ...one.subarray(1)), /unknown version/);
  refused(one.subarray(0, -1), /ends inside an interval/);
  refused(Uint8Array.of(...one, 0), /ends inside an interval/);
  refused(Uint8Array.of(...one, ...one.subarray(1)), /intervals of one node overlap/);
  refused(encodeVector([{ actor: 1, since: 9, upto: 5 }]), /invalid bounds/);
  refused(encodeVector([...vectorOf(2)].reverse()), /node ids of a version vector are not in order/);
  const unsafe = one.slice();
  unsafe[20] = 0x20;
  refused(unsafe, /invalid bounds/);
});

test('a version vector may have 65535 intervals, and one more is rejected', () => {
  const bytes = encodeVector(vectorOf(MAX_VERSION_VECTOR_INTERVALS));
  assert.equal(decodeVector(bytes).length, MAX_VERSION_VECTOR_INTERVALS);
  assert.throws(() => encodeVector(vectorOf(MAX_VERSION_VECTOR_INTERVALS + 1)), InvariantError);
  const longer = new Uint8Array(bytes.length + VERSION_VECTOR_INTERVAL_BYTES);
  longer.set(bytes);
  refused(longer, /too many intervals/);
});
