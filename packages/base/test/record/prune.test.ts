import assert from 'node:assert/strict';
import { test } from 'node:test';
import { vectorCoversDot } from '@torc/base/record/version-vector';
import { HYBRID_CLOCK_STAMPS_PER_MS } from '@torc/base/record/dot';
import { mergeRecords } from '@torc/base/record/merge';
import { VECTOR_PRUNE_THRESHOLD_ENTRIES, VECTOR_PRUNE_MIN_AGE_MS } from '@torc/base/record/prune';
import type { TorcRecord } from '@torc/base/record/record';
import { recordAfterWrite } from '@torc/base/record/write';

const DAY = VECTOR_PRUNE_MIN_AGE_MS * HYBRID_CLOCK_STAMPS_PER_MS;
const ACTORS = 60;
const value = (n: number): Uint8Array => Uint8Array.of(n);

/**
 * Builds a record from sixty sequential writes by different nodes. Their timestamps are `gap` apart, and each write
 * supersedes all earlier ones.
 */
function sixtyWrites(gap: number): TorcRecord {
  let record: TorcRecord | undefined;
  for (let n = 1; n <= ACTORS; n += 1) {
    record = recordAfterWrite(record, { value: value(n) }, { actor: n, stamp: n * gap }, { lineageFloor: 0 });
  }
  return record as TorcRecord;
}

test('a version vector of 60 entries is not pruned while no entry is older than 24 h', () => {
  assert.equal(sixtyWrites(10_000 * HYBRID_CLOCK_STAMPS_PER_MS).vector.length, ACTORS);
});

test('a version vector of 60 entries written a day apart is pruned to the newest 50', () => {
  const record = sixtyWrites(DAY + 1);
  assert.equal(record.vector.length, VECTOR_PRUNE_THRESHOLD_ENTRIES);
  assert.deepEqual(
    record.vector.map(({ actor }) => actor),
    Array.from({ length: 50 }, (_, i) => i + 11),
  );
});

test('a version vector with exactly 50 entries is not pruned, however old they are', () => {
  let record: TorcRecord | undefined;
  for (let n = 1; n <= VECTOR_PRUNE_THRESHOLD_ENTRIES; n += 1) {
    record = recordAfterWrite(record, { value: value(n) }, { actor: n, stamp: n * (DAY + 1) }, { lineageFloor: 0 });
  }
  assert.equal(record?.vector.length, VECTOR_PRUNE_THRESHOLD_ENTRIES);
});

test('a version vector entry that covers a current sibling is never pruned', () => {
  let record = recordAfterWrite(undefined, { value: value(1) }, { actor: 1, stamp: 1 }, { lineageFloor: 0 });
  for (let n = 2; n <= ACTORS; n += 1) {
    // The context omits the first write, so the first write remains a sibling.
    const context = record.vector.filter(({ actor }) => actor !== 1);
    record = recordAfterWrite(
      record,
      { value: value(n) },
      { actor: n, stamp: n * (DAY + 1) },
      { lineageFloor: 0, context },
    );
  }
  assert.equal(record.siblings.length, 2);
  for (const sibling of record.siblings) assert.ok(vectorCoversDot(record.vector, sibling.dot));
});

test('pruning happens on new writes only: merge never prunes', () => {
  const a = sixtyWrites(DAY + 1);
  const old = { actor: 900, since: 1, upto: 1 };
  const padded = { ...a, vector: [...a.vector, old] };
  assert.equal(mergeRecords(padded, a).vector.length, VECTOR_PRUNE_THRESHOLD_ENTRIES + 1);
});

test('pruning a version vector changes no siblings, even after a merge with an unpruned copy of the record', () => {
  let unpruned: TorcRecord | undefined;
  let pruned: TorcRecord | undefined;
  for (let n = 1; n <= ACTORS; n += 1) {
    const dot = { actor: n, stamp: n * (DAY + 1) };
    pruned = recordAfterWrite(pruned, { value: value(n) }, dot, { lineageFloor: 0 });
    // The other replica only merges, so its vector keeps every entry.
    unpruned = unpruned === undefined ? pruned : mergeRecords(unpruned, pruned);
  }
  assert.ok(pruned !== undefined && unpruned !== undefined);
  assert.ok(unpruned.vector.length > pruned.vector.length);
  assert.deepEqual(unpruned.siblings, pruned.siblings);
  assert.deepEqual(mergeRecords(pruned, unpruned).siblings, pruned.siblings);
  assert.deepEqual(
    pruned.siblings.map((s) => s.value[0]),
    [ACTORS],
  );
});

test('an old write whose version vector entry was pruned reappears in a merge, but only as a losing sibling', () => {
  const record = sixtyWrites(DAY + 1);
  const first = recordAfterWrite(undefined, { value: value(1) }, { actor: 1, stamp: DAY + 1 }, { lineageFloor: 0 });
  const merged = mergeRecords(record, first);
  assert.deepEqual(
    merged.siblings.map((s) => s.value[0]),
    [ACTORS, 1],
    'the winner stays the newest',
  );
});
