/** A leader that has lost its majority steps down, even if no client is waiting for a write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteRangeOfRecordChanges } from '@torc/cluster/replication/changes';
import { Transcript } from './transcript.ts';

test('a leader whose followers are dead steps down after a write, even if no client waits for that write', () => {
  const ring = new Transcript();
  ring.pass(130);
  ring.run(0, 'a', { kind: 'write', value: '1' });
  ring.pass(20);
  const [leader] = ring.nodes;
  assert.ok(leader !== undefined && leader.leadership.canRun(0));
  assert.equal(leader.leadership.takeAbandoned(), false);
  ring.kill(1);
  ring.kill(2);
  leader.leadership.wrote(0, byteRangeOfRecordChanges(leader.store.write(0, 'a', ['2', leader.stamp()])));
  ring.pass(2000);
  assert.equal(leader.leadership.canRun(0), false);
  assert.equal(leader.leadership.takeAbandoned(), true);
});

test('a write added to an unsent append message after a timer tick is not committed until a follower has it', () => {
  const ring = new Transcript();
  ring.pass(150);
  const leader = ring.nodes[0] ?? assert.fail();
  const { leadership, store } = leader;
  // A strict read starts a new append message, and a later write is added to the same message.
  leadership.whenRead(0, 0, 1, true, 150);
  leadership.tick(150);
  const number = leadership.wrote(0, byteRangeOfRecordChanges(store.write(0, 'a', ['1', leader.stamp()])));
  leadership.flush(150);
  assert.ok(leadership.committed < number, 'no follower has the write');
});

test('after a stall, a leader gives its followers the full timeout to acknowledge a pending write', () => {
  const ring = new Transcript();
  ring.pass(150);
  const { leadership, store } = ring.nodes[0] ?? assert.fail();
  leadership.wrote(0, byteRangeOfRecordChanges(store.write(0, 'a', ['1', 1000])));
  const tickFrom = (fromMs: number, untilMs: number): void => {
    for (let nowMs = fromMs; nowMs < untilMs; nowMs += 10) leadership.tick(nowMs);
  };
  tickFrom(6000, 6500);
  assert.equal(leadership.takeAbandoned(), false);
  tickFrom(6500, 9000);
  assert.equal(leadership.takeAbandoned(), true);
});

test('a follower that disconnects is no longer counted among the replicas that store a write', () => {
  const ring = new Transcript();
  ring.pass(150);
  const { leadership, store } = ring.nodes[0] ?? assert.fail();
  (ring.nodes[2] ?? assert.fail()).receive = (): void => {};
  const number = leadership.wrote(0, byteRangeOfRecordChanges(store.write(0, 'a', ['1', 1000])));
  ring.pass(20);
  assert.deepEqual(leadership.replicasWith(0, number), [0, 1]);
  ring.kill(1);
  assert.deepEqual(leadership.replicasWith(0, number), [0]);
});
