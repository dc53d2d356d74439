/** Tests that the write ledger detects each kind of data loss, and reports no false positives. */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { describeViolation, AcknowledgedWriteLedger, type ValueOrNull } from '../../src/load/write-ledger.ts';

/** A key with these writes, of which the first `acknowledged` were acknowledged. */
function ledgerOf(writes: readonly ValueOrNull[], acknowledged: number): AcknowledgedWriteLedger {
  const ledger = new AcknowledgedWriteLedger();
  const attempts = writes.map((value) => ledger.attempt('k', value));
  for (const attempt of attempts.slice(0, acknowledged)) ledger.acknowledge('k', attempt);
  return ledger;
}

describe('the durability checker (AcknowledgedWriteLedger) detects', () => {
  test('an acknowledged write that is missing after a restart', () => {
    assert.equal(ledgerOf(['a'], 1).recover('k', null)?.fault, 'lost');
    assert.equal(ledgerOf(['a', 'b'], 1).recover('k', null)?.fault, 'lost');
    assert.equal(ledgerOf(['a', null, 'b'], 3).recover('k', null)?.fault, 'lost');
  });

  test('a value older than the last acknowledged write', () => {
    assert.equal(ledgerOf(['a', 'b'], 2).recover('k', 'a')?.fault, 'stale');
    assert.equal(ledgerOf(['a', 'b', 'c'], 2).recover('k', 'a')?.fault, 'stale');
  });

  test('a value that reappears after an acknowledged delete', () => {
    assert.equal(ledgerOf(['a', null], 2).recover('k', 'a')?.fault, 'resurrected');
    assert.equal(ledgerOf(['a', null, 'b'], 2).recover('k', 'a')?.fault, 'resurrected');
  });

  test('a value that was never written', () => {
    assert.equal(ledgerOf(['a'], 1).recover('k', 'z')?.fault, 'invented');
    assert.equal(ledgerOf([], 0).recover('k', 'a')?.fault, 'invented');
    assert.equal(ledgerOf(['a', null], 2).recover('k', '')?.fault, 'invented');
  });

  test('a value that was written to another key', () => {
    const ledger = ledgerOf(['a'], 1);
    ledger.acknowledge('other', ledger.attempt('other', 'b'));
    assert.equal(ledger.recover('k', 'b')?.fault, 'invented');
    assert.equal(ledger.recover('other', 'b'), undefined);
  });

  test('a write that was gone after one restart and is back after the next', () => {
    const ledger = ledgerOf(['a', 'b'], 1);
    assert.equal(ledger.recover('k', 'a'), undefined);
    assert.equal(ledger.recover('k', 'b')?.fault, 'stale');
    const deleted = ledgerOf(['a', null, 'b'], 2);
    assert.equal(deleted.recover('k', null), undefined);
    assert.equal(deleted.recover('k', 'b')?.fault, 'resurrected');
  });

  test('an unacknowledged write that survived one restart and not the next', () => {
    const ledger = ledgerOf(['a', 'b'], 1);
    assert.equal(ledger.recover('k', 'b'), undefined);
    assert.equal(ledger.recover('k', 'a')?.fault, 'stale');
  });

  test('a value that survived one restart, was overwritten, and is back after the next restart', () => {
    const ledger = ledgerOf(['a'], 1);
    assert.equal(ledger.recover('k', 'a'), undefined);
    ledger.acknowledge('k', ledger.attempt('k', 'b'));
    assert.equal(ledger.recover('k', 'a')?.fault, 'stale');
  });

  test('a value that a read returned but that is gone after a crash', () => {
    const ledger = ledgerOf(['a', 'b'], 1);
    assert.equal(ledger.observe('k', 'b', ledger.floorOf('k')), undefined);
    assert.equal(ledger.recover('k', 'a')?.fault, 'stale');
  });

  test('a read that misses an acknowledged write', () => {
    const ledger = ledgerOf(['a', 'b'], 2);
    assert.equal(ledger.observe('k', 'a', ledger.floorOf('k'))?.fault, 'stale');
    assert.equal(ledger.observe('k', null, ledger.floorOf('k'))?.fault, 'lost');
  });
});

describe('the durability checker (AcknowledgedWriteLedger) accepts', () => {
  test('the last acknowledged value, or that of any later unacknowledged write, after a restart', () => {
    for (const found of ['b', 'c', 'd', null]) {
      assert.equal(ledgerOf(['a', 'b', 'c', null, 'd'], 2).recover('k', found), undefined);
    }
  });

  test('a missing key, or any value that was sent, if no write was acknowledged', () => {
    for (const found of [null, 'a', 'b']) assert.equal(ledgerOf(['a', 'b'], 0).recover('k', found), undefined);
  });

  test('a missing key after an acknowledged delete', () => {
    assert.equal(ledgerOf(['a', null], 2).recover('k', null), undefined);
    assert.equal(ledgerOf(['a', null, null], 2).recover('k', null), undefined);
  });

  test('the old value from a read that was sent before the new value was acknowledged', () => {
    const ledger = ledgerOf(['a'], 1);
    const from = ledger.floorOf('k');
    ledger.acknowledge('k', ledger.attempt('k', 'b'));
    assert.equal(ledger.observe('k', 'a', from), undefined);
    assert.equal(ledger.recover('k', 'b'), undefined);
  });

  test('recovering an unacknowledged SET that was sent after a DEL, even if a read had found the key absent', () => {
    const ledger = ledgerOf(['a', null, 'b', null], 1);
    assert.equal(ledger.observe('k', null, ledger.floorOf('k')), undefined);
    assert.equal(ledger.recover('k', 'b'), undefined);
  });
});

describe('the durability checker (AcknowledgedWriteLedger)', () => {
  test('tracks the latest value and sequence number of each key', () => {
    const ledger = ledgerOf(['a', null], 0);
    assert.equal(ledger.latest('k'), null);
    assert.equal(ledger.latestOf('k'), 2);
    assert.equal(ledger.latest('new'), null);
    ledger.recover('k', 'a');
    assert.equal(ledger.latest('k'), 'a');
    const attempt = ledger.attempt('k', 'c');
    assert.equal(attempt, ledger.latestOf('k'));
    assert.equal(ledger.observe('k', 'c', attempt), undefined);
  });

  test('excludes a rejected write from the values that a key may hold', () => {
    const ledger = ledgerOf(['a'], 1);
    const refused = ledger.attempt('k', 'b');
    const removed = ledger.attempt('k', null);
    ledger.refuse('k', refused);
    assert.equal(ledger.before('k', removed), 'a');
    assert.equal(ledger.recover('k', 'a'), undefined);
    assert.equal(ledger.recover('k', 'b')?.fault, 'stale');
  });

  test('counts acknowledged writes, and throws if a write that was never sent is acknowledged', () => {
    const ledger = ledgerOf(['a', 'b', 'c'], 2);
    assert.equal(ledger.acknowledged, 2);
    assert.throws(() => ledger.acknowledge('k', 9), RangeError);
    assert.deepEqual(ledger.keys, ['k']);
  });

  test('describes a violation with the key, the value found and the allowed values', () => {
    const wrong = ledgerOf(['a', 'b'], 1).recover('k', null);
    assert.ok(wrong);
    assert.equal(describeViolation(wrong), 'lost: k holds nothing; it may hold "a" or "b"');
  });
});
