/** One test per rule of replication and catch-up. I1 to I9 are the invariants in `leadership.ts`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LeaderOptions } from '@torc/cluster/replication/protocol-context';
import { LEASE_MS, RaftGroup, term } from '../raft-group.ts';

/**
 * Returns the keys in the catch-up data that node `from` has sent to node `to`. The test store encodes changes as JSON.
 */
function caughtUpKeys(group: RaftGroup, from: number, to: number): string[] {
  return group.appends(from, to).flatMap(({ catchUps }) => catchUps.flatMap(keysIn));
}

/** Returns the distinct keys, sorted, in the pieces of a partition copy that node `from` has sent to node `to`. */
function copiedKeys(group: RaftGroup, from: number, to: number): string[] {
  return [...new Set(group.appends(from, to).flatMap(({ pieces }) => pieces.flatMap(keysIn)))].sort();
}

function keysIn({ changes }: { readonly changes: Uint8Array }): string[] {
  return changes.length === 0 ? [] : Object.keys(JSON.parse(new TextDecoder().decode(changes)) as object);
}

const SHORT_BACKLOG = { backlogBytes: 16, backlogReviewMs: 20 };

/**
 * Writes `b` once and then `c` many times. The change to `b` drops out of the backlog, so only the set of missed keys
 * can record it.
 */
function outrunBacklog(group: RaftGroup, leader: number): void {
  group.commit(leader, 'b', 'missed');
  for (let n = 0; n < 20; n += 1) {
    group.commit(leader, 'c', `value ${n}`);
    group.pass(10);
  }
}

function afterLongAbsence(options: Partial<LeaderOptions> = {}): RaftGroup {
  const group = RaftGroup.elected({ ...SHORT_BACKLOG, ...options });
  group.commit(0, 'c', 'first');
  group.pass(LEASE_MS);
  group.isolate(2);
  outrunBacklog(group, 0);
  return group;
}

function catchUp(group: RaftGroup, leader: number, follower: number): string[] {
  group.reconnect(follower);
  group.until(() => group.isCaughtUp(leader, follower));
  for (const key of ['a', 'b', 'c']) assert.equal(group.valueAt(follower, key), group.valueAt(leader, key), key);
  return copiedKeys(group, leader, follower);
}

/** Node 2 misses more writes than the leader's backlog holds. */
function withFollowerBeyondBacklog(): RaftGroup {
  const group = RaftGroup.elected({ backlogBytes: 16 });
  group.isolate(2);
  for (const value of ['x', 'y', 'z', 'last']) group.commit(0, 'a', value);
  return group;
}

test('a write is acknowledged when a majority has it on disk, and not before (I7)', () => {
  const group = RaftGroup.elected();
  group.stalledDisks.add(1).add(2);
  const isAcknowledged = group.write(0, 'a', 'second');
  group.pass(LEASE_MS / 2);
  assert.equal(isAcknowledged(), false);
  group.stalledDisks.delete(1);
  group.until(isAcknowledged);
});

test("a write is acknowledged once a majority has it on disk, even if the leader's own disk is stalled (I7)", () => {
  const group = RaftGroup.elected();
  group.stalledDisks.add(0).add(2);
  const isAcknowledged = group.write(0, 'a', 'second');
  group.pass(LEASE_MS / 2);
  assert.equal(isAcknowledged(), false);
  group.stalledDisks.delete(2);
  group.until(isAcknowledged);
});

test('a learner receives entries, but does not count for commits (I7)', () => {
  const group = RaftGroup.elected({ size: 4, learners: [3] });
  group.stalledDisks.add(1).add(2);
  const isAcknowledged = group.write(0, 'a', 'second');
  group.pass(LEASE_MS / 2);
  assert.deepEqual([group.valueAt(3, 'a'), isAcknowledged()], ['second', false]);
});

test('a follower applies an entry on arrival, before it is committed', () => {
  const group = RaftGroup.elected();
  group.stalledDisks.add(0).add(1).add(2);
  group.write(0, 'a', 'second');
  group.pass(1);
  assert.equal(group.valueAt(1, 'a'), 'second');
});

