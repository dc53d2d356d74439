/** Tests the conditions under which the host may skip the protocol's output, or the turn after a sync. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ReplicationNode } from '@torc/sim/replication/replication-node';
import { Transcript } from './transcript.ts';

const NOW_MS = 300;

function settledNodes(): [ReplicationNode, ReplicationNode] {
  const ring = new Transcript();
  ring.pass(NOW_MS);
  return [ring.nodes[0] ?? assert.fail(), ring.nodes[1] ?? assert.fail()];
}

function write(leader: ReplicationNode): void {
  const command = { operation: 1, partition: 0, key: 'a', isStrict: false, firstSent: 0 };
  const name = { node: 1, boot: 1, count: 1 };
  leader.run({ ...command, name, request: { kind: 'write', value: '1' } }, false, NOW_MS);
}

/** Ends the turn of `from`, and delivers only the messages for `to`. */
function deliver(from: ReplicationNode, to: ReplicationNode): void {
  for (const sent of from.flush(NOW_MS).sent) if (sent.to === to.node) to.receive(from.node, sent.message, NOW_MS);
}

test('a flush has output only after an append, an acknowledgement or a sync', () => {
  const [leader, follower] = settledNodes();
  assert.equal(leader.leadership.flush(NOW_MS), false);
  write(leader);
  assert.equal(leader.leadership.flush(NOW_MS), true);
  deliver(leader, follower);
  assert.equal(leader.leadership.flush(NOW_MS), false);
  assert.equal(follower.leadership.flush(NOW_MS), false);
  follower.sync(NOW_MS);
  assert.equal(follower.leadership.flush(NOW_MS), true);
});

test("a leader's sync may wait for the acknowledgement, and both then commit the write in one turn", () => {
  const [leader, follower] = settledNodes();
  assert.equal(leader.leadership.mayPostponeDurable, false, 'no acknowledgement is expected');
  write(leader);
  deliver(leader, follower);
  assert.equal(leader.leadership.mayPostponeDurable, true);
  assert.equal(follower.leadership.mayPostponeDurable, false, "a follower's sync releases its acknowledgement");
  follower.sync(NOW_MS);
  deliver(follower, leader);
  leader.sync(NOW_MS);
  assert.equal(leader.flush(NOW_MS).ended.length, 1);
});

test("a leader's sync may not wait if it completes the majority", () => {
  const [leader, follower] = settledNodes();
  write(leader);
  deliver(leader, follower);
  follower.sync(NOW_MS);
  deliver(follower, leader);
  assert.deepEqual(leader.flush(NOW_MS).ended, []);
  assert.equal(leader.leadership.mayPostponeDurable, false);
  leader.sync(NOW_MS);
  assert.equal(leader.flush(NOW_MS).ended.length, 1);
});
