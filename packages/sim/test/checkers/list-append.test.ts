import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkListAppends, type ListAppendCall } from '../../src/checkers/list-append.ts';

type Lists = Record<string, string[]>;

/** Names in upper case append, and the others only read. */
function call(
  name: string,
  [sent, replied]: [number, number],
  reads: Lists = {},
  outcome: ListAppendCall['outcome'] = 'applied',
) {
  return { name, sent, replied, outcome, appends: name === name.toUpperCase(), reads: new Map(Object.entries(reads)) };
}

function verdict(final: Lists, ...calls: ListAppendCall[]) {
  return checkListAppends(calls, new Map(Object.entries(final))) ?? 'legal';
}

const BOTH = { x: ['A:x,y'], y: ['A:x,y'] };

test('a concurrent read may see all of a transaction or none of it, but not half', () => {
  assert.equal(verdict(BOTH, call('A', [1, 4]), call('r', [2, 3], BOTH)), 'legal');
  assert.equal(verdict(BOTH, call('A', [1, 4]), call('r', [2, 3], { x: [], y: [] })), 'legal');
  assert.match(verdict(BOTH, call('A', [1, 4]), call('r', [2, 3], { ...BOTH, y: [] })), /no serial order/);
});

test('two reads in a row may not see a transaction and then miss it', () => {
  const reads = [call('r', [2, 3], { x: BOTH.x }), call('s', [4, 5], { y: [] })];
  assert.match(verdict(BOTH, call('A', [1, 6]), ...reads), /no serial order/);
});

test('a read after an acknowledgement must see the transaction, unless its outcome is unknown', () => {
  assert.match(verdict(BOTH, call('A', [1, 2]), call('r', [3, 4], { x: [] })), /no serial order/);
  assert.equal(verdict(BOTH, call('A', [1, 2], {}, 'unknown'), call('r', [3, 4], { x: [] })), 'legal');
});

test('write skew, and appends in opposite orders, are violations', () => {
  const skewed = [call('A', [1, 3], { y: [] }), call('B', [2, 4], { x: [] })];
  assert.match(verdict({ x: ['A:x'], y: ['B:y'] }, ...skewed), /no serial order/);
  const crossed = { x: ['A:x,y', 'B:x,y'], y: ['B:x,y', 'A:x,y'] };
  assert.match(verdict(crossed, call('A', [1, 3]), call('B', [2, 4])), /no serial order/);
});

test('partial, repeated, lost, rejected and rolled-back appends are violations', () => {
  assert.equal(verdict({ ...BOTH, y: [] }, call('A', [1, 2], {}, 'unknown')), 'y has the append A:x,y 0 times');
  assert.equal(verdict({ x: ['A:x', 'A:x'] }, call('A', [1, 2])), 'x has the append A:x 2 times');
  assert.equal(verdict({ x: ['A:x'], y: ['A:y'] }, call('A', [1, 2])), 'A ran twice');
  assert.equal(verdict({}, call('A', [1, 2])), 'A was acknowledged, but is lost');
  assert.equal(verdict(BOTH, call('A', [1, 2], {}, 'rejected')), 'A was rejected, but has appended');
  assert.match(verdict({ x: [] }, call('r', [1, 2], { x: ['A:x'] })), /^r read A:x in x/);
});
