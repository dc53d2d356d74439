import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dedupeSiblingsByOperationId, liveSiblings } from '@torc/base/record/visibility';
import { mergeRecords } from '@torc/base/record/merge';
import { compareSiblings, type Sibling, type TorcRecord } from '@torc/base/record/record';
import { stampFromWallMs, STAMP_EPOCH_MS, wallMsFromStamp } from '@torc/base/record/dot';

function sibling(stamp: number, more: Partial<Sibling> = {}): Sibling {
  return { dot: { actor: 1, stamp }, value: Uint8Array.of(stamp), ...more };
}

function record(...siblings: Sibling[]): TorcRecord {
  return {
    vector: [{ actor: 1, since: 1, upto: 99 }],
    siblings: [...siblings].sort(compareSiblings),
  };
}

const answers = (r: TorcRecord, rule: 'latest' | 'siblings', now = 50): number[] =>
  liveSiblings(r, rule, now).map(({ dot }) => dot.stamp);

test('under last-write-wins the highest timestamp wins, and the highest node id breaks ties', () => {
  assert.deepEqual(answers(record(sibling(3), sibling(7), sibling(5)), 'latest'), [7]);
  const other = sibling(7, { dot: { actor: 2, stamp: 7 } });
  assert.equal(liveSiblings(record(sibling(7), other), 'latest', 0)[0]?.dot.actor, 2);
});

test('when the winning version expires, an older version does not become visible', () => {
  const expired = record(sibling(3), sibling(7, { expiresAtMs: 40 }));
  assert.deepEqual(answers(expired, 'latest'), []);
  assert.deepEqual(answers(expired, 'latest', 39), [7]);
  assert.deepEqual(answers(expired, 'latest', 40), [], 'it is gone at the very millisecond');
});

test('a key whose winning version is a tombstone has no live value', () => {
  assert.deepEqual(
    answers(record(sibling(3), sibling(7, { tombstone: true, value: new Uint8Array(0) })), 'latest'),
    [],
  );
});

test('under the siblings rule a read returns every live concurrent value, winner first', () => {
  const mixed = record(
    sibling(3),
    sibling(5, { tombstone: true, value: new Uint8Array(0) }),
    sibling(7),
    sibling(9, { expiresAtMs: 1 }),
  );
  assert.deepEqual(answers(mixed, 'siblings'), [7, 3]);
});

test('under last-write-wins, a retried write competes with the timestamp of its first attempt', () => {
  const second = sibling(9, { firstStamp: 2, id: Uint8Array.of(1) });
  assert.deepEqual(answers(record(sibling(5), second), 'latest'), [5]);
});

test('a read returns two siblings with the same operation id (a write and its retry) as one value', () => {
  const id = Uint8Array.of(7, 7);
  const both = record(sibling(4, { id }), sibling(8, { id, firstStamp: 4 }), sibling(6, { id: Uint8Array.of(8) }));
  assert.equal(dedupeSiblingsByOperationId(both.siblings).length, 2);
  assert.equal(answers(both, 'siblings').length, 2);
});

test('removing the duplicate siblings of a retried write during merge would break associativity', () => {
  const id = Uint8Array.of(7);
  const one = { vector: [{ actor: 1, since: 1, upto: 1 }], siblings: [sibling(1, { id })] };
  const two = { vector: [{ actor: 1, since: 2, upto: 2 }], siblings: [sibling(2, { id, firstStamp: 1 })] };
  const later = { vector: [{ actor: 1, since: 2, upto: 3 }], siblings: [sibling(3)] };
  const collapse = (r: TorcRecord): TorcRecord => ({ ...r, siblings: dedupeSiblingsByOperationId(r.siblings) });
  const merge = (a: TorcRecord, b: TorcRecord): TorcRecord => collapse(mergeRecords(a, b));
  const left = merge(merge(one, two), later).siblings.map((s) => s.dot.stamp);
  const right = merge(one, merge(two, later)).siblings.map((s) => s.dot.stamp);
  assert.notDeepEqual(left, right);
});

test('a hybrid timestamp preserves wall-clock time from 2024 on, and clamps times out of range', () => {
  assert.equal(wallMsFromStamp(stampFromWallMs(STAMP_EPOCH_MS + 12345)), STAMP_EPOCH_MS + 12345);
  assert.equal(stampFromWallMs(0), 0);
  assert.equal(stampFromWallMs(Number.MAX_SAFE_INTEGER), Number.MAX_SAFE_INTEGER);
});
