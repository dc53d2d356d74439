/** The factor that results from the argument of `torc replicas`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  changedReplicas,
  formatReplicationFactor,
  parseReplicas,
  parseReplicasChange,
} from '../../src/settings/replicas.ts';

function changed(current: string, text: string): string {
  return formatReplicationFactor(changedReplicas(parseReplicas(current), ['east', 'west'], parseReplicasChange(text)));
}

test('a data centre keeps its count unless the change names it', () => {
  assert.equal(changed('east=3,west=2', 'east=5'), 'east=5,west=2');
  assert.equal(changed('east=3,west=2', 'west=0'), 'east=3');
  assert.equal(changed('east=3', 'east=0, west=1'), 'west=1');
  assert.equal(changed('east=3,west=2', '3'), '3');
  assert.equal(changed('3', 'east=3,west=0'), 'east=3');
});

test('a change whose meaning is uncertain is refused', () => {
  assert.throws(() => changed('3', 'east=3'), /west has no count of its own/);
  assert.throws(() => changed('east=3', 'wset=0'), /no data centre wset/);
  for (const text of ['east=0', 'west=0,west=1', '3,west=0', '0', 'west=13'])
    assert.throws(() => changed('east=3', text), /expected/);
});
