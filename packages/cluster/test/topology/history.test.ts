/** Tests that the topology history describes each change, and stays within its size limits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { addMember, doublePartitions, withNextEpoch, removeMember, setVoters } from '../../src/topology/edits.ts';
import { withHistoryEntry } from '../../src/topology/history.ts';
import { TOPOLOGY_LIMITS } from '../../src/topology/limits.ts';
import { changeReplicas } from '../../src/topology/replica-edits.ts';
import type { Topology } from '../../src/topology/topology.ts';
import { AUTHOR, SUCCESSOR_TOPOLOGY } from '../agreement/examples.ts';

const AT = { placementClass: 'two', partition: 0 };

function told(last: Topology, next: Topology): string | undefined {
  return withHistoryEntry(last, next, AUTHOR).history?.at(-1)?.text;
}

test('a history entry describes changes to members, voters, replicas and the partition count', () => {
  const placed = changeReplicas(SUCCESSOR_TOPOLOGY, [{ ...AT, kind: 'add', to: 1 }]);
  const added = changeReplicas(placed, [{ ...AT, kind: 'add', to: 2 }]);
  const filled = changeReplicas(added, [{ ...AT, kind: 'flag', actor: 1, rebuilding: true }]);
  assert.equal(told(placed, added), 'n2 gets 1 replica; 1 new placement number');
  assert.equal(told(added, filled), 'n1 rebuilds 1 replica');
  assert.equal(told(placed, setVoters(placed, [2])), 'voters: n2');
  assert.equal(told(placed, removeMember(placed, 2)), 'n2 has left');
  assert.equal(told(placed, doublePartitions(placed)), '4 partitions');
  assert.equal(told(placed, withNextEpoch(placed, {})), 'no changes');
});

test('long history entries are truncated, and the oldest are dropped at the limit', () => {
  let topology = SUCCESSOR_TOPOLOGY;
  for (let n = 0; n < 40; n += 1)
    topology = addMember(topology, { id: `m${n}`, host: 'h', rack: 'r', dc: 'd', weight: 1 });
  assert.match(told(SUCCESSOR_TOPOLOGY, topology) ?? '', /^m0 joins; .{242}\.\.\.$/);
  for (let n = 0; n < 70; n += 1) topology = withHistoryEntry(topology, withNextEpoch(topology, {}), AUTHOR);
  assert.equal(topology.history?.length, TOPOLOGY_LIMITS.history);
  assert.equal(topology.history.at(-1)?.epoch, topology.epoch);
});
