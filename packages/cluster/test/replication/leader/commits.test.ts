/** Tests the computation of commit numbers for many partitions at once. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Backlog } from '../../../src/replication/backlog.ts';
import { CommitTracker, type ReplicaSetCommitState, isCommitted } from '../../../src/replication/leader/commits.ts';
import { LeaderState } from '../../../src/replication/leader/leader-state.ts';
import type { OutgoingStream } from '../../../src/replication/leader/outgoing-stream.ts';
import { OutgoingStreams } from '../../../src/replication/leader/streams.ts';
import { ZERO_POSITION } from '../../../src/replication/position.ts';
import { Replica } from '../../../src/replication/replica.ts';

const TERM = { placement: 1, count: 1, node: 1 };

function ledAt(partition: number, first: number): LeaderState {
  const replicas = [1, 2, 3].map((node) => ({ node, counts: true }));
  const backlog = new Backlog({ copyKeys: () => 0 }, ZERO_POSITION);
  return new LeaderState(new Replica(partition, { number: 1, replicas }, 0, backlog), TERM, first, 0);
}

function streams(...numbers: number[]): OutgoingStream[] {
  return numbers.map((to) => new OutgoingStreams().open(to, { boot: 1, count: to }));
}

function catchUp(stream: OutgoingStream, partition: number, number: number): void {
  const inventory = { state: 'whole', commit: ZERO_POSITION, tail: new Uint8Array(0), base: 0 } as const;
  stream.setProgress(partition, { phase: 'catching-up', inventory });
  stream.setProgress(partition, { phase: 'replicating', number });
}

test('an entry commits on two of three replicas, counting only followers that have caught up', () => {
  const commits = new CommitTracker();
  const [second, third] = streams(2, 3) as [OutgoingStream, OutgoingStream];
  const state = ledAt(7, 1);
  catchUp(second, 7, 5);
  commits.regroup(state, [second, third], 4);
  second.ack(4, 0);
  third.ack(9, 0);
  commits.regroup(state, [second, third], 4);
  assert.equal(isCommitted(state, 1), false, 'neither of them has caught up');
  second.ack(5, 0);
  commits.regroup(state, [second, third], 4);
  assert.equal(isCommitted(state, 4), true);
  assert.equal(isCommitted(state, 5), false, "this node's own disk is one of the two");
  const advanced: ReplicaSetCommitState[] = [];
  commits.advance(5, 0, (group) => advanced.push(group));
  assert.deepEqual(advanced, [state.group]);
  assert.equal(isCommitted(state, 5), true);
});

test('the node-wide commit index advances only when every partition has committed its writes', () => {
  const commits = new CommitTracker();
  const all = streams(2, 3);
  const quiet = ledAt(1, 1);
  const busy = ledAt(2, 1);
  for (const stream of all) catchUp(stream, 1, 1);
  catchUp(all[0] as OutgoingStream, 2, 1);
  for (const stream of all) stream.ack(1, 0);
  for (const state of [quiet, busy]) commits.regroup(state, all, 10);
  assert.equal(commits.upTo(10), 10, 'nothing was written since');
  busy.touched = 11;
  (busy.group as { touched: number }).touched = 11;
  assert.equal(commits.upTo(11), 10);
  assert.notEqual(quiet.group, busy.group, 'their followers differ');
  all[0]?.ack(11, 0);
  commits.advance(11, 0, () => {});
  assert.equal(commits.upTo(12), 12);
});

test('removing a partition with uncommitted writes unblocks the node-wide commit index', () => {
  const commits = new CommitTracker();
  const [silent] = streams(2) as [OutgoingStream];
  const [idle, left, waiting] = [ledAt(1, 1), ledAt(2, 1), ledAt(3, 1)];
  for (const partition of [1, 2, 3]) catchUp(silent, partition, 1);
  silent.ack(1, 0);
  left.touched = 4;
  waiting.touched = 3;
  for (const state of [idle, left, waiting]) commits.regroup(state, [silent], 9);
  commits.remove(left);
  assert.equal(commits.upTo(9), 1);
  commits.remove(waiting);
  assert.equal(commits.upTo(9), 9);
});
