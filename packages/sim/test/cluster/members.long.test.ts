/**
 * Tests adding and removing members of a simulated cluster. Topology epochs and replica placements are checked at each
 * step.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTopology } from '@torc/cluster/topology/codec';
import { memberOf } from '@torc/cluster/topology/topology';
import { GrowthApi } from '@torc/node/admin/growth-api';
import type { ChangeRequest, ChangeStatus, JoiningNode, Refused } from '@torc/node/admin/change-results';
import { isWhole, unhealed } from '../../src/cluster/healed.ts';
import { askGrowth } from '../../src/cluster/operator.ts';
import { nodesOf, Story, type StoryShape, valuesOf } from './story.ts';

const KEYS = Array.from({ length: 24 }, (_, n) => `key-${n}`);

function joiner(id: string, more: Partial<JoiningNode> = {}): JoiningNode {
  return { id, host: `h-${id}`, rack: 'r', dc: 'a', weight: 100, address: `${id}:6379`, ...more };
}

/** Starts a cluster of `count` nodes in one rack, and writes the test keys. */
async function ringOf(count: number, more: Partial<StoryShape> = {}): Promise<Story> {
  const members = nodesOf('a', count).map((member) => ({ ...member, rack: 'r' }));
  const shape = { seed: 'members', members, copies: 3, partitionBits: 3, spareAfterMs: Infinity };
  const story = await Story.start({ ...shape, ...more });
  await story.world.pass(1000);
  for (const key of KEYS) assert.equal((await story.write('a1', key, key, 'quorum')).outcome, 'applied');
  return story;
}

async function at<T>(story: Story, id: string, ask: (growth: GrowthApi) => Promise<T>): Promise<T> {
  return (await story.world.settle(askGrowth(story.sim(id), ask))) as T;
}

function accepted<T extends object>(answer: T | Refused): T {
  assert.ok(!('refused' in answer), JSON.stringify(answer));
  return answer;
}

async function apply(story: Story, id: string, request: ChangeRequest): Promise<ChangeStatus> {
  return accepted(await at(story, id, (growth) => growth.apply(request)));
}

function listAt(story: Story, id: string): ChangeStatus[] {
  return new GrowthApi(story.node(id), story.sim(id).clock).list();
}

/** Waits for all membership changes to finish. Asserts that the members are `names`, and that no key is lost. */
async function settles(story: Story, names: string): Promise<void> {
  const { world } = story;
  for (let ms = 0; ms < 30_000 && unhealed(world, []).length > 0; ms += 200) await world.pass(200);
  assert.deepEqual(unhealed(world, []), []);
  assert.equal(world.topology.members.map(({ id }) => id).join(' '), names);
  for (const key of KEYS)
    assert.deepEqual(valuesOf(await story.read(world.members[0]?.id ?? '', key, 'strict')), [key]);
}

function votersOf({ world: { topology } }: Story): string {
  return topology.voters.map((actor) => memberOf(topology, actor)?.id).join(' ');
}

test('a ring grows from one node to five and shrinks back to one without losing an increment', async () => {
  const story = await ringOf(1, { hasFixedAuthority: true });
  const { world } = story;
  const counter = { isRunning: true, applied: 0, unsure: 0 };
  const counting = (async (): Promise<void> => {
    for (; counter.isRunning; await world.sleep(50)) {
      const sim = world.members.findLast(({ member }) => member?.ring.self?.state === 'active');
      const answer = await sim?.ask({ kind: 'increment', db: 0, key: 'n', level: 'quorum', isPlain: false });
      if (answer?.outcome === 'applied') counter.applied += 1;
      else if (answer?.outcome !== 'rejected') counter.unsure += 1;
    }
  })();
  await apply(story, 'a1', { kind: 'add', node: joiner('b') });
  await settles(story, 'a1 b');
  assert.deepEqual([story.replicas('n').length, votersOf(story)], [2, 'a1']);
  for (const id of ['c', 'd', 'e']) await apply(story, 'b', { kind: 'add', node: joiner(id) });
  await settles(story, 'a1 b c d e');
  assert.deepEqual([story.replicas('n').length, votersOf(story)], [3, 'a1 b c d e']);
  for (const node of ['a1', 'b']) await apply(story, 'e', { kind: 'remove', node });
  await settles(story, 'c d e');
  assert.equal(votersOf(story), 'c d e');
  for (const node of ['c', 'd']) await apply(story, 'e', { kind: 'remove', node, allowsFewerCopies: true });
  await settles(story, 'e');
  counter.isRunning = false;
  await world.settle(counting);
  const count = Number(valuesOf(await story.read('e', 'n', 'strict'))[0]);
  assert.ok(counter.applied > 50 && count >= counter.applied && count <= counter.applied + counter.unsure);
  assert.deepEqual(new Set(listAt(story, 'e').map(({ state }) => state)), new Set(['done']));
});

