import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unshardedDatabases } from '@torc/cluster/topology/database-layout';
import { decodeTopology, encodeTopology } from '@torc/cluster/topology/codec';
import { hasGrowthLabel } from '@torc/cluster/layout/growth-label';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import { initialShardingLayouts, pinnedShardingLayoutConflict } from '@torc/ring/membership/initial-sharding-layouts';
import { firstTopology } from '@torc/ring/membership/first-topology';

const ALL = DEFAULT_BUCKETS.map(({ db }) => db);
const membersOf = (length: number) => Array.from({ length }, () => ({ dc: 'd' }));
const without = (...dbs: number[]): number[] => ALL.filter((db) => !dbs.includes(db));

test('every database starts unsharded, except database 0 in a ring with more members than replicas', () => {
  for (const count of [1, 2, 3])
    assert.deepEqual(initialShardingLayouts({}, membersOf(count)), { unsharded: ALL, hasGrowthLabel: true });
  assert.deepEqual(initialShardingLayouts({}, membersOf(4)), { unsharded: without(0), hasGrowthLabel: false });
});

test('a database that keeps concurrent values (siblings) starts sharded', () => {
  const buckets = DEFAULT_BUCKETS.map((one) => (one.db === 2 ? { ...one, conflict: 'siblings' as const } : one));
  assert.deepEqual(initialShardingLayouts({}, membersOf(3), buckets).unsharded, without(2));
});

test('listing some databases as sharded leaves the others with their default layout', () => {
  assert.deepEqual(initialShardingLayouts({ sharded: [5] }, membersOf(3)), {
    unsharded: without(5),
    hasGrowthLabel: true,
  });
  assert.deepEqual(initialShardingLayouts({ sharded: [0] }, membersOf(3)), {
    unsharded: without(0),
    hasGrowthLabel: false,
  });
});

test('an explicit list of unsharded databases overrides the defaults', () => {
  assert.deepEqual(initialShardingLayouts({ unsharded: [0, 3] }, membersOf(5)), {
    unsharded: [0, 3],
    hasGrowthLabel: false,
  });
  assert.deepEqual(initialShardingLayouts({ unsharded: [] }, membersOf(3)), { unsharded: [], hasGrowthLabel: false });
});

test('listing a database as both sharded and unsharded is reported as a conflict', () => {
  assert.match(
    pinnedShardingLayoutConflict({ sharded: [1, 2], unsharded: [2, 3] }) ?? '',
    /^database 2 is listed as both/,
  );
  assert.equal(pinnedShardingLayoutConflict({ sharded: [1], unsharded: [2] }), undefined);
});

test('the initial topology of a default ring has the label that earlier releases compute', () => {
  const members = ['a', 'b', 'c'].map((id) => ({ id, host: id, rack: 'r', dc: 'd', weight: 1 }));
  for (const [pins, expected] of [
    [{}, true],
    [{ unsharded: ALL }, false],
  ] as const) {
    const topology = decodeTopology(
      encodeTopology(firstTopology('id', members, initialShardingLayouts(pins, members))),
    );
    assert.deepEqual([unshardedDatabases(topology), hasGrowthLabel(topology, 0)], [ALL, expected]);
  }
});
