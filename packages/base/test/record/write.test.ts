import assert from 'node:assert/strict';
import { test } from 'node:test';
import { vectorCoversDot, type VersionVector } from '@torc/base/record/version-vector';
import { liveSiblings } from '@torc/base/record/visibility';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { recordAfterWrite } from '@torc/base/record/write';
import { InvariantError } from '@torc/base/assert';

const SX = 1;
const SY = 2;
const SZ = 3;
const NOW = 0;

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (c) => c.charCodeAt(0));
const values = (record: TorcRecord): string[] =>
  liveSiblings(record, 'siblings', NOW)
    .map(({ value }) => String.fromCharCode(...value))
    .sort();

function put(
  local: TorcRecord | undefined,
  actor: number,
  stamp: number,
  value: string,
  context?: VersionVector,
): TorcRecord {
  const options = { lineageFloor: 0, ...(context === undefined ? {} : { context }) };
  return recordAfterWrite(local, { value: bytes(value) }, { actor, stamp }, options);
}

const d1 = put(undefined, SX, 1, 'D1');
const d2 = put(d1, SX, 2, 'D2', d1.vector);
const d3 = put(d2, SY, 3, 'D3', d2.vector);
const d4 = put(d2, SZ, 4, 'D4', d2.vector);
const conflict = mergeRecords(d3, d4);
const d5 = put(conflict, SX, 5, 'D5', conflict.vector);

test('Dynamo paper example: the first write, D1 at node Sx, creates a version vector with one entry', () => {
  assert.deepEqual(values(d1), ['D1']);
  assert.deepEqual(d1.vector, [{ actor: SX, since: 1, upto: 1 }]);
});

test('Dynamo paper example: write D2 at the same node supersedes D1, and advances the version vector entry', () => {
  assert.deepEqual(values(d2), ['D2']);
  assert.deepEqual(d2.vector, [{ actor: SX, since: 1, upto: 2 }]);
});

test('Dynamo paper example: write D3 at node Sy supersedes D2, and adds a version vector entry for Sy', () => {
  assert.deepEqual(values(d3), ['D3']);
  assert.deepEqual(d3.vector, [
    { actor: SX, since: 1, upto: 2 },
    { actor: SY, since: 3, upto: 3 },
  ]);
});

test('Dynamo paper example: write D4 at node Sz supersedes D2, but not the concurrent D3', () => {
  assert.deepEqual(values(d4), ['D4']);
  assert.equal(vectorCoversDot(d4.vector, { actor: SY, stamp: 3 }), false);
});

test('Dynamo paper example: merging the concurrent writes D3 and D4 keeps both as siblings', () => {
  assert.deepEqual(values(conflict), ['D3', 'D4']);
  assert.deepEqual(values(mergeRecords(d4, d3)), ['D3', 'D4']);
});

test('Dynamo paper example: write D5, with the merged context, supersedes every earlier version', () => {
  assert.deepEqual(values(d5), ['D5']);
  for (const stale of [d1, d2, d3, d4, conflict]) assert.deepEqual(values(mergeRecords(d5, stale)), ['D5']);
});

test('a write with a context keeps the siblings that the context does not cover', () => {
  const record = put(conflict, SX, 6, 'D6', d3.vector);
  assert.deepEqual(values(record), ['D4', 'D6']);
});

test('a write with an empty context keeps all existing siblings', () => {
  assert.deepEqual(values(put(conflict, SX, 6, 'D6', [])), ['D3', 'D4', 'D6']);
});

test('a write without a causal context supersedes local versions, but not concurrent ones on other replicas', () => {
  const blind = put(d3, SY, 6, 'D6');
  assert.deepEqual(values(blind), ['D6']);
  assert.deepEqual(values(mergeRecords(blind, d4)), ['D4', 'D6']);
});

test('a write throws an InvariantError if its timestamp is not above every timestamp in its record and context', () => {
  assert.throws(() => put(d2, SX, 2, 'again'), InvariantError);
  assert.throws(() => put(undefined, SY, 2, 'low', d2.vector), InvariantError);
});

test('if a node loses a write in a restart and writes the key again, a merge keeps both writes as siblings', () => {
  const lost = put(d2, SX, 7, 'lost');
  const atSy = mergeRecords(d2, lost);
  // Node Sx restarts with only the record `d2`. Its lineage floor is above every timestamp that it may have used.
  const options = { lineageFloor: 8 };
  const after = recordAfterWrite(d2, { value: bytes('after') }, { actor: SX, stamp: 9 }, options);
  assert.deepEqual(values(mergeRecords(atSy, after)), ['after', 'lost']);
  // Without the floor, the new version vector covers the write that Sx lost, and the merge drops that acknowledged
  // write.
  const unsafe = recordAfterWrite(d2, { value: bytes('after') }, { actor: SX, stamp: 9 }, { lineageFloor: 0 });
  assert.deepEqual(values(mergeRecords(atSy, unsafe)), ['after']);
});
