/**
 * Tests the durability checker on hand-written histories: it must report each kind of violation, and accept valid ones.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { KeyDurabilityChecker, type WriteAttempt } from '../../src/checkers/key-durability.ts';

const NOW = 1000;
const value = (stamp: number, batch: number, expiresAtMs = 0): WriteAttempt => ({
  stamp,
  value: `v${stamp}`,
  expiresAtMs,
  batch,
});
const deletion = (stamp: number, batch: number): WriteAttempt => ({ stamp, value: undefined, expiresAtMs: 0, batch });
const shows = (stamp: number, answer = `v${stamp}`): { stamp: number; answer: string } => ({ stamp, answer });
/** A version that is present, but deleted or expired. */
const showsDead = (stamp: number): { stamp: number; answer: undefined } => ({ stamp, answer: undefined });

/**
 * Builds a checker that records these write attempts, the acknowledgement of batches up to `durable`, and then a crash.
 */
function crashedAfter(attempts: readonly WriteAttempt[], durable: number): KeyDurabilityChecker {
  const checker = new KeyDurabilityChecker();
  for (const attempt of attempts) checker.attempted(attempt);
  checker.durable(durable);
  checker.crashed();
  return checker;
}

describe('after a restart, the durability checker accepts', () => {
  test('the acknowledged write, or a write that was attempted after it', () => {
    for (const stamp of [1, 2]) {
      assert.equal(crashedAfter([value(1, 1), value(2, 2)], 1).checkAfterRestart(shows(stamp), NOW), undefined);
    }
  });

  test('an absent key if no write was acknowledged', () => {
    assert.equal(new KeyDurabilityChecker().checkAfterRestart(undefined, NOW), undefined);
    assert.equal(crashedAfter([value(1, 1)], 0).checkAfterRestart(undefined, NOW), undefined);
  });

  test('an absent key after a deletion or an expiry, acknowledged or not', () => {
    for (const durable of [1, 2]) {
      assert.equal(crashedAfter([value(1, 1), deletion(2, 2)], durable).checkAfterRestart(undefined, NOW), undefined);
      assert.equal(crashedAfter([value(1, 1), value(2, 2, NOW)], durable).checkAfterRestart(undefined, NOW), undefined);
    }
  });

  test('an expired version that reads as absent, at or after its expiry time', () => {
    assert.equal(crashedAfter([value(1, 1, NOW)], 1).checkAfterRestart(showsDead(1), NOW), undefined);
    assert.equal(crashedAfter([value(1, 1, NOW)], 1).checkAfterRestart(showsDead(1), NOW + 1), undefined);
  });
});