test('a follower that has promised a higher term rejects entries from the old leader (I3)', () => {
  const group = RaftGroup.elected();
  const position = group.positionOf(2);
  assert.equal(group.requestVote(2, term(2, 1)), 'granted');
  group.write(0, 'a', 'second');
  group.pass(5);
  assert.deepEqual([group.valueAt(2, 'a'), group.positionOf(2)], ['first', position]);
});

test('appends that arrive late on a closed replication stream are ignored', () => {
  const group = RaftGroup.elected();
  group.commit(0, 'a', 'second');
  const [late] = group.appends(0, 2);
  assert.ok(late !== undefined);
  group.isolate(2);
  group.commit(0, 'a', 'third');
  group.reconnect(2);
  group.until(() => group.isCaughtUp(0, 2));
  group.deliver(0, 2, late);
  assert.deepEqual([group.valueAt(2, 'a'), group.termOf(2)], ['third', term(1, 0)]);
});

test('a new leader sends catch-up data to a voter in its first append, without first asking for its state', () => {
  const group = RaftGroup.elected();
  group.isolate(0);
  group.until(() => group.serves(1));
  const [first] = group.appends(1, 2);
  assert.deepEqual([first?.probes.length, first?.catchUps.length], [0, 1]);
});

test('a returning follower is probed, and then receives only the keys that it missed (I9)', () => {
  const group = RaftGroup.elected();
  group.isolate(2);
  group.commit(0, 'b', 'missed');
  group.reconnect(2);
  group.until(() => group.isCaughtUp(0, 2));
  assert.equal(group.appends(0, 2)[0]?.probes.length, 1);
  assert.deepEqual([caughtUpKeys(group, 0, 2), group.valueAt(2, 'b')], [['b'], 'missed']);
});

test('a follower counts for commits only when it has acknowledged its catch-up (I9)', () => {
  const group = RaftGroup.elected();
  group.isolate(2);
  group.stalledDisks.add(1);
  const isAcknowledged = group.write(0, 'a', 'second');
  group.reconnect(2);
  group.until(() => caughtUpKeys(group, 0, 2).length > 0);
  group.stalledDisks.add(2);
  group.pass(LEASE_MS / 2);
  assert.deepEqual([group.isCaughtUp(0, 2), isAcknowledged()], [false, false]);
  group.stalledDisks.delete(2);
  group.until(isAcknowledged);
});

test('catch-up undoes the uncommitted writes of a deposed leader (§5.3)', () => {
  const group = RaftGroup.elected();
  group.isolate(0);
  group.write(0, 'a', 'overwritten');
  group.write(0, 'b', 'created');
  group.until(() => group.serves(1));
  group.reconnect(0);
  group.until(() => group.isCaughtUp(1, 0));
  assert.deepEqual([group.valueAt(0, 'a'), group.valueAt(0, 'b')], ['first', undefined]);
});

test('a new leader commits the uncommitted entries that it has from an earlier term (§5.4.2)', () => {
  const group = RaftGroup.elected();
  group.drops = ({ from, to }) => (from === 0 && to === 2) || to === 0;
  const isAcknowledged = group.write(0, 'a', 'second');
  group.pass(5);
  group.isolate(0);
  group.until(() => group.serves(1));
  assert.deepEqual([isAcknowledged(), group.valueAt(2, 'a')], [false, 'second']);
});

test('a follower too far behind for the backlog gets a full copy, and is at log position 0 until it is done', () => {
  const group = withFollowerBeyondBacklog();
  group.reconnect(2);
  group.until(() => group.dataStatusOf(2) === 'behind');
  assert.equal(group.positionOf(2).number, 0);
  group.until(() => group.isCaughtUp(0, 2));
  assert.deepEqual([group.dataStatusOf(2), group.valueAt(2, 'a')], ['whole', 'last']);
});

test('after a long absence, a follower is sent only the keys that it missed', () => {
  assert.deepEqual(catchUp(afterLongAbsence(), 0, 2), ['b', 'c']);
});

test("followers also track an absent replica's missed keys, so a new leader can send just those", () => {
  const group = afterLongAbsence();
  group.handOver(0, 1);
  group.until(() => group.serves(1));
  assert.deepEqual(catchUp(group, 1, 2), ['b', 'c']);
});

