import assert from 'node:assert/strict';
import { test } from 'node:test';
import { findVectorInvariantViolation, vectorCoversDot, unionVectors } from '@torc/base/record/version-vector';
import { mergeRecords } from '@torc/base/record/merge';
import * as fc from 'fast-check';
import { anyVector, anyRecord } from './arbitrary.ts';

const RUNS = { numRuns: 2000 };

test('merge is commutative', async () => {
  await fc.assert(
    fc.property(anyRecord, anyRecord, (a, b) => assert.deepEqual(mergeRecords(a, b), mergeRecords(b, a))),
    RUNS,
  );
});

test('merge is associative', async () => {
  await fc.assert(
    fc.property(anyRecord, anyRecord, anyRecord, (a, b, c) => {
      assert.deepEqual(mergeRecords(mergeRecords(a, b), c), mergeRecords(a, mergeRecords(b, c)));
    }),
    RUNS,
  );
});

test('merge is idempotent, and merging an already included record changes nothing', async () => {
  await fc.assert(
    fc.property(anyRecord, anyRecord, (a, b) => {
      assert.deepEqual(mergeRecords(a, structuredClone(a)), a);
      const merged = mergeRecords(a, b);
      assert.deepEqual(mergeRecords(merged, a), merged);
    }),
    RUNS,
  );
});

test('merging two records drops a sibling only if the other record has superseded it', async () => {
  await fc.assert(
    fc.property(anyRecord, anyRecord, (a, b) => {
      const name = (s: { dot: { actor: number; stamp: number } }): string => `${s.dot.actor}@${s.dot.stamp}`;
      const [inA, inB] = [new Set(a.siblings.map(name)), new Set(b.siblings.map(name))];
      const expected = [
        ...a.siblings.filter((s) => inB.has(name(s)) || !vectorCoversDot(b.vector, s.dot)),
        ...b.siblings.filter((s) => !inA.has(name(s)) && !vectorCoversDot(a.vector, s.dot)),
      ];
      assert.deepEqual(new Set(mergeRecords(a, b).siblings.map(name)), new Set(expected.map(name)));
    }),
    RUNS,
  );
});

test('the union of two version vectors is valid, and covers exactly the writes that either covers', async () => {
  await fc.assert(
    fc.property(anyVector, anyVector, (a, b) => {
      const union = unionVectors(a, b);
      assert.equal(findVectorInvariantViolation(union), undefined);
      for (let actor = 1; actor <= 3; actor += 1) {
        for (let stamp = 1; stamp <= 20; stamp += 1) {
          const dot = { actor, stamp };
          assert.equal(vectorCoversDot(union, dot), vectorCoversDot(a, dot) || vectorCoversDot(b, dot));
        }
      }
    }),
    RUNS,
  );
});