describe('after a restart, the durability checker reports', () => {
  test('an acknowledged write that is missing or replaced by an older one', () => {
    assert.match(
      String(crashedAfter([value(1, 1)], 1).checkAfterRestart(undefined, NOW)),
      /absent, but write 0 .* was promised/,
    );
    assert.match(
      String(crashedAfter([value(1, 1), value(2, 2)], 2).checkAfterRestart(shows(1), NOW)),
      /shows write 0 .* but write 1/,
    );
  });

  test('a value that an acknowledged deletion had removed', () => {
    assert.match(
      String(crashedAfter([value(1, 1), deletion(2, 2)], 2).checkAfterRestart(shows(1), NOW)),
      /but write 1 .* was promised/,
    );
  });

  test('a timestamp that no write had, or a value that does not match its timestamp', () => {
    assert.match(
      String(crashedAfter([value(1, 1)], 1).checkAfterRestart(shows(7), NOW)),
      /stamp 7, which was never written/,
    );
    assert.match(String(crashedAfter([value(1, 1)], 1).checkAfterRestart(shows(1, 'other'), NOW)), /answers other/);
  });

  test('a rejected write that is readable, even if a successful write reused its batch number', () => {
    const checker = new KeyDurabilityChecker();
    checker.attempted(value(1, 1));
    checker.refused(1);
    checker.attempted(value(2, 1));
    checker.durable(1);
    checker.crashed();
    assert.match(String(checker.checkAfterRestart(shows(1), NOW)), /refused or lost before/);
  });

  test('a write that reappears after an earlier restart had lost it', () => {
    const checker = crashedAfter([value(1, 1), value(2, 2)], 1);
    assert.equal(checker.checkAfterRestart(shows(1), NOW), undefined);
    checker.crashed();
    assert.match(String(checker.checkAfterRestart(shows(2), NOW)), /refused or lost before/);
  });

  test('a write that disappears after it had survived an earlier restart', () => {
    const checker = crashedAfter([value(1, 1), value(2, 2)], 1);
    assert.equal(checker.checkAfterRestart(shows(2), NOW), undefined);
    checker.crashed();
    assert.match(String(checker.checkAfterRestart(shows(1), NOW)), /but write 1 .* was promised/);
  });

  test('a value that is absent before its expiry time, or readable after it', () => {
    assert.match(
      String(crashedAfter([value(1, 1, NOW + 1)], 1).checkAfterRestart(showsDead(1), NOW)),
      /answers undefined/,
    );
    assert.match(String(crashedAfter([value(1, 1, NOW)], 1).checkAfterRestart(shows(1), NOW)), /answers v1/);
    assert.match(String(crashedAfter([value(1, 1, NOW + 1)], 1).checkAfterRestart(undefined, NOW)), /absent/);
  });
});

describe('the durability checker on a running node', () => {
  test('requires a read to return the newest write that was not rejected', () => {
    const checker = new KeyDurabilityChecker();
    checker.attempted(value(1, 1));
    checker.attempted(value(2, 1));
    assert.equal(checker.checkRead(shows(2), NOW, false), undefined);
    assert.match(String(checker.checkRead(shows(1), NOW, false)), /but write 1/, 'a stale read');
    assert.match(String(checker.checkRead(undefined, NOW, false)), /absent/);
    checker.refused(1);
    assert.equal(checker.checkRead(undefined, NOW, true), undefined);
    assert.match(String(checker.checkRead(shows(2), NOW, true)), /refused/);
  });

  test('reports the loss of a previously read value in a crash only if that read had waited for a disk sync', () => {
    for (const durable of [true, false]) {
      const checker = new KeyDurabilityChecker();
      checker.attempted(value(1, 1));
      assert.equal(checker.checkRead(shows(1), NOW, durable), undefined);
      checker.crashed();
      assert.equal(checker.checkAfterRestart(undefined, NOW) === undefined, !durable);
    }
  });
});

test('the durability checker accepts a purged expired value even after the wall clock has moved back', () => {
  const checker = crashedAfter([value(1, 1, NOW)], 1);
  assert.equal(checker.checkAfterRestart(showsDead(1), NOW), undefined);
  checker.crashed();
  assert.equal(checker.checkAfterRestart(undefined, NOW - 500), undefined);
});

describe('the durability checker for snapshots', () => {
  test('allows an acknowledged value to be missing once it has expired, even if the clock then moves back', () => {
    const checker = crashedAfter([value(1, 1, NOW)], 1);
    assert.deepEqual(checker.durableWrite(NOW - 1), { attempt: value(1, 1, NOW), mayBeForgotten: false });
    assert.equal(checker.durableWrite(NOW)?.mayBeForgotten, true);
    // Once an expired value has been purged, setting the wall clock back does not restore it.
    assert.equal(checker.durableWrite(NOW - 1)?.mayBeForgotten, true);
  });

  test('allows a snapshot to omit a tombstone or an unacknowledged write', () => {
    assert.equal(crashedAfter([deletion(1, 1)], 1).durableWrite(NOW)?.mayBeForgotten, true);
    assert.equal(crashedAfter([value(1, 1)], 0).durableWrite(NOW), undefined);
  });
});