test('planning to add a member changes nothing, and predicts the transfers that adding it makes', async () => {
  const story = await ringOf(3);
  const { epoch } = story.world.topology;
  const request = { kind: 'add', node: joiner('b') } as const;
  const plan = accepted(await at(story, 'a2', (growth) => growth.plan(request)));
  assert.equal(story.world.topology.epoch, epoch);
  assert.deepEqual(
    plan.transfers.map(({ from, to, replicas }) => `${from} ${to} ${replicas}`),
    ['a1 b 2', 'a2 b 2', 'a3 b 2'],
  );
  assert.ok(plan.bytes > 0 && plan.isFullyReplicated);
  const options = { addresses: { a1: 'first' } };
  const admission = accepted(await at(story, 'a2', (growth) => growth.admit(request.node, options)));
  const { members } = decodeTopology(admission.topology);
  assert.deepEqual(
    members.map(({ address }) => address),
    ['first', undefined, undefined, 'b:6379'],
  );
  assert.deepEqual([admission.actor, admission.change?.replicasLeft], [4, 6]);
  assert.equal(accepted(await at(story, 'a3', (growth) => growth.admit(request.node))).actor, 4);
  await settles(story, 'a1 a2 a3 b');
  assert.equal(story.probe.counts.get('moves: add'), 6);
  assert.deepEqual(
    listAt(story, 'b').map(({ log }) => log.map(({ text }) => text)),
    [['add b, asked at a2: 6 replicas to copy', 'done']],
  );
});

for (const victim of ['a1', 'b']) {
  test(`adding a member resumes after a crash of ${victim}, and copies no replica twice`, async () => {
    const story = await ringOf(3);
    await apply(story, 'a2', { kind: 'add', node: joiner('b') });
    await story.until(() => story.probe.counts.has('moves: add'));
    story.sim(victim).crash('dropped');
    await story.world.pass(3000);
    await story.world.settle(story.sim(victim).start());
    await settles(story, 'a1 a2 a3 b');
    assert.equal(story.probe.counts.get('moves: add'), 6);
  });
}

test('a leaving member is not removed before it has delivered its hints', async () => {
  const story = await ringOf(4);
  const { id } = await apply(story, 'a1', { kind: 'remove', node: 'a4' });
  const cut = story.cutOff('a4');
  assert.equal((await story.write('a4', 'late', 'kept', 'one', { form: 'torc' })).isWeak, true);
  await story.world.pass(10_000);
  assert.match(listAt(story, 'a1')[id - 1]?.waitsFor ?? '', /a4 to come back up and deliver its hints/);
  cut.heal();
  await settles(story, 'a1 a2 a3');
  assert.deepEqual(valuesOf(await story.read('a1', 'late', 'strict')), ['kept']);
});

test('a dead voter is replaced by a new node on its host, and leaves the ring when it restarts', async () => {
  const story = await ringOf(3);
  const dead = story.sim('a1');
  dead.crash('dropped');
  await story.world.pass(2000);
  await apply(story, 'a2', { kind: 'replace', node: 'a1', by: joiner('b', { host: 'h-a1' }) });
  await story.until(() => listAt(story, 'a2')[0]?.state === 'done');
  assert.equal(votersOf(story), 'a2 a3 b');
  await story.world.settle(dead.start());
  await settles(story, 'a2 a3 b');
  await apply(story, 'b', { kind: 'add', node: joiner('a1', { host: 'other' }) });
  await settles(story, 'a2 a3 b a1');
});

