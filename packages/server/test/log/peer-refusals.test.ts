/** Tests that a refused peer which keeps reconnecting does not flood the log. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { peerRefusalLogger } from '../../src/log/peer-refusals.ts';
import { LogLines } from './log-lines.ts';

test('a refused peer is logged once in ten seconds, with the count of suppressed refusals', () => {
  const lines = new LogLines();
  let nowMs = 0;
  const refused = peerRefusalLogger(lines.log, () => nowMs);
  for (; nowMs <= 10_000; nowMs += 1000) refused({ node: 'n9' }, 'another-cluster');
  assert.deepEqual(lines.take(), [
    { event: 'peer-refused', peer: 'n9', why: 'another-cluster', untold: 0 },
    { event: 'peer-refused', peer: 'n9', why: 'another-cluster', untold: 9 },
  ]);
});
