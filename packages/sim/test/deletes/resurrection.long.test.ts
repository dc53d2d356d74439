/**
 * Tests ways in which purging tombstones has resurrected deleted data in other systems, and conditions that must
 * prevent tombstones from being purged.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { compactAll } from '../../src/cluster/healed.ts';
import { recordAt } from '../../src/cluster/buckets.ts';
import { ResurrectionRun, RETURNS } from '../../src/deletes/resurrection-run.ts';
import { LATEST, nodesOf, Story, valuesOf } from '../cluster/story.ts';

for (const [seed, how] of RETURNS.entries()) {
  test(`a deleted value is not resurrected by ${how}`, async () => {
    assert.deepEqual(await new ResurrectionRun(seed, how).run(), []);
  });
}

async function ringWithTombstone(seed: string, nodes: number, tombstoneGraceMs: number): Promise<Story> {
  const story = await Story.start({ seed, members: nodesOf('a', nodes), copies: 3, hintPolicy: { tombstoneGraceMs } });
  // Write enough tombstones, in enough sorted runs, to trigger a full compaction.
  const keys = ['key', ...Array.from({ length: 30 }, (_, n) => `{key}${n}`)];
  for (const [at, key] of keys.entries()) {
    for (const value of ['value', undefined]) await story.write('a1', key, value, 'all');
    if (at % 3 === 0) await compactAll(story.world);
  }
  return story;
}

/** Advances time, compacts, and returns the number of replicas that still have a record of the key. */
async function recordsAfter(story: Story, ms: number, key = 'key'): Promise<number> {
  await story.world.pass(ms);
  await compactAll(story.world);
  return story.replicas(key).filter((id) => recordAt(story.node(id).node, { db: LATEST, key }) !== undefined).length;
}

test('a tombstone is kept for the grace period, and then purged even on an idle ring', async () => {
  const story = await ringWithTombstone('grace', 3, 10_000);
  assert.equal(await recordsAfter(story, 5000), 3);
  assert.equal(await recordsAfter(story, 11_000), 0);
});

test('an unreachable member prevents the purging of a tombstone, even if it is not a replica', async () => {
  const story = await ringWithTombstone('silent', 4, 5000);
  const outsider = story.world.members.find(({ id }) => !story.replicas('key').includes(id)) ?? assert.fail();
  const cut = story.cutOff(outsider.id);
  assert.equal(await recordsAfter(story, 15_000), 3);
  cut.heal();
  assert.ok((await recordsAfter(story, 8000)) < 3);
});

test('compaction on a replica does not drop an expired value, so the key counts stay equal', async () => {
  const story = await ringWithTombstone('expired', 3, 0);
  // Disable background expiry. The expired value then stays, as it does while the leader cannot confirm the time.
  for (const { running } of story.world.members) running.router.expire = () => 'done';
  await story.write('a1', 'brief', 'value', 'all', { expiresAtMs: story.sim('a1').clock.wallMs() + 100 });
  assert.equal(await recordsAfter(story, 4000, 'brief'), 3);
  await story.write('a1', 'brief', 'again', 'all');
  assert.deepEqual(valuesOf(await story.read('a2', 'brief', 'strict')), ['again']);
  assert.deepEqual(
    story.world.members.map(({ running }) => running.node.engine.valueCount(LATEST)),
    [1, 1, 1],
  );
});
