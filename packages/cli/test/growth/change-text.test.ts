/** The text that reports the end of a membership change. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { MembershipChangeStatus } from '@torc/server/status';
import { changeResultText } from '../../src/membership-changes/change-text.ts';

function resultOf(text: string): string {
  const change = { id: 2, kind: 'rebalance', state: 'done', replicas: 256, bytes: 0, beganMs: 0, endedMs: 1000 };
  const subject = { node: null, replacement: null, weight: null };
  return changeResultText({ ...(change as MembershipChangeStatus), ...subject, log: [{ timeMs: 1000, text }] });
}

test('a rebalance that skipped a receiver reports that instead of the planned totals', () => {
  assert.match(resultOf('done'), /is done: 256 replicas/);
  const outcome = 'done, but unreachable members get their replicas only when they return: n4';
  assert.equal(resultOf(outcome), `Change 2 (rebalance) is ${outcome}.`);
});
