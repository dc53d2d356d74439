/**
 * Tests that appends which are not needed for a commit are deferred to the next tick. In `RaftGroup` a commit takes 2
 * ms, and a tick is due every 10 ms.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { byteRangeOfRecordChanges } from '../../../src/replication/changes.ts';
import { OutgoingStreams } from '../../../src/replication/leader/streams.ts';
import { LEASE_MS, RaftGroup } from '../raft-group.ts';

/**
 * Commits `count` writes in sequence. For each write, returns its latency and the followers that lack it at commit
 * time.
 */
function writes(group: RaftGroup, count: number, size = 3): { tookMs: number; lacking: number[] }[] {
  return Array.from({ length: count }, () => {
    const value = `value ${group.sent.length}`;
    const tookMs = group.until(group.write(0, 'a', value));
    const nodes = Array.from({ length: size }, (_, node) => node);
    return { tookMs, lacking: nodes.filter((node) => group.valueAt(node, 'a') !== value) };
  });
}

/** A group under steady load, one of whose followers lacks the last write. */
function withLaggard(): { group: RaftGroup; fast: number; lagging: number } {
  const group = RaftGroup.elected();
  writes(group, 150);
  const [lagging] = writes(group, 4).at(-1)?.lacking ?? [];
  assert.ok(lagging !== undefined);
  return { group, fast: 3 - lagging, lagging };
}

test('short bursts of writes are sent to all followers without delay', () => {
  const group = RaftGroup.elected();
  for (let round = 0; round < 10; round += 1) {
    for (const { lacking } of writes(group, 50)) assert.deepEqual(lacking, []);
    group.pass(LEASE_MS);
  }
});

test('writes too infrequent to batch are sent to all followers without delay', () => {
  const group = RaftGroup.elected();
  for (let round = 0; round < 100; round += 1) {
    assert.deepEqual(writes(group, 1)[0]?.lacking, []);
    group.pass(5);
  }
});

for (const size of [3, 5]) {
  test(`under steady load, writes go at once to just a majority of ${size} replicas, and commit no slower`, () => {
    const group = RaftGroup.elected({ size });
    writes(group, 150, size);
    group.sent.length = 0;
    const steady = writes(group, 100, size);
    assert.deepEqual(new Set(steady.map(({ tookMs }) => tookMs)), new Set([2]));
    assert.ok(steady.every(({ lacking }) => lacking.length === (size - 1) / 2));
    const acks = group.sent.filter(({ message }) => message.type === 'ack');
    assert.ok(acks.length <= ((size - 1) / 2) * (100 + 2 * 20), `${acks.length} acknowledgements in 20 ticks`);
  });
}

test('a follower whose appends are delayed for batching still receives a write within 10 ms', () => {
  const { group, lagging } = withLaggard();
  assert.ok(group.until(() => group.valueAt(lagging, 'a') === group.valueAt(0, 'a')) <= 10);
});

test("when a follower's disk stalls, only the first commit is delayed, by at most 10 ms", () => {
  const { group, fast } = withLaggard();
  group.stalledDisks.add(fast);
  const [first, ...others] = writes(group, 50).map(({ tookMs }) => tookMs);
  assert.ok(first !== undefined && first > 2 && first <= 12, `${first} ms`);
  assert.deepEqual(new Set(others), new Set([2]));
});

test('for one second after a WAIT command, every write is sent to all followers without batching delay', () => {
  const { group } = withLaggard();
  group.replicasWithAll(0);
  assert.ok(writes(group, 450).every(({ lacking }) => lacking.length === 0));
  assert.ok(writes(group, 100).some(({ lacking }) => lacking.length > 0));
});

test('a write is replicated without batching delay to the follower that forwarded it to the leader', () => {
  const urgent = [2, 3].map((node) => {
    const stream = new OutgoingStreams().open(2, { boot: 1, count: 1 });
    const request = { partition: 0, id: { node, boot: 1, count: 1 }, reply: new Uint8Array(0) };
    stream.addEntry(0, byteRangeOfRecordChanges(new Uint8Array(10)), [request]);
    return stream.isUrgent;
  });
  assert.deepEqual(urgent, [true, false]);
});

test('when the leader dies, the follower that has all writes takes over within a lease and two ticks', () => {
  for (const stalled of [1, 2]) {
    const group = RaftGroup.elected();
    // The stall makes the other follower the faster one.
    group.stalledDisks.add(stalled);
    writes(group, 151);
    group.stalledDisks.clear();
    writes(group, 3);
    const value = group.valueAt(0, 'a');
    assert.notEqual(group.valueAt(stalled, 'a'), value);
    group.isolate(0);
    const tookMs = group.until(() => group.serves(3 - stalled));
    assert.ok(tookMs <= LEASE_MS + 20, `${tookMs} ms`);
    assert.equal(group.valueAt(stalled, 'a'), value);
  }
});
