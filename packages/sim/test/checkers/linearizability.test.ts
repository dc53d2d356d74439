/**
 * Tests the linearizability checker on hand-written histories: it must report each anomaly, and accept valid histories.
 */
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { checkRegister, type ViolationExplanation } from '../../src/checkers/linearizability.ts';
import { isLinearizableByBruteForce } from './brute-force.ts';
import * as draft from './register-operations.ts';
import type { OperationSpec } from './register-operations.ts';

const { read, write, erase, swap, exchange, unknown, rejected, conditionFailed, buildHistory: operationsOf } = draft;

const LEGAL: Readonly<Record<string, readonly OperationSpec[]>> = {
  'an empty history': [],
  'a read of an absent key before any write': [read(undefined, 0, 1), write('1', 2, 3), read('1', 4, 5)],
  'a concurrent read of the old value': [write('1', 0, 1), write('2', 2, 9), read('1', 3, 4), read('2', 5, 6)],
  'a concurrent read of the new value': [write('1', 0, 1), write('2', 2, 9), read('2', 3, 4), read('2', 5, 6)],
  'concurrent writes in either order': [write('1', 0, 9), write('2', 1, 8), read('2', 10, 11)],
  'a write that a concurrent write replaces before any read': [
    write('1', 0, 1),
    write('2', 2, 20),
    write('3', 3, 30),
    read('3', 31, 32),
  ],
  'an unanswered write that is never read': [write('1', 0, 1), unknown(write('2', 2, 3)), read('1', 100, 101)],
  'an unanswered write that takes effect late': [
    write('1', 0, 1),
    unknown(write('2', 2, 3)),
    read('1', 50, 51),
    read('2', 100, 101),
  ],
  'an unanswered delete that takes effect late': [
    write('1', 0, 1),
    unknown(erase(2, 3)),
    read('1', 50, 51),
    read(undefined, 60, 61),
  ],
  'a rejected write that is never read': [write('1', 0, 1), rejected(write('2', 2, 3)), read('1', 4, 5)],
  'a chain of compare-and-sets': [write('1', 0, 1), swap('1', '2', 2, 9), swap('2', '3', 2, 9), read('3', 10, 11)],
  'an unanswered compare-and-set whose value a later one replaces': [
    write('1', 0, 1),
    unknown(swap('1', '2', 2, 3)),
    swap('2', '3', 40, 41),
    read('3', 50, 51),
  ],
  'a compare-and-set that fails before its expected value is written': [
    write('1', 0, 1),
    write('2', 2, 9),
    conditionFailed(swap('2', '3', 3, 4)),
    read('2', 10, 11),
  ],
  'a compare-and-set that fails because of an unanswered write that is never read': [
    write('1', 0, 1),
    unknown(write('2', 2, 3)),
    conditionFailed(swap('1', '3', 4, 5)),
  ],
  'two concurrent set-if-absent operations, of which one fails': [
    swap(undefined, '1', 0, 5),
    conditionFailed(swap(undefined, '2', 1, 4)),
    read('1', 6, 7),
  ],
  'a value deleted, created and deleted again': [
    write('1', 0, 1),
    erase(2, 3),
    swap(undefined, '2', 4, 5),
    exchange('2', undefined, 6, 7),
    read(undefined, 8, 9),
  ],
  'a read-modify-write that returns the old value': [write('1', 0, 1), exchange('1', '2', 2, 3), read('2', 4, 5)],
  'two writes in one millisecond, in recorded order': [write('1', 0, 0), write('2', 0, 0), read('2', 1, 1)],
};

