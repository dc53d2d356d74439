/** Tests topology edits: each increments the epoch, and an invalid one is rejected with a reason. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  addMember,
  bootstrap,
  changeMember,
  doublePartitions,
  putPlacementClass,
  removeMember,
  setVoters,
  withNextEpoch,
} from '../../src/topology/edits.ts';
import { requireValidTopology, validationErrorsOf } from '../../src/topology/validation.ts';
import { TopologyError, type Topology, type Bucket } from '../../src/topology/topology.ts';
import { withPlannedReplicas } from '../support/changes.ts';
import { clusterOf, classWithReplicas, member } from '../support/random-clusters.ts';

const PLACE = { host: 'h1', rack: 'r1', dc: 'd1', weight: 100 };

function fresh(): Topology {
  return bootstrap({
    clusterId: 'c1',
    formatNumber: 1,
    partitionBits: 2,
    member: { id: 'n1', ...PLACE },
    classes: [classWithReplicas(3, 'three')],
    buckets: [{ name: 'default', db: 0, conflict: 'latest', placementClass: 'three' }],
  });
}

function three(): Topology {
  return withPlannedReplicas(clusterOf([member('a', 1), member('b', 2), member('c', 3)], 2, classWithReplicas(3)));
}

function refuses(edit: () => Topology, why: RegExp): void {
  assert.throws(edit, (error) => error instanceof TopologyError && why.test(error.message));
}

test('a bootstrapped topology has one active, voting member and no replicas', () => {
  const topology = fresh();
  assert.equal(topology.epoch, 1);
  assert.deepEqual(topology.voters, [1]);
  assert.deepEqual(topology.members, [{ id: 'n1', ...PLACE, actor: 1, state: 'active' }]);
  assert.deepEqual(
    topology.classes[0]?.placements,
    Array.from({ length: 4 }, () => ({ number: 0, replicas: [] })),
  );
});

test('every edit increments the epoch and leaves the previous topology unchanged', () => {
  const before = fresh();
  const copy = structuredClone(before);
  const after = [
    addMember(before, { id: 'n2', ...PLACE }),
    changeMember(before, 1, { weight: 7 }),
    setVoters(before, [1]),
    putPlacementClass(before, classWithReplicas(1, 'one')),
    doublePartitions(before),
  ];
  for (const one of after) assert.equal(one.epoch, 2);
  assert.deepEqual(before, copy);
});

test('the numeric id of a removed member is not reused', () => {
  const two = addMember(fresh(), { id: 'n2', ...PLACE });
  const again = addMember(removeMember(two, 2), { id: 'n2', ...PLACE });
  assert.deepEqual(
    again.members.map(({ actor }) => actor),
    [1, 3],
  );
});

test('a member that is a voter or holds replicas cannot be removed', () => {
  refuses(() => removeMember(three(), 1), /a is a voter/);
  refuses(() => removeMember(three(), 2), /b still holds replicas of placement class class/);
  refuses(() => removeMember(three(), 9), /actor 9 is not a member/);
});

test("the children of a split partition inherit its replicas, with the replica set's version incremented", () => {
  const before = three();
  const after = doublePartitions(before);
  assert.equal(after.partitionBits, 3);
  for (const [partition, placement] of (after.classes[0]?.placements ?? []).entries()) {
    const parent = before.classes[0]?.placements[partition >>> 1];
    assert.deepEqual(placement, { number: (parent?.number ?? 0) + 1, replicas: parent?.replicas });
  }
  refuses(() => doublePartitions({ ...fresh(), partitionBits: 14 }), /maximum of 16384 partitions/);
});

test('an edit that would make the topology invalid is rejected with the reason', () => {
  refuses(() => addMember(fresh(), { id: 'n1', ...PLACE }), /two members are called n1/);
  refuses(() => addMember(fresh(), { id: 'n 2', ...PLACE }), /"n 2" is not a valid node/);
  refuses(() => addMember(fresh(), { id: 'n2', ...PLACE, rack: 'r2' }), /share host h1 but differ in rack/);
  refuses(() => addMember(fresh(), { id: 'n2', ...PLACE, weight: 1.5 }), /1.5 is not a valid weight/);
  refuses(() => changeMember(three(), 1, { host: 'host-b' }), /two replicas on host host-b/);
  refuses(() => changeMember(three(), 1, { state: 'joining' }), /still joining, so it must not hold a replica/);
  refuses(() => setVoters(fresh(), []), /0 voters/);
  refuses(() => setVoters(fresh(), [2]), /voter 2 is not a member/);
  refuses(() => setVoters(three(), [1, 1]), /contain a duplicate/);
  refuses(() => putPlacementClass(fresh(), classWithReplicas(16, 'many')), /requests 16 replicas/);
  refuses(
    () => putPlacementClass(fresh(), { name: 'x', replicaCount: 3, replicaCountByDc: [{ dc: 'd1', replicaCount: 2 }] }),
    /add up to 2 instead of 3/,
  );
  refuses(
    () => withBucket({ name: 'x', db: 1, conflict: 'latest', placementClass: 'no' }),
    /unknown placement class: "no"/,
  );
  refuses(() => withBucket({ name: 'default', db: 1, conflict: 'latest', placementClass: 'three' }), /two buckets/);
  refuses(
    () => withBucket({ name: 'x', db: 0xff00, conflict: 'latest', placementClass: 'three' }),
    /65280 is not a valid database number/,
  );
});

test('validation describes each problem of an invalid topology', () => {
  const sound = three();
  assert.deepEqual(validationErrorsOf(sound), []);
  const broken: readonly [Partial<Topology>, RegExp][] = [
    [{ epoch: 0 }, /0 is not a valid epoch/],
    [{ epoch: 2 ** 53 }, /is not a valid epoch/],
    [{ clusterId: '' }, /is not a valid cluster id/],
    [{ nextActor: 3 }, /numeric id 3 of c is not below the next/],
    [{ members: sound.members.toReversed() }, /members are not sorted/],
    [{ partitionBits: 3 }, /4 placements for 8 partitions/],
    [{ members: sound.members.slice(1), voters: [2] }, /belongs to no member/],
  ];
  for (const [change, why] of broken) {
    assert.match(validationErrorsOf({ ...sound, ...change }).join(), why);
    refuses(() => requireValidTopology({ ...sound, ...change }), why);
  }
});

function withBucket(bucket: Bucket): Topology {
  return withNextEpoch(fresh(), { buckets: [...fresh().buckets, bucket] });
}
