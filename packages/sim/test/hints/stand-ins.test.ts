/** Tests sloppy quorums: members that have no replica of a key store hints on behalf of unreachable replicas. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodesOf, Story, valuesOf } from '../cluster/story.ts';
import { isCaughtUp, start } from '../recovery/ring.ts';

const KEY = 'key';

/** Six nodes, with the given number of the key's replicas down. */
async function ringWithout(dead: number): Promise<{ story: Story; replicas: readonly string[]; others: string[] }> {
  const story = await Story.start({ seed: 'stand-ins', members: nodesOf('a', 6), copies: 3, partitionBits: 3 });
  await story.until(() => isCaughtUp(story));
  const replicas = story.replicas(KEY);
  for (const id of replicas.slice(0, dead)) story.sim(id).crash('process');
  await story.world.pass(2000);
  return { story, replicas, others: story.world.members.map(({ id }) => id).filter((id) => !replicas.includes(id)) };
}

function holdersOf({ world }: Story): string[] {
  return world.members.filter(({ member }) => (member?.leaders.hintCount ?? 0) > 0).map(({ id }) => id);
}

test('a write at quorum with one replica up is also stored on a stand-in, and survives a lost disk', async () => {
  const { story, replicas } = await ringWithout(2);
  const last = replicas[2] as string;
  assert.equal((await story.write(last, KEY, 'v', 'quorum')).outcome, 'applied');
  assert.equal(holdersOf(story).length, 2);
  story.sim(last).loseDisk();
  await start(story, ...replicas);
  await story.until(() => isCaughtUp(story) && holdersOf(story).length === 0);
  assert.deepEqual(valuesOf(await story.read(last, KEY, 'strict')), ['v']);
});

test('with all replicas down, a write through any stand-in is readable through any other', async () => {
  const { story, others } = await ringWithout(3);
  for (const writer of others) {
    assert.equal((await story.write(writer, KEY, writer, 'quorum')).outcome, 'applied');
    for (const reader of others) assert.deepEqual(valuesOf(await story.read(reader, KEY, 'quorum')), [writer]);
  }
  const absent = await story.read(others[0] as string, `{${KEY}}other`, 'quorum');
  assert.equal(absent.code, 'UNAVAILABLE', 'a stand-in cannot tell that a key is absent');
});

test('reads through a node that is not a replica create no hints there', async () => {
  const { story, replicas, others } = await ringWithout(0);
  await story.write(others[0] as string, KEY, 'v', 'all');
  for (const id of replicas.slice(0, 2)) story.sim(id).crash('process');
  await story.world.pass(2000);
  for (const reader of others) assert.deepEqual(valuesOf(await story.read(reader, KEY, 'quorum')), ['v']);
  assert.deepEqual(holdersOf(story), []);
});

test('a write at level one with all replicas down is stored only on the coordinator', async () => {
  const { story, others } = await ringWithout(3);
  await story.write(others[2] as string, KEY, 'v', 'one');
  assert.deepEqual(holdersOf(story), [others[2]]);
});
