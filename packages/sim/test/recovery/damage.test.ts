/**
 * Tests that a corrupt block never stops a node or reads as missing data, and that the replica is rebuilt from a
 * healthy one.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { LEADER_BUCKET } from '@torc/node/replication/copies/mark-records';
import { eachRecordNow } from '@torc/node/replication/copies/record-scan';
import { bucketRange } from '@torc/node/store/ranges';
import { damagedRanges } from '@torc/storage/care/damage';
import { LATEST, type Story, valuesOf } from '../cluster/story.ts';
import {
  assertHeld,
  assertRead,
  damage,
  isCaughtUp,
  KEYS,
  rangeOfKey,
  replaceDisks,
  restart,
  start,
  startRing,
  writeAll,
} from './ring.ts';

const KEY = 'key-7';

async function repaired(story: Story, ...ids: readonly string[]): Promise<void> {
  const isRepaired = (id: string): boolean =>
    damagedRanges(story.node(id).node.engine).length === 0 &&
    story
      .node(id)
      .leaders.recovery.reports()
      .every(({ state }) => state === 'whole');
  await story.until(() => story.probe.counts.has('damage-given-up') && ids.every(isRepaired));
}

for (const copies of [3, 2]) {
  for (const asked of ['the leader', 'a follower']) {
    test(`with ${copies} replicas and a corrupt leader, a client of ${asked} reads from the next leader`, async () => {
      const story = await startRing('leader', { copies });
      const [leader = '', follower = ''] = story.replicas(KEY);
      await damage(story, leader, rangeOfKey(KEY));
      assert.deepEqual(valuesOf(await story.read(asked === 'the leader' ? leader : follower, KEY, 'quorum')), ['a']);
      assert.notEqual(story.leader(KEY), leader);
      await repaired(story, leader);
      assertHeld(story, leader, 'a');
      await story.until(() => isCaughtUp(story) && story.leader(KEY) === leader);
    });
  }
}

test('a follower accepts a write over a corrupt record, and is rebuilt while the first voter is down', async () => {
  const story = await startRing('follower');
  story.sim('a1').crash('process');
  await assertRead(story, 'a2', 'a');
  const follower = story.leader(KEY) === 'a2' ? 'a3' : 'a2';
  await damage(story, follower, rangeOfKey(KEY));
  await writeAll(story, 'a2', 'a', [KEY]);
  assert.deepEqual(story.held(follower, KEY), ['a']);
  // A follower applies a write without reading the old record. Reading the block's other keys detects the corruption.
  for (const key of KEYS) assert.deepEqual(valuesOf(await story.read(follower, key, 'one')), ['a']);
  await repaired(story, follower);
  assertHeld(story, follower, 'a');
  await writeAll(story, 'a2', 'b');
});

test('reads at level one on a corrupt follower keep returning the value while it is rebuilt', async () => {
  const story = await startRing('one');
  const follower = story.replicas(KEY)[1] as string;
  await damage(story, follower, rangeOfKey(KEY));
  for (let n = 0; n < 200; n += 1) {
    assert.deepEqual(valuesOf(await story.read(follower, KEY, 'one')), ['a']);
    await story.world.pass(3);
  }
  assert.ok(story.probe.counts.has('damage-given-up'));
});

test('two corrupt followers are both rebuilt, even if their leader restarts', async () => {
  const story = await startRing('both');
  const [leader = '', ...followers] = story.replicas(KEY);
  for (const id of followers) await damage(story, id, rangeOfKey(KEY));
  for (const id of followers) assert.throws(() => story.held(id, KEY), DamageError);
  await story.world.pass(15);
  await restart(story, leader);
  await repaired(story, ...followers);
  for (const id of followers) assertHeld(story, id, 'a');
});

test('a corrupt replica does not vote for a candidate that lacks writes which it acknowledged', async () => {
  const story = await startRing('witness', { partitionBits: 0 });
  const [leader = '', damaged = '', away = ''] = story.replicas(KEY);
  story.sim(away).crash('process');
  await writeAll(story, leader, 'b');
  await damage(story, damaged, rangeOfKey(KEY));
  story.cutOff(leader);
  assert.throws(() => story.held(damaged, KEY), DamageError);
  await story.until(() => story.probe.counts.has('damage-given-up'));
  story.sim(damaged).crash('dropped');
  await start(story, damaged, away);
  await story.world.pass(2000);
  assert.equal((await story.read(away, KEY, 'strict')).outcome, 'rejected');
  story.world.network.heal();
  await repaired(story, damaged);
  await assertRead(story, away, 'b');
});

test('a leader that finds corruption while it rebuilds a lost disk is repaired, as is that disk', async () => {
  const story = await startRing('page', { partitionBits: 0 });
  const [leader = '', , lost = ''] = story.replicas(KEY);
  await damage(story, leader, rangeOfKey(KEY));
  await replaceDisks(story, lost);
  await repaired(story, leader, lost);
  for (const id of [leader, lost]) assertHeld(story, id, 'a');
});

test('a follower with many corrupt blocks is fully rebuilt after a read has found one of them', async () => {
  const story = await startRing('many', { partitionBits: 0 });
  const follower = story.replicas(KEY)[1] as string;
  await damage(story, follower, bucketRange(LATEST));
  assert.throws(() => story.held(follower, KEY), DamageError);
  await repaired(story, follower);
  assertHeld(story, follower, 'a');
});

test('a running node rewrites its corrupt replication metadata', async () => {
  const story = await startRing('marks', { partitionBits: 0 });
  await damage(story, 'a2', bucketRange(LEADER_BUCKET));
  // Read until no more corruption is reported. This finds the corrupt blocks one at a time, as the scrubber would.
  await story.until(() => {
    try {
      eachRecordNow(story.node('a2').node.engine, [bucketRange(LEADER_BUCKET)], () => {});
      return true;
    } catch (error) {
      assert.ok(error instanceof DamageError);
      return false;
    }
  });
  await repaired(story, 'a2');
  const before = story.node('a2').leaders.recovery.reports();
  story.cutOff('a2');
  await story.world.settle(story.sim('a2').stop());
  await start(story, 'a2');
  await story.until(() => story.node('a2').leaders.hasCopy(0));
  assert.deepEqual(story.node('a2').leaders.recovery.reports()[0]?.position.term, before?.[0]?.position.term);
  assertHeld(story, 'a2', 'a');
});

test('a node that starts with corrupt replication metadata is rebuilt as after a lost disk', async () => {
  const story = await startRing('marks at start');
  await damage(story, 'a2', bucketRange(LEADER_BUCKET));
  await restart(story, 'a2');
  assert.equal(story.node('a2').recoveryStatus.doubts, 1);
  assertHeld(story, 'a2', 'a');
});

test('with a single replica, a corrupt key keeps answering DAMAGED, and other keys stay readable', async () => {
  const story = await startRing('single', { copies: 1, partitionBits: 0 });
  await damage(story, story.leader(KEY) as string, rangeOfKey(KEY));
  assert.equal((await story.read('a2', KEY, 'quorum')).code, 'DAMAGED');
  await story.world.pass(3000);
  const answers = new Set<string | undefined>();
  for (const key of KEYS)
    answers.add(await story.read('a2', key, 'quorum').then(({ code, values }) => code ?? values[0]));
  assert.deepEqual(answers, new Set(['a', 'DAMAGED']));
});
