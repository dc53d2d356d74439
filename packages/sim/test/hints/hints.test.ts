/** Tests hinted handoff on complete simulated nodes, in cases that random runs rarely reach. */
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { Execution } from '@torc/node/routing/execution';
import type { ForwardedRequest } from '@torc/node/routing/forwarded-request';
import { recordAt } from '../../src/cluster/buckets.ts';
import { LATEST, nodesOf, SIBLINGS, Story, valuesOf } from '../cluster/story.ts';

/** A ring in which the key `k` has a value and a leader. */
async function ring(nodes: number): Promise<{ story: Story; leader: string; followers: string[] }> {
  const story = await Story.start({ seed: 1, members: nodesOf('a', nodes), copies: 3 });
  assert.equal((await story.write('a1', 'k', 'first', 'all')).outcome, 'applied');
  const leader = story.leader('k') as string;
  return { story, leader, followers: story.replicas('k').filter((id) => id !== leader) };
}

function delivered(story: Story): Promise<void> {
  return story.until(() => story.world.members.every(({ id }) => story.node(id).leaders.hintCount === 0));
}

/**
 * Delays a forwarded write until it has been acknowledged as a hint and a later write has been applied. Returns the
 * key's final value.
 */
async function afterLateArrival(): Promise<readonly string[]> {
  const { story, leader, followers } = await ring(3);
  const [asked = ''] = followers;
  await story.read(asked, 'k', 'strict');
  const cut = story.cutOff(asked);
  assert.equal((await story.write(asked, 'k', 'late', 'quorum', { form: 'torc' })).isWeak, true);
  assert.equal((await story.write(leader, 'k', 'later', 'strict')).outcome, 'applied');
  cut.heal();
  await delivered(story);
  return valuesOf(await story.read(asked, 'k', 'strict'));
}

test('a forwarded write that arrives after it was acknowledged as a hint overwrites no later write', async (t) => {
  assert.deepEqual(await afterLateArrival(), ['later']);
  const execute = Reflect.get(Execution.prototype, 'execute');
  t.mock.method(Execution.prototype, 'execute', function (this: Execution, request: ForwardedRequest, nowMs: number) {
    return execute.call(this, Object.assign(request, { withinMs: Number.POSITIVE_INFINITY }), nowMs);
  });
  assert.deepEqual(await afterLateArrival(), ['late'], 'a leader that begins commands at any time loses the write');
});

test('a hinted delete removes a value that the isolated node has never seen', async () => {
  const { story, leader, followers } = await ring(3);
  const [asked = ''] = followers;
  const cut = story.cutOff(asked);
  await story.write(leader, 'unseen', 'v', 'strict');
  await story.world.pass(2000);
  assert.equal((await story.write(asked, 'unseen', undefined, 'one')).outcome, 'applied');
  cut.heal();
  await delivered(story);
  assert.deepEqual(valuesOf(await story.read(leader, 'unseen', 'strict')), []);
});

for (const db of [LATEST, SIBLINGS]) {
  test(`repeated hints for one key do not grow its version vector, in database ${db}`, async () => {
    const { story, leader } = await ring(4);
    for (const { id } of story.world.members) {
      for (let n = 0; n < 30; n += 1) await story.write(id, 'hot', `${id}.${n}`, 'one', { db });
      await delivered(story);
    }
    assert.deepEqual(story.held(leader, 'hot', db), ['a4.29']);
    assert.ok((recordAt(story.node(leader).node, { db, key: 'hot' })?.vector.length ?? 99) <= 8);
  });
}

test('a read that finds a value expired replies only after a majority has the tombstone', async () => {
  const { story, leader } = await ring(3);
  await story.write(leader, 'k', 'brief', 'all', { expiresAtMs: story.node(leader).node.wallMs() + 500 });
  await story.world.pass(600);
  const holding = (): number => story.replicas('k').filter((id) => story.held(id, 'k').length > 0).length;
  assert.equal(holding(), 3);
  assert.deepEqual(valuesOf(await story.read(leader, 'k', 'quorum')), []);
  assert.ok(holding() <= 1);
});

test("a hint supersedes an earlier write through the same node, even if the leader's clock is ahead", async () => {
  const { story, leader, followers } = await ring(3);
  const [asked = '', other = ''] = followers;
  story.sim(leader).clock.jumpWall(3_600_000);
  await story.write(leader, 'k', 'ahead', 'all');
  // Keep the coordinator's own replica behind, so that the hint cannot learn the earlier write's timestamp from it.
  const deaf = mock.method(story.node(asked).leaders.recovery, 'receive', () => true);
  await story.write(leader, 'k', 'between', 'strict');
  assert.equal((await story.write(asked, 'k', 'earlier', 'strict')).outcome, 'applied');
  assert.equal((await story.write(asked, 'k', 'later', 'one', { form: 'torc' })).isWeak, true);
  await story.world.pass(200);
  assert.deepEqual(valuesOf(await story.read(other, 'k', 'strict')), ['later']);
  deaf.mock.restore();
});