test('a follower that stayed connected but acknowledged nothing is later sent only the keys that it missed', () => {
  const group = RaftGroup.elected(SHORT_BACKLOG);
  group.commit(0, 'c', 'first');
  group.pass(LEASE_MS);
  group.drops = ({ to }) => to === 2;
  outrunBacklog(group, 0);
  group.isolate(2);
  group.drops = () => false;
  assert.deepEqual(catchUp(group, 0, 2), ['b', 'c']);
});

test('a catch-up from missed keys also undoes the uncommitted writes of a deposed leader', () => {
  const group = RaftGroup.elected(SHORT_BACKLOG);
  group.commit(0, 'c', 'first');
  group.pass(LEASE_MS);
  group.isolate(0);
  group.write(0, 'a', 'never committed');
  group.until(() => group.serves(1));
  outrunBacklog(group, 1);
  catchUp(group, 1, 0);
  assert.equal(group.valueAt(0, 'a'), 'first');
});

test('a follower is sent all keys if the list of keys that it missed exceeds its memory limit', () => {
  assert.deepEqual(catchUp(afterLongAbsence({ missedKeysBytes: 1 }), 0, 2), ['a', 'b', 'c']);
});

test("a follower's second catch-up does not resend the keys that it missed before the first", () => {
  const group = afterLongAbsence();
  catchUp(group, 0, 2);
  group.commit(0, 'a', 'second');
  group.pass(LEASE_MS);
  group.isolate(2);
  group.sent.length = 0;
  for (let n = 0; n < 20; n += 1) group.commit(0, 'a', `value ${n}`);
  assert.deepEqual(catchUp(group, 0, 2), ['a']);
});

test('a follower whose data is damaged after it reported its log position gets a full copy', () => {
  const group = afterLongAbsence();
  group.reconnect(2);
  group.until(() => group.sent.some(({ message }) => message.type === 'ack' && message.inventories.length > 0));
  group.damage(2, 'a');
  group.until(() => group.isCaughtUp(0, 2));
  assert.equal(group.valueAt(2, 'a'), 'first');
});

test('pieces are sent without waiting, and a follower that rejects some of them is not caught up by the rest', () => {
  const group = afterLongAbsence({ missedKeysBytes: 1 });
  group.reconnect(2);
  group.until(() => copiedKeys(group, 0, 2).length > 0);
  group.stalledDisks.add(2);
  group.damage(2, 'a');
  group.pass(LEASE_MS / 4);
  assert.deepEqual(copiedKeys(group, 0, 2), ['a', 'b', 'c']);
  group.stalledDisks.delete(2);
  group.until(() => group.isCaughtUp(0, 2));
  for (const key of ['a', 'b', 'c']) assert.equal(group.valueAt(2, key), group.valueAt(0, key), key);
});

test('leadership returns to the preferred replica only after the pieces for another follower have been sent', () => {
  const group = afterLongAbsence();
  group.handOver(0, 1);
  group.until(() => group.serves(1));
  group.passWithHandOvers(1, 9800);
  group.reconnect(2);
  group.until(() => copiedKeys(group, 1, 2).length > 0);
  group.stalledDisks.add(2);
  group.passWithHandOvers(1, 600);
  assert.ok(group.serves(1));
  group.stalledDisks.delete(2);
  group.passWithHandOvers(1, 600);
  assert.ok(group.serves(0));
});

test('a follower that is needed for a majority keeps its old data until it has received the whole full copy', () => {
  const group = withFollowerBeyondBacklog();
  group.isolate(1);
  const isAcknowledged = group.write(0, 'b', 'waiting');
  group.reconnect(2);
  group.until(() => group.appends(0, 2).some(({ pieces }) => pieces.some(({ changes }) => changes.length > 0)));
  group.pass(1);
  assert.deepEqual([group.dataStatusOf(2), group.valueAt(2, 'a')], ['whole', 'first']);
  group.until(isAcknowledged);
  assert.equal(group.valueAt(2, 'a'), 'last');
});

test('a replica that lost its disk is rebuilt, and then votes again', () => {
  const group = RaftGroup.elected();
  group.restart(2, 'lost');
  group.reconnect(2);
  group.until(() => group.isCaughtUp(0, 2));
  assert.equal(group.valueAt(2, 'a'), 'first');
  group.isolate(0);
  group.until(() => group.serves(1) || group.serves(2));
});
