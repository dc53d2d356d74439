/**
 * Tests the durability checker on hand-written histories: it must report each kind of violation, and accept valid ones.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { KeyLedger, type Attempt } from '../../src/checkers/key-ledger.ts';

const NOW = 1000;
const value = (stamp: number, batch: number, expiresAtMs = 0): Attempt => ({
  stamp,
  value: `v${stamp}`,
  expiresAtMs,
  batch,
});
const deletion = (stamp: number, batch: number): Attempt => ({ stamp, value: undefined, expiresAtMs: 0, batch });
const shows = (stamp: number, answer = `v${stamp}`): { stamp: number; answer: string } => ({ stamp, answer });
/** A version that is present, but deleted or expired. */
const showsDead = (stamp: number): { stamp: number; answer: undefined } => ({ stamp, answer: undefined });

/**
 * Builds a checker that records these write attempts, the acknowledgement of batches up to `durable`, and then a crash.
 */
function crashedAfter(attempts: readonly Attempt[], durable: number): KeyLedger {
  const ledger = new KeyLedger();
  for (const attempt of attempts) ledger.tried(attempt);
  ledger.durable(durable);
  ledger.crashed();
  return ledger;
}

describe('after a restart, the durability checker accepts', () => {
  test('the acknowledged write, or a write that was attempted after it', () => {
    for (const stamp of [1, 2]) {
      assert.equal(crashedAfter([value(1, 1), value(2, 2)], 1).settle(shows(stamp), NOW), undefined);
    }
  });

  test('an absent key if no write was acknowledged', () => {
    assert.equal(new KeyLedger().settle(undefined, NOW), undefined);
    assert.equal(crashedAfter([value(1, 1)], 0).settle(undefined, NOW), undefined);
  });

  test('an absent key after a deletion or an expiry, acknowledged or not', () => {
    for (const durable of [1, 2]) {
      assert.equal(crashedAfter([value(1, 1), deletion(2, 2)], durable).settle(undefined, NOW), undefined);
      assert.equal(crashedAfter([value(1, 1), value(2, 2, NOW)], durable).settle(undefined, NOW), undefined);
    }
  });

  test('an expired version that reads as absent, at or after its expiry time', () => {
    assert.equal(crashedAfter([value(1, 1, NOW)], 1).settle(showsDead(1), NOW), undefined);
    assert.equal(crashedAfter([value(1, 1, NOW)], 1).settle(showsDead(1), NOW + 1), undefined);
  });
});

describe('after a restart, the durability checker reports', () => {
  test('an acknowledged write that is missing or replaced by an older one', () => {
    assert.match(String(crashedAfter([value(1, 1)], 1).settle(undefined, NOW)), /absent, but write 0 .* was promised/);
    assert.match(
      String(crashedAfter([value(1, 1), value(2, 2)], 2).settle(shows(1), NOW)),
      /shows write 0 .* but write 1/,
    );
  });

  test('a value that an acknowledged deletion had removed', () => {
    assert.match(
      String(crashedAfter([value(1, 1), deletion(2, 2)], 2).settle(shows(1), NOW)),
      /but write 1 .* was promised/,
    );
  });

  test('a stamp that was never written, or the wrong value for a stamp', () => {
    assert.match(String(crashedAfter([value(1, 1)], 1).settle(shows(7), NOW)), /stamp 7, which was never written/);
    assert.match(String(crashedAfter([value(1, 1)], 1).settle(shows(1, 'other'), NOW)), /answers other/);
  });

  test('a rejected write, even if its batch number was reused and became durable', () => {
    const ledger = new KeyLedger();
    ledger.tried(value(1, 1));
    ledger.refused(1);
    ledger.tried(value(2, 1));
    ledger.durable(1);
    ledger.crashed();
    assert.match(String(ledger.settle(shows(1), NOW)), /refused or lost before/);
  });

  test('a write that reappears after an earlier restart had lost it', () => {
    const ledger = crashedAfter([value(1, 1), value(2, 2)], 1);
    assert.equal(ledger.settle(shows(1), NOW), undefined);
    ledger.crashed();
    assert.match(String(ledger.settle(shows(2), NOW)), /refused or lost before/);
  });

  test('a write that disappears after it had survived an earlier restart', () => {
    const ledger = crashedAfter([value(1, 1), value(2, 2)], 1);
    assert.equal(ledger.settle(shows(2), NOW), undefined);
    ledger.crashed();
    assert.match(String(ledger.settle(shows(1), NOW)), /but write 1 .* was promised/);
  });

  test('a value that is absent before its expiry time, or readable after it', () => {
    assert.match(String(crashedAfter([value(1, 1, NOW + 1)], 1).settle(showsDead(1), NOW)), /answers undefined/);
    assert.match(String(crashedAfter([value(1, 1, NOW)], 1).settle(shows(1), NOW)), /answers v1/);
    assert.match(String(crashedAfter([value(1, 1, NOW + 1)], 1).settle(undefined, NOW)), /absent/);
  });
});

describe('the durability checker on a running node', () => {
  test('requires a read to return the newest write that was not rejected', () => {
    const ledger = new KeyLedger();
    ledger.tried(value(1, 1));
    ledger.tried(value(2, 1));
    assert.equal(ledger.observe(shows(2), NOW, false), undefined);
    assert.match(String(ledger.observe(shows(1), NOW, false)), /but write 1/, 'a stale read');
    assert.match(String(ledger.observe(undefined, NOW, false)), /absent/);
    ledger.refused(1);
    assert.equal(ledger.observe(undefined, NOW, true), undefined);
    assert.match(String(ledger.observe(shows(2), NOW, true)), /refused/);
  });

  test('requires a write that was read to survive a crash only if the read was durable', () => {
    for (const durable of [true, false]) {
      const ledger = new KeyLedger();
      ledger.tried(value(1, 1));
      assert.equal(ledger.observe(shows(1), NOW, durable), undefined);
      ledger.crashed();
      assert.equal(ledger.settle(undefined, NOW) === undefined, !durable);
    }
  });
});

test('the durability checker accepts a purged expired value even after the wall clock has moved back', () => {
  const ledger = crashedAfter([value(1, 1, NOW)], 1);
  assert.equal(ledger.settle(showsDead(1), NOW), undefined);
  ledger.crashed();
  assert.equal(ledger.settle(undefined, NOW - 500), undefined);
});

describe('the durability checker for snapshots', () => {
  test('requires the acknowledged write until it has expired, even if the wall clock then moves back', () => {
    const ledger = crashedAfter([value(1, 1, NOW)], 1);
    assert.deepEqual(ledger.promised(NOW - 1), { attempt: value(1, 1, NOW), mayBeForgotten: false });
    assert.equal(ledger.promised(NOW)?.mayBeForgotten, true);
    // Once an expired value has been purged, setting the wall clock back does not restore it.
    assert.equal(ledger.promised(NOW - 1)?.mayBeForgotten, true);
  });

  test('does not require a tombstone or an unacknowledged write', () => {
    assert.equal(crashedAfter([deletion(1, 1)], 1).promised(NOW)?.mayBeForgotten, true);
    assert.equal(crashedAfter([value(1, 1)], 0).promised(NOW), undefined);
  });
});