const ILLEGAL: Readonly<Record<string, readonly OperationSpec[]>> = {
  'a stale read': [write('1', 0, 1), write('2', 2, 3), read('1', 4, 5)],
  'a read that is older than the read before it': [
    write('1', 0, 1),
    write('2', 2, 30),
    read('2', 3, 4),
    read('1', 5, 6),
  ],
  'a read that finds no value after an earlier read found one': [
    write('1', 0, 30),
    read('1', 3, 4),
    read(undefined, 5, 6),
  ],
  'a lost write': [write('1', 0, 1), read(undefined, 2, 3)],
  'two compare-and-sets that replace one value': [write('1', 0, 1), swap('1', '2', 2, 9), swap('1', '3', 2, 9)],
  'two read-modify-writes that replace one value': [
    write('1', 0, 1),
    exchange('1', '2', 2, 9),
    exchange('1', '3', 2, 9),
  ],
  'a compare-and-set that is applied twice': [
    write('1', 0, 1),
    swap('1', '2', 2, 3),
    write('3', 4, 5),
    read('3', 6, 7),
    read('2', 8, 9),
  ],
  'a delete that is applied twice': [
    write('1', 0, 1),
    erase(2, 3),
    write('2', 4, 5),
    read('2', 6, 7),
    read(undefined, 8, 9),
  ],
  'an unanswered write that is read and then disappears': [
    write('1', 0, 1),
    unknown(write('2', 2, 3)),
    read('2', 4, 5),
    read('1', 6, 7),
  ],
  'an unanswered write that is read, disappears and is read again': [
    unknown(write('1', 0, 1)),
    write('2', 2, 3),
    read('1', 4, 5),
    read('2', 6, 7),
    read('1', 8, 9),
  ],
  'an unanswered write that is read before it was invoked': [read('1', 0, 1), unknown(write('1', 2, 3))],
  'a read of a rejected write': [write('1', 0, 1), rejected(write('2', 2, 3)), read('2', 4, 5)],
  'a read of a value that was never written': [write('1', 0, 1), read('x', 2, 3)],
  'a read of a deleted value': [write('1', 0, 1), erase(2, 3), read('1', 4, 5)],
  'two set-if-absent operations that both succeed': [swap(undefined, '1', 0, 9), swap(undefined, '2', 0, 9)],
  'reads that see two concurrent writes in different orders': [
    write('1', 0, 50),
    write('2', 0, 50),
    read('1', 2, 3),
    read('2', 4, 5),
    read('1', 6, 7),
  ],
  'a compare-and-set that fails although its value matches': [write('1', 0, 1), conditionFailed(swap('1', '2', 2, 3))],
  'a set-if-absent that fails although the key is absent': [
    write('1', 0, 1),
    erase(2, 3),
    conditionFailed(swap(undefined, '2', 4, 5)),
    read(undefined, 6, 7),
  ],
  'two failed compare-and-sets that imply contradictory times for one write': [
    write('1', 0, 1),
    write('2', 2, 100),
    conditionFailed(swap('1', '3', 10, 20)),
    conditionFailed(swap('2', '4', 30, 40)),
  ],
  'two compare-and-sets that each expect the value of the other': [swap('2', '1', 0, 9), swap('1', '2', 0, 9)],
};

describe('the checker accepts as linearizable', () => {
  for (const [name, drafts] of Object.entries(LEGAL)) {
    test(name, () => {
      assert.equal(checkRegister(operationsOf(drafts)).verdict, 'legal');
      assert.ok(isLinearizableByBruteForce(operationsOf(drafts)));
    });
  }

  test('a read of the configured initial value, which no operation wrote', () => {
    const operations = operationsOf([read('0', 0, 1), write('1', 2, 3), read('1', 4, 5)]);
    assert.equal(checkRegister(operations, { initial: '0' }).verdict, 'legal');
    assert.equal(checkRegister(operations).verdict, 'illegal');
  });
});

describe('the checker rejects as not linearizable', () => {
  for (const [name, drafts] of Object.entries(ILLEGAL)) {
    test(name, () => {
      assert.equal(checkRegister(operationsOf(drafts)).verdict, 'illegal');
      assert.ok(!isLinearizableByBruteForce(operationsOf(drafts)));
    });
  }
});

function explanationOf(drafts: readonly OperationSpec[]): ViolationExplanation {
  const judged = checkRegister(operationsOf(drafts));
  assert.ok(judged.verdict === 'illegal');
  return judged.explanation;
}

describe('the explanation of a violation', () => {
  test('names the first impossible reply, the concurrent operations and the values that were possible', () => {
    const { last, overlapping, possible, prefix, text } = explanationOf([
      write('1', 0, 1),
      write('2', 2, 3),
      write('3', 4, 20),
      read('1', 5, 6),
      read('3', 30, 31),
    ]);
    assert.equal(last.id, 3);
    assert.deepEqual(
      overlapping.map(({ id }) => id),
      [2],
    );
    assert.deepEqual(new Set(possible), new Set(['2', '3']));
    assert.equal(prefix.length, 4);
    assert.match(text, /no order of the first 4 operations explains the reply to #3 c3 read -> applied, returned 1/);
  });

  test('omits the operations after the first impossible reply', () => {
    const { last, prefix } = explanationOf([write('1', 0, 1), read(undefined, 2, 3), read('x', 50, 51)]);
    assert.equal(last.id, 1);
    assert.equal(prefix.length, 2);
  });

  test('names both compare-and-sets that replaced the same value', () => {
    assert.match(
      explanationOf(ILLEGAL['two compare-and-sets that replace one value'] ?? []).text,
      /#1 and #2 each found/,
    );
  });
});

describe('limits and invalid input', () => {
  test('a search that exceeds its limits returns undecided', () => {
    const limits = { maxStates: 1, maxMemory: 1 };
    for (const name of ['a chain of compare-and-sets', 'a value deleted, created and deleted again']) {
      const drafts = [...(LEGAL[name] ?? []), write('x', 90, 91), write('y', 92, 93)];
      assert.equal(checkRegister(operationsOf(drafts), { limits }).verdict, 'undecided');
    }
  });

  test('the checker throws on a duplicate value, a duplicate timestamp, or operations on two keys', () => {
    assert.throws(() => checkRegister(operationsOf([write('1', 0, 1), write('1', 2, 3)])), /written once/);
    const [first] = operationsOf([write('1', 0, 1)]);
    assert.ok(first !== undefined);
    assert.throws(() => checkRegister([first, { ...first, request: { kind: 'read' } }]), /moment is different/);
    assert.throws(() => checkRegister([first, { ...first, key: 'other' }]), /one key/);
  });
});
