/** Tests the causality checker on hand-written histories. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Dot } from '@torc/base/record/dot';
import { CausalHistory, formatDot } from '../../src/checkers/causal-history.ts';

const dot = (actor: number, stamp: number): Dot => ({ actor, stamp });
const D1 = dot(1, 1);
const D2 = dot(1, 2);
const D3 = dot(2, 3);
const D4 = dot(3, 4);
const D5 = dot(1, 5);

function seen(...dots: readonly Dot[]): Set<string> {
  return new Set(dots.map(formatDot));
}

/** Builds a history of five writes: D2 follows D1, D3 and D4 follow D2 concurrently, and D5 follows both. */
function example(): CausalHistory {
  const history = new CausalHistory();
  history.wrote(D1, seen());
  history.wrote(D2, seen(D1));
  history.wrote(D3, seen(D1, D2));
  history.wrote(D4, seen(D1, D2));
  history.wrote(D5, seen(D1, D2, D3, D4));
  return history;
}

function verdict(received: readonly Dot[], shown: readonly Dot[]): readonly string[] {
  const history = example();
  history.check(
    'a replica',
    seen(...received),
    shown.map((each) => ({ dot: each })),
  );
  return history.violations;
}

test('the causality checker accepts a replica that has exactly the versions that no write has superseded', () => {
  assert.deepEqual(verdict([], []), []);
  assert.deepEqual(verdict([D1], [D1]), []);
  assert.deepEqual(verdict([D1, D2], [D2]), []);
  assert.deepEqual(verdict([D1, D2, D3, D4], [D3, D4]), []);
  assert.deepEqual(verdict([D1, D2, D3, D4, D5], [D5]), []);
});

test('the causality checker reports a sibling that disappears although no later writer had seen it', () => {
  assert.deepEqual(verdict([D1, D2, D3, D4], [D3]), ['a replica lost 3@4, although no later writer had seen it']);
  assert.deepEqual(verdict([D1, D2, D3, D4], []).length, 2);
  assert.deepEqual(verdict([D1], []), ['a replica lost 1@1, although no later writer had seen it']);
});

test('the causality checker accepts a replica that keeps a superseded version beside its successor', () => {
  assert.deepEqual(verdict([D1, D2], [D1, D2]), []);
});

test('the causality checker reports a version that was never written', () => {
  assert.deepEqual(verdict([D1], [D1, dot(9, 9)]), ['a replica shows 9@9, which was never written']);
});

test('the causality checker reports two writes that have the same dot (node and counter)', () => {
  const history = example();
  history.wrote(D3, seen());
  assert.deepEqual(history.violations, ['the dot 2@3 was assigned twice']);
});

test('the causal closure of a version includes every write that its writer had seen', () => {
  const history = example();
  assert.deepEqual(history.closure([formatDot(D3)]), seen(D3, D1, D2));
  assert.deepEqual(history.current(history.closure([formatDot(D3), formatDot(D4)])), seen(D3, D4));
  assert.deepEqual(history.current(history.closure([formatDot(D5)])), seen(D5));
});
