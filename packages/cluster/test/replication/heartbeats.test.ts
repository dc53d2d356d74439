/** Tests which empty appends a follower acknowledges without a sync. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LEASE_MS, RaftGroup } from './raft-group.ts';

function withStalledFollowers(): RaftGroup {
  const group = RaftGroup.elected();
  group.stalledDisks.add(1).add(2);
  return group;
}

test("a read that confirms leadership by heartbeat completes even while the followers' disks are stalled", () => {
  const group = withStalledFollowers();
  for (let read = 0; read < 3; read += 1) assert.ok(group.until(group.readStrictly(0, 'a')) <= 3);
});

test('a heartbeat does not acknowledge an earlier write that is not durable', () => {
  const group = withStalledFollowers();
  const isWritten = group.write(0, 'b', 'second');
  const isRead = group.readStrictly(0, 'a');
  group.pass(LEASE_MS / 2);
  assert.deepEqual([isWritten(), isRead()], [false, false]);
  group.stalledDisks.clear();
  group.until(() => isWritten() && isRead());
});

test('no committed write is lost when all replicas restart after reads that were confirmed by heartbeats', () => {
  const group = RaftGroup.elected();
  group.commit(0, 'b', 'second');
  for (let read = 0; read < 5; read += 1) group.until(group.readStrictly(0, 'a'));
  for (const node of [0, 1, 2]) group.restart(node, 'kept');
  group.reconnect(1);
  group.reconnect(2);
  group.until(() => group.serves(1) || group.serves(2));
  group.commit(group.serves(1) ? 1 : 2, 'c', 'third');
  group.reconnect(0);
  group.until(() => group.valueAt(0, 'c') === 'third');
  for (const node of [0, 1, 2]) assert.equal(group.valueAt(node, 'b'), 'second');
});
