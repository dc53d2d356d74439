/** Tests the history that records each client operation and its outcome. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compareHistoryMoments, describeOperation, History } from '../../src/checkers/history.ts';

test('an operation has the outcome unknown if it has no reply, or if its reply says unknown', () => {
  const history = new History();
  const first = history.invoke('a', 'k', { kind: 'write', value: '1' }, 5);
  const second = history.invoke('b', 'k', { kind: 'read' }, 5);
  history.reply(second, { outcome: 'applied', returned: '1' }, 7);
  const [write, read] = history.operations();
  assert.equal(write?.reply.outcome, 'unknown');
  assert.equal(write?.replied, undefined);
  assert.equal(read?.replied?.atMs, 7);
  history.reply(first, { outcome: 'unknown' }, 9);
  assert.equal(history.operations()[0]?.reply.outcome, 'unknown');
});

test('events within one millisecond are ordered as they were recorded', () => {
  const history = new History();
  const id = history.invoke('a', 'k', { kind: 'read' }, 5);
  history.reply(id, { outcome: 'applied' }, 5);
  history.invoke('a', 'k', { kind: 'read' }, 5);
  const [first, second] = history.operations();
  assert.ok(first?.replied !== undefined && second !== undefined);
  assert.ok(compareHistoryMoments(first.invoked, first.replied) < 0);
  assert.ok(compareHistoryMoments(first.replied, second.invoked) < 0);
});

test('the history throws on a second reply, a reply without an invocation, and time going backwards', () => {
  const history = new History();
  const id = history.invoke('a', 'k', { kind: 'read' }, 5);
  history.reply(id, { outcome: 'applied' }, 6);
  assert.throws(() => history.reply(id, { outcome: 'applied' }, 7), /one reply/);
  assert.throws(() => history.reply(9, { outcome: 'applied' }, 7), /was invoked/);
  assert.throws(() => history.invoke('a', 'k', { kind: 'read' }, 3), /go back/);
});

test('operations are grouped by key, and each is formatted as one line', () => {
  const history = new History();
  const request = { kind: 'compare-and-set', expected: undefined, value: '1' } as const;
  history.reply(history.invoke('a', 'x', request, 1), { outcome: 'rejected', conditionFailed: true }, 2);
  history.invoke('a', 'y', { kind: 'read-modify-write', value: undefined }, 3);
  assert.deepEqual([...history.byKey().keys()], ['x', 'y']);
  assert.deepEqual(history.operations().map(describeOperation), [
    '#0 a compare-and-set (absent) to 1 -> condition failed [1 ms, 2 ms]',
    '#1 a read-modify-write to (absent) -> unknown [3 ms, no reply]',
  ]);
});
