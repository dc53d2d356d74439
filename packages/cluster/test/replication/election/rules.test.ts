/** One test per rule of elections. I1 to I9 are the invariants in `leadership.ts`; § cites the Raft paper. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ZERO_POSITION } from '@torc/cluster/replication/position';
import { Replica } from '@torc/cluster/replication/replica';
import { LEASE_MS, RaftGroup, term } from '../raft-group.ts';

test('the preferred replica wins the first election', () => {
  const group = new RaftGroup();
  group.pass(10 * LEASE_MS);
  assert.deepEqual(
    [0, 1, 2].map((node) => group.termOf(node)),
    [term(1, 0), term(1, 0), term(1, 0)],
  );
});

test('followers elect the next replica, in a higher term, when the connection to the leader closes (§5.2)', () => {
  const group = RaftGroup.elected();
  group.isolate(0);
  group.until(() => group.serves(1));
  assert.deepEqual(group.termOf(1), term(2, 1));
});

test('an idle leader sends no heartbeats, and keeps its term', () => {
  const group = RaftGroup.elected();
  group.pass(30 * LEASE_MS);
  assert.deepEqual(group.sent, []);
  assert.ok(group.serves(0));
});

test('a candidate needs a majority: two of five elect no leader, three do (I2)', () => {
  const group = new RaftGroup({ size: 5 });
  group.stalledDisks.add(2).add(3).add(4);
  group.pass(LEASE_MS + 20);
  assert.equal(group.termOf(0), undefined);
  group.stalledDisks.delete(2);
  group.pass(2);
  assert.deepEqual(group.termOf(0), term(1, 0));
});

test('a duplicated vote counts once (I2)', () => {
  const group = new RaftGroup({ size: 5 });
  group.stalledDisks.add(2).add(3).add(4);
  group.pass(LEASE_MS + 20);
  const [, vote] = group.ballots(1, 0);
  assert.ok(vote !== undefined);
  group.deliver(1, 0, vote);
  assert.equal(group.termOf(0), undefined);
});

test('a replica without a majority only sends pre-votes, so its term does not rise', () => {
  const group = RaftGroup.elected();
  group.isolate(2);
  group.pass(20 * LEASE_MS);
  const requests = group.ballots(2, 1).flatMap(({ voteRequests }) => voteRequests);
  assert.ok(requests.length > 1);
  for (const request of requests) assert.deepEqual([request.isPreVote, request.term], [true, term(2, 2)]);
});

test('granting a pre-vote does not stop a voter from voting in a lower term', () => {
  const group = RaftGroup.elected();
  group.isolate(0);
  assert.equal(group.requestVote(2, term(9, 1), { isPreVote: true }), 'granted');
  assert.equal(group.requestVote(2, term(5, 1)), 'granted');
});

test("a rival's pre-vote does not exempt the rival from the check of its history", (context) => {
  const group = RaftGroup.elected();
  group.isolate(0);
  const observeTerm = context.mock.method(Replica.prototype, 'observeTerm');
  assert.equal(group.requestVote(2, term(5, 0)), 'granted');
  const voter = observeTerm.mock.calls[0]?.this as Replica;
  group.requestVote(2, term(5, 1), { isPreVote: true });
  assert.deepEqual(voter.continuedIn, term(5, 0));
});

test("a slow voter refuses other nodes' pre-votes while its candidate may still win, and a fast one does not", () => {
  for (const [stallMs, verdict] of [
    [0, 'granted'],
    [LEASE_MS, 'lease'],
  ] as const) {
    const group = RaftGroup.elected();
    group.drops = () => true;
    group.stall(stallMs);
    assert.equal(group.requestVote(2, term(2, 0)), 'granted');
    assert.equal(group.requestVote(2, term(3, 1), { isPreVote: true }), verdict);
    group.pass(4 * LEASE_MS);
    assert.equal(group.requestVote(2, term(3, 1), { isPreVote: true }), 'granted');
  }
});

test('a voter refuses terms up to the one that it has promised (I1, §5.1)', () => {
  const group = RaftGroup.elected();
  assert.equal(group.requestVote(2, term(5, 1)), 'granted');
  assert.equal(group.requestVote(2, term(5, 1)), 'term');
  assert.equal(group.requestVote(2, term(4, 0)), 'term');
  assert.equal(group.requestVote(2, term(6, 0)), 'granted');
});

test('a voter still refuses lower terms after a restart (I1)', () => {
  const group = RaftGroup.elected();
  assert.equal(group.requestVote(2, term(5, 1)), 'granted');
  group.restart(2, 'kept');
  group.pass(LEASE_MS);
  assert.equal(group.requestVote(2, term(4, 0)), 'term');
});

test('a vote is sent only once the voter has its term on disk (I2)', () => {
  const group = RaftGroup.elected();
  group.stalledDisks.add(2);
  assert.equal(group.requestVote(2, term(2, 1)), 'silent');
  group.stalledDisks.clear();
  group.pass(1);
  assert.equal(group.ballots(2, 1)[0]?.votes.length, 1);
});

test('a voter refuses a candidate whose log position is behind its own (I4, §5.4.1)', () => {
  const group = RaftGroup.elected();
  const own = group.positionOf(2);
  assert.equal(group.requestVote(2, term(2, 1), { position: { ...own, number: own.number - 1 } }), 'ahead');
});

test('positions compare by term first, and then by append number (I4, §5.4.1)', () => {
  const group = RaftGroup.elected();
  assert.equal(group.requestVote(2, term(3, 1), { position: { ...ZERO_POSITION, number: 1000 } }), 'ahead');
  assert.equal(group.requestVote(2, term(3, 1), { position: { term: term(2, 1), number: 1 } }), 'granted');
});

test('the replica with a committed write is elected before a preferred one without it (I4)', () => {
  const group = RaftGroup.elected();
  group.drops = ({ from, to }) => from === 0 && to === 1;
  group.commit(0, 'a', 'second');
  group.isolate(0);
  group.until(() => group.serves(1) || group.serves(2));
  assert.deepEqual([group.serves(2), group.valueAt(1, 'a')], [true, 'second']);
});

test('a voter refuses other candidates while its lease runs, even after the connection has closed (I5)', () => {
  const group = RaftGroup.elected();
  group.commit(0, 'a', 'second');
  group.isolate(0);
  group.isolate(1);
  assert.equal(group.requestVote(2, term(2, 1)), 'lease');
  group.pass(LEASE_MS);
  assert.equal(group.requestVote(2, term(2, 1)), 'granted');
});

test('a restarted voter refuses to vote for one lease duration, since it may have granted a lease (I5)', () => {
  const group = RaftGroup.elected();
  group.restart(2, 'kept');
  assert.equal(group.requestVote(2, term(2, 1)), 'lease');
  group.pass(LEASE_MS);
  assert.equal(group.requestVote(2, term(2, 1)), 'granted');
});

test('after a leadership transfer, the successor is elected without waiting for the old lease to expire (I5)', () => {
  const group = RaftGroup.elected();
  group.commit(0, 'a', 'second');
  // Node 1 never learns of the step-down from the leader itself.
  group.drops = ({ from, to }) => from === 0 && to === 1;
  group.handOver(0, 2);
  group.until(() => group.ballots(1, 2).length > 0);
  assert.equal(group.ballots(1, 2)[0]?.votes.length, 1);
  assert.ok(group.until(() => group.serves(2)) < LEASE_MS / 10);
});

test('a successor whose disk stalls during a leadership transfer is replaced after one lease period', () => {
  const group = RaftGroup.elected();
  group.handOver(0, 1);
  group.until(() => group.termOf(0) === undefined);
  group.stalledDisks.add(1);
  assert.ok(group.until(() => group.serves(0) || group.serves(2)) < 1.5 * LEASE_MS);
});

test('a replica that lost its disk does not vote', () => {
  const group = RaftGroup.elected();
  group.restart(2, 'lost');
  group.pass(LEASE_MS);
  assert.equal(group.requestVote(2, term(2, 1)), 'cannot');
});

test('a replica that lost its disk still votes if the partition has only two replicas', () => {
  const group = RaftGroup.elected({ size: 2 });
  group.restart(1, 'lost');
  group.pass(LEASE_MS);
  assert.equal(group.requestVote(1, term(2, 0)), 'granted');
});

test('a learner does not vote', () => {
  const group = RaftGroup.elected({ size: 4, learners: [3] });
  assert.equal(group.requestVote(3, term(2, 1)), 'cannot');
});

test('a voter refuses a vote request made under another version of the replica set (I1)', () => {
  const group = RaftGroup.elected();
  assert.equal(group.requestVote(2, term(1, 1, 2)), 'placement');
});

test('a follower that no longer hears from an idle leader cannot depose it while the others still do', () => {
  const group = RaftGroup.elected();
  group.drops = ({ from, to }) => from === 0 && to === 2;
  group.suspectLeader(2);
  group.pass(5 * LEASE_MS);
  assert.ok(group.ballots(2, 1).length > 0);
  assert.deepEqual([group.serves(0), group.termOf(1)], [true, term(1, 0)]);
});

test('a follower that once wrongly suspected the leader does not help another follower depose it later', () => {
  const group = RaftGroup.elected();
  group.suspectLeader(1);
  group.pass(60 * LEASE_MS);
  group.drops = ({ from, to }) => from === 0 && to === 2;
  group.suspectLeader(2);
  group.pass(5 * LEASE_MS);
  assert.deepEqual([group.serves(0), group.termOf(1)], [true, term(1, 0)]);
});

test('a pre-vote that is granted after the candidate has heard from its leader starts no election', () => {
  const group = RaftGroup.elected();
  group.suspectLeader(2);
  group.pass(10);
  const vote = { partition: 0, term: term(2, 2), isPreVote: true, inventory: undefined };
  group.deliver(1, 2, { type: 'ballot', voteRequests: [], votes: [vote], refusals: [] });
  group.pass(5 * LEASE_MS);
  assert.deepEqual([group.serves(0), group.termOf(2)], [true, term(1, 0)]);
});

test('followers with stalled disks do not depose the leader that is waiting for their acks', () => {
  const group = RaftGroup.elected();
  group.stalledDisks.add(1).add(2);
  const isAcknowledged = group.write(0, 'a', 'second');
  for (let tick = 0; tick < 60; tick += 1) {
    group.pass(10);
    group.suspectLeader(2);
  }
  group.stalledDisks.clear();
  group.pass(5 * LEASE_MS);
  assert.deepEqual([isAcknowledged(), group.serves(0), group.termOf(2)], [true, true, term(1, 0)]);
});

test('a leader steps down when a follower reports a higher term (§5.1)', () => {
  const group = RaftGroup.elected();
  assert.equal(group.requestVote(2, term(2, 1)), 'granted');
  group.write(0, 'a', 'second');
  group.pass(5);
  assert.equal(group.termOf(0), undefined);
});

test('a leader that one follower rejects commits its running write before it steps down', () => {
  const group = RaftGroup.elected();
  assert.equal(group.requestVote(2, term(2, 1)), 'granted');
  group.stalledDisks.add(1);
  const isAcknowledged = group.write(0, 'a', 'second');
  group.pass(LEASE_MS / 2);
  assert.deepEqual([group.serves(0), group.termOf(0), isAcknowledged()], [false, term(1, 0), false]);
  group.stalledDisks.clear();
  group.pass(5);
  assert.deepEqual([group.termOf(0), isAcknowledged()], [undefined, true]);
  group.until(() => group.valueAt(2, 'a') === 'second');
});

test('a leader with only committed writes steps down at once, even if its other follower lags', () => {
  const group = RaftGroup.elected();
  group.stalledDisks.add(1);
  group.commit(0, 'a', 'second');
  group.pass(2 * LEASE_MS);
  assert.equal(group.requestVote(2, term(2, 1)), 'granted');
  group.readStrictly(0, 'a');
  group.pass(LEASE_MS / 2);
  assert.equal(group.termOf(0), undefined);
});

test('a leader that most followers reject steps down at once', () => {
  const group = RaftGroup.elected();
  for (const voter of [1, 2]) assert.equal(group.requestVote(voter, term(2, 3 - voter)), 'granted');
  const isAcknowledged = group.write(0, 'a', 'second');
  group.pass(LEASE_MS / 2);
  assert.deepEqual([group.termOf(0), isAcknowledged()], [undefined, false]);
});

test('a leader that gets no reply from a majority stops serving commands, and later steps down', () => {
  const group = RaftGroup.elected();
  group.drops = () => true;
  group.write(0, 'a', 'second');
  group.pass(2 * LEASE_MS);
  assert.deepEqual([group.serves(0), group.termOf(0)], [false, term(1, 0)]);
  group.until(() => group.termOf(0) === undefined);
});

test('a new leader serves only when the first append of its term is committed (I8, §5.4.2)', () => {
  const group = new RaftGroup();
  group.until(() => group.termOf(0) !== undefined);
  group.stalledDisks.add(1).add(2);
  group.pass(LEASE_MS);
  assert.equal(group.serves(0), false);
  group.stalledDisks.clear();
  group.until(() => group.serves(0));
  assert.deepEqual(group.termOf(0), term(1, 0));
});