test('a dead member of a two-member ring can be removed, although no partition has a leader', async () => {
  const story = await ringOf(2);
  story.sim('a2').crash('dropped');
  await story.world.pass(2000);
  await apply(story, 'a1', { kind: 'remove', node: 'a2', allowsFewerCopies: true });
  await story.until(() => listAt(story, 'a1')[0]?.state === 'done');
  await story.world.settle(story.world.retire(story.sim('a2')));
  await settles(story, 'a1');
});

test('no key is lost if one of two replicas loses its disk while a third is being added', async () => {
  const story = await ringOf(2);
  await apply(story, 'a1', { kind: 'add', node: joiner('b') });
  await story.until(() => story.probe.counts.has('moves: add'));
  story.sim('b').crash('process');
  story.sim('a2').loseDisk();
  await story.world.settle(story.sim('a2').start());
  await story.world.pass(10_000);
  assert.deepEqual(valuesOf(await story.read('a2', 'key-1', 'strict')), ['key-1']);
  await story.world.settle(story.sim('b').start());
  await settles(story, 'a1 a2 b');
});

test('an unresponsive joining node blocks no other membership change, and a cancel removes it', async () => {
  const story = await ringOf(3);
  const { id } = await apply(story, 'a1', { kind: 'add', node: joiner('never') });
  await story.until(() => story.sim('never').member !== undefined);
  story.sim('never').crash('dropped');
  await apply(story, 'a1', { kind: 'add', node: joiner('b') });
  await story.until(() => listAt(story, 'a1')[1]?.state === 'done');
  assert.match(listAt(story, 'a1')[0]?.waitsFor ?? '', /^never to answer/);
  assert.equal(accepted(await at(story, 'b', (growth) => growth.cancel(id))).state, 'cancelling');
  await story.until(() => listAt(story, 'a1')[0]?.state === 'cancelled');
  await story.world.settle(story.world.retire(story.sim('never')));
  await settles(story, 'a1 a2 a3 b');
});

test('a paused change moves nothing until it is resumed, and a cancelled removal leaves the member in place', async () => {
  const story = await ringOf(4, { partitionBits: 5 });
  const { id } = await apply(story, 'a1', { kind: 'remove', node: 'a4' });
  accepted(await at(story, 'a1', (growth) => growth.pause(id)));
  await story.world.pass(2000);
  const { epoch } = story.world.topology;
  await story.world.pass(2000);
  assert.equal(story.world.topology.epoch, epoch);
  const left = listAt(story, 'a2')[0]?.replicasLeft ?? 0;
  accepted(await at(story, 'a2', (growth) => growth.resume(id)));
  await story.until(() => (listAt(story, 'a2')[0]?.replicasLeft ?? 0) < left);
  accepted(await at(story, 'a3', (growth) => growth.cancel(id)));
  await settles(story, 'a1 a2 a3 a4');
  assert.equal(listAt(story, 'a4')[0]?.state, 'cancelled');
});

test('a member whose known peers all left while it was down learns the topology from new members', async () => {
  const story = await ringOf(3, { spareAfterMs: 1000 });
  accepted((await at(story, 'a1', (growth) => growth.setLabel('k', 'v'))) ?? {});
  await story.world.settle(story.sim('a3').stop());
  for (const id of ['b', 'c', 'd']) await apply(story, 'a1', { kind: 'add', node: joiner(id) });
  await story.until(() => story.world.topology.voters.length === 5);
  const sleeper = story.sim('a3');
  await apply(story, 'b', { kind: 'weight', node: 'a3', weight: 0 });
  for (const node of ['a1', 'a2']) await apply(story, 'b', { kind: 'remove', node });
  await story.until(() => story.world.departed.length === 2);
  await story.world.settle(sleeper.start());
  await story.until(() => isWhole(sleeper.member) && sleeper.running.ring.epoch === story.world.topology.epoch);
  await settles(story, 'a3 b c d');
});
