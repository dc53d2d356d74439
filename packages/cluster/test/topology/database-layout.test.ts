/**
 * Tests the partitions of unsharded databases in the topology: their placement, encoding, splits and size estimates.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { buildInitialTopology } from '@torc/sim/cluster/cluster-world';
import { planMemberChange } from '../../src/moves/change-plan.ts';
import { withUnshardedPlacementClass } from '../../src/layout/unsharded-class.ts';
import { hashRangeIdOf, partitionOfHashRange, childPartitionsOf } from '../../src/ring/doubling.ts';
import { firstPartitionOfPlacementClass } from '../../src/ring/partition-number.ts';
import { withLabel } from '../../src/topology/labels.ts';
import { decodeTopology, encodeTopology } from '../../src/topology/codec.ts';
import {
  databasesClosedForShardingChange,
  unshardedDatabases,
  withShardingLayout,
} from '../../src/topology/database-layout.ts';
import { doublePartitions, withNextEpoch } from '../../src/topology/edits.ts';
import {
  lastShardingLayoutSwitchOf,
  shardingLayoutChangeRequestsOf,
  SHARDING_LAYOUT_STAGING_CLASS,
} from '../../src/layout/change-state.ts';
import { placementClassNamed, type Topology, UNSHARDED_PLACEMENT_CLASS } from '../../src/topology/topology.ts';

const GIB = 2 ** 30;

function shardedRing(members: number): Topology {
  return buildInitialTopology({
    members: Array.from({ length: members }, (_, n) => ({
      id: `n${n + 1}`,
      host: `h${n + 1}`,
      rack: 'r',
      dc: 'd',
      weight: 1,
    })),
    partitionBits: 3,
    formats: 'voting',
    classes: [{ name: 'default', replicaCount: 3, replicaCountByDc: [] }],
    buckets: [0, 1, 2].map((db) => ({ name: `db${db}`, db, conflict: 'latest', placementClass: 'default' })),
  });
}

function ringOf(members: number): Topology {
  return withShardingLayout(withUnshardedPlacementClass(shardedRing(members)), [1, 2], 'unsharded');
}

test('unsharded databases are spread evenly over the members, and do not affect where sharded ones are placed', () => {
  const topology = ringOf(4);
  const { placements } = placementClassNamed(topology, UNSHARDED_PLACEMENT_CLASS);
  for (const { actor } of topology.members) {
    assert.equal(placements.filter(({ replicas }) => replicas[0]?.actor === actor).length, 4);
    assert.equal(placements.filter(({ replicas }) => replicas.some((one) => one.actor === actor)).length, 12);
  }
  assert.ok(placements.every(({ replicas }) => replicas.every(({ counted, rebuilding }) => counted && !rebuilding)));
  assert.deepEqual(
    placementClassNamed(topology, 'default').placements,
    placementClassNamed(shardedRing(4), 'default').placements,
  );
});

test('a version 4 topology is decoded from and encoded to the bytes of its fixture', () => {
  const bytes = new Uint8Array(readFileSync(new URL('../fixtures/topology-4', import.meta.url)));
  const read = decodeTopology(bytes);
  assert.deepEqual(
    [bytes[8], unshardedDatabases(read), databasesClosedForShardingChange(read)],
    [4, [1, 2], { databases: [0, 2] }],
  );
  assert.deepEqual(encodeTopology(withLabel(ringOf(4), 'databases-closed', '0 2@a')), bytes);
});

for (const [fixture, formatNumber, before] of [
  ['topology-5', 5, ringOf(4)],
  ['topology-5-sharded', 2, shardedRing(4)],
] as const) {
  test(`a release 0.2 topology file with format number ${formatNumber} decodes and re-encodes identically`, () => {
    const bytes = new Uint8Array(readFileSync(new URL(`../fixtures/${fixture}`, import.meta.url)));
    const topology: Topology = { ...before, allowsCollections: true };
    const read = decodeTopology(bytes);
    assert.deepEqual([bytes[8], read.formatNumber, read], [5, formatNumber, topology]);
    assert.deepEqual(encodeTopology(topology), bytes);
  });
}

test('a version 6 topology in the middle of sharding a database decodes from and encodes to its fixture', () => {
  const bytes = new Uint8Array(readFileSync(new URL('../fixtures/topology-6', import.meta.url)));
  const read = decodeTopology(bytes);
  assert.deepEqual(
    [
      bytes[8],
      read.buckets[1]?.placementClass,
      shardingLayoutChangeRequestsOf(read),
      lastShardingLayoutSwitchOf(read)?.db,
    ],
    [6, SHARDING_LAYOUT_STAGING_CLASS, [{ db: 1, layout: 'sharded' }], 1],
  );
  assert.deepEqual(encodeTopology(read), bytes);
});

test('setting allowsCollections changes only the version byte and checksum of an encoded topology', () => {
  for (const before of [shardedRing(3), ringOf(3)]) {
    const after: Topology = { ...before, allowsCollections: true };
    const bytes = encodeTopology(after);
    assert.deepEqual([bytes[8], decodeTopology(bytes)], [5, after]);
    assert.deepEqual(bytes.slice(9, -4), encodeTopology(before).slice(9, -4));
  }
});

test('a topology with unsharded databases is rejected if its format version is below 5', () => {
  assert.throws(() => withNextEpoch(ringOf(3), { formatNumber: 4 }), /too old for unsharded databases/);
});

test('doubling the partitions does not split or move the partition of an unsharded database', () => {
  const [before, after] = [ringOf(3), doublePartitions(ringOf(3))].map((one) =>
    placementClassNamed(one, UNSHARDED_PLACEMENT_CLASS),
  );
  assert.deepEqual(after?.homes, before?.homes);
  assert.deepEqual(
    after?.placements.map(({ replicas }) => replicas),
    before?.placements.map(({ replicas }) => replicas),
  );
  const partition = firstPartitionOfPlacementClass(1, true) + 2;
  assert.deepEqual(childPartitionsOf(partition, 2), [partition]);
  assert.equal(partitionOfHashRange(hashRangeIdOf(partition, 3), 9), partition);
});

test('a membership change plan uses the actual size of an unsharded database that moves', () => {
  const topology = ringOf(4);
  const holders =
    placementClassNamed(topology, UNSHARDED_PLACEMENT_CLASS).placements[1]?.replicas.map(({ actor }) => `n${actor}`) ??
    [];
  const stocksWith = (freeBytes: number) =>
    new Map(
      topology.members.map(({ id }) => {
        const storedBytes = holders.includes(id) ? 10 * GIB : 0;
        return [id, { storedBytes, freeBytes, unshardedBytes: new Map([[1, storedBytes]]) }];
      }),
    );
  const request = { kind: 'remove', node: holders[0] as string } as const;
  assert.equal(planMemberChange(topology, request, stocksWith(20 * GIB)).bytes, 10 * GIB);
  assert.throws(() => planMemberChange(topology, request, stocksWith(11 * GIB)), /would receive 10240 MiB/);
});
