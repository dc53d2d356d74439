/** Tests replicas that learn of a new placement at different times. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteRangeOfRecordChanges } from '@torc/cluster/replication/changes';
import type { ReplicaConfiguration } from '@torc/cluster/replication/replica';
import { Transcript } from './transcript.ts';

function placement(number: number, ...nodes: readonly number[]): ReplicaConfiguration {
  return { number, replicas: nodes.map((node) => ({ node, counts: true })) };
}

test('a partition elects a new leader after its leader is removed, even if that node still leads another one', () => {
  const ring = new Transcript();
  const [leader, ...followers] = ring.nodes;
  assert.ok(leader !== undefined);
  for (const node of ring.nodes) node.place(1, placement(1, 0, 1, 2), true, 0);
  ring.pass(150);
  for (const { leadership } of followers) leadership.place(0, placement(2, 1, 2), undefined, 150);
  ring.pass(5);
  leader.leadership.place(0, placement(2, 1, 2), undefined, 155);
  for (let count = 0; count < 30; count += 1) {
    leader.leadership.wrote(1, byteRangeOfRecordChanges(leader.store.write(1, 'a', [String(count), leader.stamp()])));
    ring.pass(10);
  }
  assert.ok(followers.some(({ leadership }) => leadership.canRun(0)));
});

for (const lateMs of [5, 60, 90]) {
  test(`a leader resumes serving when its followers learn of a placement change ${lateMs} ms after it did`, () => {
    const ring = new Transcript();
    const [leader, ...followers] = ring.nodes;
    assert.ok(leader !== undefined);
    ring.pass(150);
    leader.leadership.place(0, placement(2, 0, 1, 2), undefined, 150);
    ring.pass(lateMs);
    for (const { leadership } of followers) leadership.place(0, placement(2, 0, 1, 2), undefined, 150 + lateMs);
    ring.pass(10);
    assert.ok(leader.leadership.canRun(0), ring.lines.join('\n'));
  });
}
