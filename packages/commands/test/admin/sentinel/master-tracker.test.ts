/** The rules by which a node changes the master that it names, and the events that announce it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MasterTracker, MASTER_SWITCH_DELAY_MS } from '../../../src/admin/sentinel/master-tracker.ts';
import type { RingSnapshot } from '../../../src/admin/sentinel/ring-snapshot.ts';

/** Builds a snapshot from names in order of preference. `-` marks a node that is down, and `~` a quiesced one. */
function ring(text: string): RingSnapshot {
  const nodes = text.split(' ').map((word) => {
    const name = word.replace(/^[-~]/, '');
    const address = { host: name, respPort: 1, peerPort: 2 };
    return { name, address, isSelf: name === 'c', isUp: !word.startsWith('-'), isInService: word === name };
  });
  return { nodes, hasMajority: 2 * nodes.filter(({ isUp }) => isUp).length > nodes.length };
}

function events(tracker: MasterTracker, text: string, nowMs: number): string[] {
  return tracker.update(ring(text), nowMs).map(({ channel, node, master }) => `${channel} ${node.name} ${master.name}`);
}

test('a master that is down or in maintenance is replaced at once, and announced as a down replica', () => {
  for (const text of ['-a b c', '~a b c']) {
    const tracker = new MasterTracker(ring('a b c'));
    assert.equal(tracker.masterIn(ring(text))?.name, 'b');
    assert.deepEqual(events(tracker, text, 0), ['+switch-master a b', '+slave a b', '+sdown a b']);
    assert.deepEqual(events(tracker, text, 1), []);
  }
});

test('a healthy master is replaced only after the same other node has ranked first for MASTER_SWITCH_DELAY_MS', () => {
  const tracker = new MasterTracker(ring('a b c'));
  assert.deepEqual(events(tracker, 'b a c', 0), []);
  assert.deepEqual(events(tracker, 'a b c', 1), []);
  assert.deepEqual(events(tracker, 'b a c', MASTER_SWITCH_DELAY_MS), []);
  assert.deepEqual(events(tracker, 'c a b', 2 * MASTER_SWITCH_DELAY_MS), []);
  assert.deepEqual(events(tracker, 'c a b', 3 * MASTER_SWITCH_DELAY_MS - 1), []);
  assert.equal(tracker.masterIn(ring('c a b'))?.name, 'a');
  assert.deepEqual(events(tracker, 'c a b', 3 * MASTER_SWITCH_DELAY_MS), ['+switch-master a c', '+slave a c']);
});

test('a replica that joins, fails and recovers produces the Sentinel events +slave, +sdown and -sdown', () => {
  const tracker = new MasterTracker(ring('a b c'));
  assert.deepEqual(events(tracker, 'a b c d', 0), ['+slave d a']);
  assert.deepEqual(events(tracker, 'a -b c d', 1), ['+sdown b a']);
  assert.deepEqual(events(tracker, 'a b c d', 2), ['-sdown b a']);
});

test('when the master leaves the cluster, another node replaces it and +switch-master is published', () => {
  assert.deepEqual(events(new MasterTracker(ring('a b c')), 'b c', 0), ['+switch-master a b']);
});

test('a node cut off from the majority reports itself as the master, but publishes no Sentinel events', () => {
  const tracker = new MasterTracker(ring('a b c'));
  assert.deepEqual(events(tracker, '-a -b c', 0), []);
  assert.equal(tracker.masterIn(ring('-a -b c'))?.name, 'c');
  assert.deepEqual(events(tracker, 'a b c', 2 * MASTER_SWITCH_DELAY_MS), []);
  assert.equal(tracker.masterIn(ring('a b c'))?.name, 'a');
});

test('if every node is down or in maintenance, one in maintenance is reported as the master', () => {
  assert.equal(new MasterTracker(ring('a b c')).masterIn(ring('-a ~b ~c'))?.name, 'b');
});
