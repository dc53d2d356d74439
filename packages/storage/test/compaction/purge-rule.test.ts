import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { encodeRecord } from '@torc/base/record/codec';
import type { Sibling, TorcRecord } from '@torc/base/record/record';
import { isPurgeable } from '../../src/compaction/purge-rule.ts';

const RULE = { horizon: 100, wallMs: 1000 };

function deleted(actor: number, stamp: number): Sibling {
  return { dot: { actor, stamp }, tombstone: true, value: new Uint8Array(0) };
}

function value(actor: number, stamp: number, expiresAtMs?: number): Sibling {
  const version = { dot: { actor, stamp }, value: Uint8Array.of(1, 2) };
  return expiresAtMs === undefined ? version : { ...version, expiresAtMs };
}

/** Builds a record from concurrent versions, given with the winner first. Each must come from a different node. */
function recordWith(...siblings: Sibling[]): TorcRecord {
  const vector = siblings.map(({ dot }) => ({ actor: dot.actor, since: dot.stamp, upto: dot.stamp }));
  return { vector: vector.sort((a, b) => a.actor - b.actor), siblings };
}

function forgets(...siblings: Sibling[]): boolean {
  const bytes = Uint8Array.of(9, 9, 9, ...encodeRecord(recordWith(...siblings)), 9);
  return isPurgeable(bytes, 3, bytes.length - 1, RULE);
}

test('compaction may purge a record only if it is deleted or expired, and not newer than the GC horizon', () => {
  assert.equal(forgets(deleted(1, 100)), true);
  assert.equal(forgets(deleted(1, 101)), false);
  assert.equal(forgets(value(1, 100, 1000)), true);
  assert.equal(forgets(value(1, 101, 1000)), false);
  assert.equal(forgets(value(1, 100, 1001)), false);
  assert.equal(forgets(value(1, 1)), false);
});

test('compaction may purge a record with concurrent versions only if all are deleted or expired and old enough', () => {
  assert.equal(forgets(deleted(1, 100), value(2, 99, 1000)), true);
  assert.equal(forgets(deleted(1, 100), value(2, 99, 1001)), false, 'one is live');
  assert.equal(forgets(deleted(1, 100), value(2, 99)), false, 'one never expires');
  assert.equal(forgets(value(1, 100, 2000), deleted(2, 99)), false, 'the winner is live');
  assert.equal(forgets(deleted(1, 101), deleted(2, 99)), false, 'the winner is above the horizon');
});

test('the tombstone of a retried delete is kept until the retry, not the first attempt, is old enough to purge', () => {
  const second = { ...deleted(2, 101), firstStamp: 5 };
  assert.equal(forgets(second), false);
  assert.equal(forgets(deleted(1, 100), second), false);
});

test('checking whether compaction may purge a truncated record throws a DamageError', () => {
  const bytes = encodeRecord(recordWith(deleted(1, 10), deleted(2, 9)));
  assert.throws(() => isPurgeable(bytes, 0, 31, RULE), DamageError);
  assert.throws(() => isPurgeable(bytes, 0, bytes.length - 1, RULE), DamageError);
});
