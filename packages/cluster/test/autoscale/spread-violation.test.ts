import assert from 'node:assert/strict';
import { test } from 'node:test';
import { replicaSpreadViolationOnRemoval } from '../../src/autoscale/spread-violation.ts';
import { addMember, bootstrap, changeMember, type NewMember } from '../../src/topology/edits.ts';
import type { Topology } from '../../src/topology/topology.ts';

/** Builds a topology with one member per letter of `racks`. The letter names the member's rack. */
function ringOf(racks: string): Topology {
  const memberAt = (at: number): NewMember => ({
    id: `n${at}`,
    dc: 'd',
    rack: racks[at] ?? '',
    host: `h${at}`,
    weight: 100,
  });
  const classes = [{ name: 'main', replicaCount: 3, replicaCountByDc: [] }];
  let ring = bootstrap({
    clusterId: 'c',
    formatNumber: 1,
    partitionBits: 4,
    member: memberAt(0),
    classes,
    buckets: [],
  });
  for (let at = 1; at < racks.length; at += 1) {
    ring = changeMember(addMember(ring, memberAt(at)), ring.nextActor, { state: 'active' });
  }
  return ring;
}

test('removing a node is reported as a violation if it would newly put two replicas of a partition in one rack', () => {
  assert.equal(
    replicaSpreadViolationOnRemoval(ringOf('aabc'), 'n3'),
    'class main: 3 replicas of a partition are in only 2 racks',
  );
  for (const racks of ['abcc', 'aaaa', 'aabb'])
    assert.equal(replicaSpreadViolationOnRemoval(ringOf(racks), 'n3'), undefined, racks);
});
