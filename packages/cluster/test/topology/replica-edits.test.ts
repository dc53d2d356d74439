/**
 * Tests replica edits: their effect on replica states and on a partition's placement version, and which edits are
 * rejected.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { changeMember } from '../../src/topology/edits.ts';
import { changeReplicas, type ReplicaEdit } from '../../src/topology/replica-edits.ts';
import { TopologyError, type PartitionPlacement, type Topology } from '../../src/topology/topology.ts';
import { clusterOf, classWithReplicas, member } from '../support/random-clusters.ts';

const AT = { placementClass: 'class', partition: 1 } as const;

/**
 * Builds a topology of five members and two partitions. Members 1, 2 and 3 hold the replicas of the second partition.
 */
function five(): Topology {
  const members = ['a', 'b', 'c', 'd', 'e'].map((id, at) => member(id, at + 1));
  const replicas: ReplicaEdit[] = [1, 2, 3].map((to) => ({ ...AT, kind: 'add', to }));
  return changeReplicas(clusterOf(members, 1, classWithReplicas(3)), replicas);
}

function placementOf(topology: Topology, partition = 1): PartitionPlacement | undefined {
  return topology.classes[0]?.placements[partition];
}

function after(...edits: ReplicaEdit[]): { number: number | undefined; replicas: string } {
  const placement = placementOf(changeReplicas(five(), edits));
  const replicas = placement?.replicas.map(
    ({ actor, rebuilding, counted }) => `${actor}${rebuilding ? '?' : ''}${counted ? '' : '+'}`,
  );
  return { number: placement?.number, replicas: replicas?.join(' ') ?? '' };
}

test('the first replicas of a new partition count for quorums at once, without being rebuilt', () => {
  assert.deepEqual(placementOf(five()), {
    number: 1,
    replicas: [1, 2, 3].map((actor) => ({ actor, rebuilding: false, counted: true })),
  });
  assert.deepEqual(placementOf(five(), 0), { number: 0, replicas: [] });
});

test("each kind of replica edit yields the expected replica list, and increments the list's version", () => {
  assert.deepEqual(after({ ...AT, kind: 'switch', from: 2, to: 4 }), { number: 2, replicas: '1 4 3' });
  assert.deepEqual(after({ ...AT, kind: 'replace', from: 2, to: 4 }), { number: 2, replicas: '1 4? 3' });
  assert.deepEqual(after({ ...AT, kind: 'add', to: 4 }), { number: 2, replicas: '1 2 3 4?+' });
  assert.deepEqual(after({ ...AT, kind: 'drop', from: 1 }), { number: 2, replicas: '2 3' });
  assert.deepEqual(after({ ...AT, kind: 'rebuilding', actor: 3 }), { number: 2, replicas: '1 2 3?' });
  assert.deepEqual(after({ ...AT, kind: 'order', actors: [3, 1, 2] }), { number: 2, replicas: '3 1 2' });
});

test('a replica stays marked as rebuilding when it moves to another node, until its rebuild completes', () => {
  const rebuilding: ReplicaEdit = { ...AT, kind: 'rebuilding', actor: 3 };
  assert.deepEqual(after(rebuilding, { ...AT, kind: 'switch', from: 3, to: 5 }), { number: 2, replicas: '1 2 5?' });
  assert.deepEqual(after(rebuilding, { ...AT, kind: 'filled', actor: 3 }), { number: 2, replicas: '1 2 3' });
});

test("a change with several edits to one partition increments only that partition's replica set version, once", () => {
  const topology = changeReplicas(five(), [
    { ...AT, kind: 'add', to: 4 },
    { ...AT, kind: 'drop', from: 1 },
  ]);
  assert.equal(placementOf(topology)?.number, 2);
  assert.equal(placementOf(topology, 0)?.number, 0);
  assert.equal(topology.epoch, five().epoch + 1);
});

test('an invalid replica edit is rejected with the partition and the reason', () => {
  const refuses = (why: RegExp, ...edits: ReplicaEdit[]): void =>
    assert.throws(
      () => changeReplicas(five(), edits),
      (error) => error instanceof TopologyError && why.test(error.message),
    );
  refuses(/class class, partition 1, drop: node 5 holds no replica/, { ...AT, kind: 'drop', from: 5 });
  refuses(/actor 9 is not a member/, { ...AT, kind: 'add', to: 9 });
  refuses(/no such partition/, { ...AT, partition: 2, kind: 'add', to: 4 });
  refuses(/no placement class "other"/, { ...AT, placementClass: 'other', kind: 'add', to: 4 });
  refuses(/must list each replica exactly once/, { ...AT, kind: 'order', actors: [1, 2, 2] });
  refuses(/must list each replica exactly once/, { ...AT, kind: 'order', actors: [1, 2] });
  refuses(/two replicas on host host-a/, { ...AT, kind: 'add', to: 1 });
  refuses(/it is the last replica/, ...[1, 2, 3].map((from): ReplicaEdit => ({ ...AT, kind: 'drop', from })));
  const leaving = changeMember(five(), 4, { state: 'leaving' });
  assert.throws(
    () => changeReplicas(leaving, [{ ...AT, kind: 'add', to: 4 }]),
    /d is leaving and cannot receive replicas/,
  );
});
