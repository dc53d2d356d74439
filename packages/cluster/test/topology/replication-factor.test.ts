import assert from 'node:assert/strict';
import { test } from 'node:test';
import { formatReplicationFactor, parseReplicationFactor } from '@torc/cluster/topology/replication-factor';

test('a replication factor is a total, or a count for each data centre in any order', () => {
  assert.deepEqual(parseReplicationFactor('5'), { replicaCount: 5, replicaCountByDc: [] });
  assert.deepEqual(parseReplicationFactor('west=2, east=3'), {
    replicaCount: 5,
    replicaCountByDc: [
      { dc: 'east', replicaCount: 3 },
      { dc: 'west', replicaCount: 2 },
    ],
  });
  for (const text of ['1', '15', 'east=3', 'east=8,west=7'])
    assert.equal(formatReplicationFactor(parseReplicationFactor(text)), text);
});

test('an invalid replication factor is refused with what was expected', () => {
  for (const text of ['', '0', '16', '-1', '2.5', '1e1', 'east', '3,2', '=3', 'a=', 'a=0', 'a=3,', 'a=3,12', 'a b=1'])
    assert.throws(() => parseReplicationFactor(text), /expected a number from 1 to 15, or one for each/, text);
  assert.throws(() => parseReplicationFactor('east=1,west=1,east=2'), /east is listed more often/);
  assert.throws(() => parseReplicationFactor('east=8,west=8'), /at most 15 replicas in total, but these add up to 16/);
});
