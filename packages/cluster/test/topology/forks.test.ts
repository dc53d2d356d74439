/** Tests which side of a fork a join keeps. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { removeMember, withNextEpoch } from '../../src/topology/edits.ts';
import { joinForkedTopologies } from '../../src/topology/forks.ts';
import { withHistoryEntry } from '../../src/topology/history.ts';
import type { Topology } from '../../src/topology/topology.ts';
import { SUCCESSOR_TOPOLOGY } from '../agreement/examples.ts';

function changedAt(wallMs: number, last: Topology, next: Topology = withNextEpoch(last, {})): Topology {
  return withHistoryEntry(last, next, { by: 'n1', wallMs });
}

test('a join keeps the side that has removed a member, even if it changed later', () => {
  const earlier = changedAt(1000, SUCCESSOR_TOPOLOGY);
  const later = changedAt(2000, SUCCESSOR_TOPOLOGY, removeMember(SUCCESSOR_TOPOLOGY, 2));
  assert.deepEqual(joinForkedTopologies(earlier, later)?.members, later.members);
  assert.deepEqual(joinForkedTopologies(later, earlier), joinForkedTopologies(earlier, later));
});

test('a false ring that has repeated the hand-over to the voters is not joined with the real one', () => {
  const first: Topology = { ...SUCCESSOR_TOPOLOGY, formatNumber: 1, history: [] };
  const [real, repeated] = [changedAt(1000, first), changedAt(2000, first)];
  assert.equal(joinForkedTopologies(repeated, changedAt(1500, real)), undefined);
  assert.equal(joinForkedTopologies(real, repeated), undefined);
});
