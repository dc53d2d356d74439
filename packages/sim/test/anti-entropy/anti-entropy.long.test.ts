/** Tests Merkle tree comparison and repair between whole members. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes, printableText } from '@torc/base/bytes';
import { encodeRecord } from '@torc/base/record/codec';
import type { TorcRecord } from '@torc/base/record/record';
import type { FollowerVerdict } from '@torc/node/anti-entropy/anti-entropy';
import { ringStatus } from '@torc/node/admin/ring-status';
import { RecordPutter } from '@torc/node/store/record-putter';
import { EngineKey, KEY_PREFIX_BYTES } from '@torc/storage/key';
import { runReturningFollower } from '../../src/bugs/returning-follower.ts';
import { recordAt } from '../../src/cluster/buckets.ts';
import { LATEST, type Story } from '../cluster/story.ts';
import { assertHeld, damage, isCaughtUp, rangeOfKey, startRing, underLoad } from '../recovery/ring.ts';

const KEY = 'key-7';

interface Ring {
  readonly story: Story;
  readonly leader: string;
  readonly follower: string;
}

async function ringOf(seed: string): Promise<Ring> {
  const story = await startRing(seed, { partitionBits: 0 });
  const leader = story.leader(KEY) as string;
  return { story, leader, follower: story.replicas(KEY).find((id) => id !== leader) as string };
}

function engineKey(key: string): EngineKey {
  return new EngineKey().aim(LATEST, asciiBytes(key), 0, key.length);
}

/** Changes one node's copy behind the protocol's back, as a faulty disk or a bug would. */
function tamper(story: Story, id: string, record: Uint8Array | undefined): void {
  const { engine } = story.node(id).node;
  const putter = new RecordPutter(engine);
  if (record === undefined) putter.putAbsent(engineKey(KEY));
  else engine.withLoaded(() => putter.put(engineKey(KEY), record, 0, record.length));
  engine.commitNow();
}

/** Runs a verification or a repair on the leader. Returns each follower's result as text, keyed by node name. */
async function check({ story, leader }: Ring, aim: 'verify' | 'repair'): Promise<Record<string, string>> {
  const { leaders, node } = story.node(leader);
  const verdicts = await story.world.settle(leaders.antiEntropy.check(0, aim, 'urgent'));
  return Object.fromEntries((verdicts ?? []).map((one) => [node.nameOf(one.follower), textOf(one)]));
}

function textOf(one: FollowerVerdict): string {
  if (one.verdict !== 'differs') return one.verdict;
  return one.keys.map(({ key, lacking }) => `${printableText(key.subarray(KEY_PREFIX_BYTES))}: ${lacking}`).join();
}

async function repair(ring: Ring): Promise<void> {
  await check(ring, 'repair');
  await ring.story.until(() => isCaughtUp(ring.story));
  await ring.story.world.pass(100);
  assert.deepEqual(Object.values(await check(ring, 'verify')), ['equal', 'equal']);
}

test('a follower that returns under load catches up by Merkle tree comparison and ends up equal', async () => {
  for (const seed of [1, 2]) assert.deepEqual(await runReturningFollower(seed, []), [], `seed ${seed}`);
});

test('verification reports a key that a follower lost but does not restore it, and repair restores it', async () => {
  const ring = await ringOf('follower lost');
  const { story, follower } = ring;
  tamper(story, follower, undefined);
  assert.deepEqual(Object.values(await check(ring, 'verify')).sort(), ['equal', `${KEY}: follower`]);
  await story.world.pass(2000);
  assert.deepEqual(story.held(follower, KEY), []);
  await underLoad(story, [ring.leader], () => check(ring, 'repair').then(() => story.until(() => isCaughtUp(story))));
  assertHeld(story, follower, 'a');
});

/** The differences that all members report in their status. */
function reported({ story }: Ring): Record<string, number>[] {
  const counts = story.replicas(KEY).map((id) => ringStatus(story.node(id)).leaders?.differing ?? {});
  return counts.filter((one) => Object.keys(one).length > 0);
}

test('the ring status reports a diverged replica until it has been repaired', async () => {
  const ring = await ringOf('reported');
  tamper(ring.story, ring.follower, undefined);
  await check(ring, 'verify');
  await ring.story.world.pass(5000);
  assert.deepEqual(reported(ring), [{ [ring.follower]: 1 }]);
  await check(ring, 'repair');
  await ring.story.until(() => reported(ring).length === 0, 5000);
  assertHeld(ring.story, ring.follower, 'a');
});

test('the ring status still reports a diverged replica after the leader has changed', async () => {
  const ring = await ringOf('reported across leaders');
  const { story, leader, follower } = ring;
  const next = story.replicas(KEY).find((id) => id !== leader && id !== follower) as string;
  tamper(story, follower, undefined);
  await check(ring, 'verify');
  story.node(leader).leaders.trusted?.handOver(0, story.sim(next).actor);
  await story.until(() => story.leader(KEY) === next && isCaughtUp(story));
  assert.deepEqual(reported(ring), [{ [follower]: 1 }]);
  await repair({ ...ring, leader: next });
  assert.deepEqual(reported(ring), []);
});

test('repair restores a key that the leader lost, instead of deleting it from the followers', async () => {
  const ring = await ringOf('leader lost');
  tamper(ring.story, ring.leader, undefined);
  assert.deepEqual(Object.values(await check(ring, 'verify')), [`${KEY}: leader`, `${KEY}: leader`]);
  await repair(ring);
  for (const id of ring.story.replicas(KEY)) assertHeld(ring.story, id, 'a');
});

for (const stale of ['leader', 'follower'] as const) {
  test(`repair does not resurrect a deleted key that is still stored on the ${stale}`, async () => {
    const ring = await ringOf(`stale ${stale}`);
    const { story } = ring;
    const { node } = story.node(ring[stale]);
    const before = encodeRecord(recordAt(node, { db: LATEST, key: KEY }) as TorcRecord).slice();
    await story.write(ring.leader, KEY, undefined, 'all');
    tamper(story, ring[stale], before);
    assert.equal((await check(ring, 'verify'))[ring.follower], `${KEY}: neither`);
    await repair(ring);
    for (const id of story.replicas(KEY)) assert.deepEqual(story.held(id, KEY), [], id);
  });
}

test('repair does not resurrect a key from one follower after the majority purged its tombstone', async () => {
  const ring = await ringOf('outvoted');
  const { story, follower } = ring;
  for (const id of story.replicas(KEY)) if (id !== follower) tamper(story, id, undefined);
  assert.equal((await check(ring, 'verify'))[follower], `${KEY}: leader`);
  await repair(ring);
  for (const id of story.replicas(KEY)) assert.deepEqual(story.held(id, KEY), [], id);
});

test('verification reports unknown, not equal, for a follower that is down or has a corrupt block', async () => {
  const ring = await ringOf('unknown');
  const { story, follower } = ring;
  await damage(story, follower, rangeOfKey(KEY));
  assert.equal((await check(ring, 'verify'))[follower], 'unknown');
  await story.until(() => !story.node(follower).leaders.recovery.damage.has(0) && isCaughtUp(story));
  await story.world.pass(2000);
  assert.equal((await check(ring, 'verify'))[follower], 'equal');
  story.sim(follower).crash('process');
  assert.equal((await check(ring, 'verify'))[follower], 'unknown');
});

test('an anti-entropy check that is started on a follower compares nothing', async () => {
  const ring = await ringOf('follower');
  assert.deepEqual(await check({ ...ring, leader: ring.follower }, 'repair'), {});
});
