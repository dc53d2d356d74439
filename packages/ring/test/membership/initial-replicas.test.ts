import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTopology } from '@torc/cluster/topology/codec';
import { memberOf } from '@torc/cluster/topology/topology';
import { encodeTopology, firstTopology } from '@torc/ring/membership/first-topology';
import { parseReplicationFactor, replicaShortage, unknownDcProblem } from '@torc/ring/membership/initial-replicas';
import { initialShardingLayouts } from '@torc/ring/membership/initial-sharding-layouts';

const MEMBERS = ['a', 'b', 'c'].flatMap((dc) =>
  [1, 2, 3].map((n) => ({ id: `${dc}${n}`, host: `${dc}${n}`, rack: 'r', dc, weight: 1 })),
);

test("both layouts get each data centre's replicas, and no data centre has a majority of the voters", () => {
  const options = { replicas: parseReplicationFactor('a=1,b=2,c=2'), partitionBits: 3, unsharded: [1] };
  const topology = decodeTopology(encodeTopology(firstTopology('id', MEMBERS, options)));
  const dcsOf = (actors: readonly number[]): string =>
    actors
      .map((actor) => memberOf(topology, actor)?.dc ?? '')
      .sort()
      .join('');
  assert.equal(topology.classes.length, 2);
  for (const { replicas } of topology.classes.flatMap(({ placements }) => placements))
    assert.equal(dcsOf(replicas.map(({ actor }) => actor)), 'abbcc');
  assert.equal(dcsOf(topology.voters), 'abbcc');
});

test('database 0 starts sharded only if there are more members than replicas', () => {
  const replicas = parseReplicationFactor('5');
  assert.ok(initialShardingLayouts({ replicas }, MEMBERS.slice(0, 5)).unsharded.includes(0));
  assert.ok(!initialShardingLayouts({ replicas }, MEMBERS.slice(0, 6)).unsharded.includes(0));
});

test('with replicas per data centre, database 0 starts sharded only if one of them has more members', () => {
  const isSharded = (factor: string): boolean =>
    !initialShardingLayouts({ replicas: parseReplicationFactor(factor) }, MEMBERS).unsharded.includes(0);
  assert.equal(isSharded('a=3,b=3'), false);
  assert.equal(isSharded('a=2,b=4,c=4'), true);
});

test('only a sole founder may name data centres without members, and it must name its own', () => {
  const replicas = parseReplicationFactor('a=2,x=1');
  assert.match(unknownDcProblem(MEMBERS, replicas) ?? '', /names x, but .* only in a, b, c/);
  assert.equal(unknownDcProblem([{ dc: 'a' }], replicas), undefined);
  assert.match(unknownDcProblem([{ dc: 'b' }], replicas) ?? '', /names a, x/);
});

test('a shortage counts hosts, in each data centre', () => {
  assert.equal(replicaShortage(MEMBERS, parseReplicationFactor('9')), undefined);
  assert.match(replicaShortage(MEMBERS, parseReplicationFactor('a=1,b=4')) ?? '', /data centre b has 3 of 4/);
  assert.match(replicaShortage([...MEMBERS, ...MEMBERS], parseReplicationFactor('10')) ?? '', /ring has 9 of 10/);
});
