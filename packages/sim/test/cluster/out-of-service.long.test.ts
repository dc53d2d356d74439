/** Tests the procedures in `docs/operating/data-centres.md`, and quiescing a member for a reboot. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Level } from '@torc/base/level';
import { Replica } from '@torc/cluster/replication/replica';
import { DcApi } from '@torc/node/admin/dc-api';
import { GrowthApi } from '@torc/node/admin/growth-api';
import { QuiesceApi } from '@torc/node/admin/quiesce-api';
import { assertRead, isCaughtUp, KEYS, leadsOf, start, startRing, underLoad, writeAll } from '../recovery/ring.ts';
import { nodesOf, type Story, valuesOf } from './story.ts';

function apisAt(story: Story, id: string): { dcs: DcApi; quiesce: QuiesceApi; growth: GrowthApi } {
  const [member, { clock }] = [story.node(id), story.sim(id)];
  const growth = new GrowthApi(member, clock);
  return { growth, dcs: new DcApi(member, growth, clock), quiesce: new QuiesceApi(member, growth, clock) };
}

async function granted<T extends object>(story: Story, work: Promise<T>): Promise<Exclude<T, { refused: string }>> {
  const answer = await story.world.settle(work);
  assert.ok(!('refused' in answer), JSON.stringify(answer));
  return answer as Exclude<T, { refused: string }>;
}

async function refusalOf(story: Story, work: Promise<object>): Promise<string> {
  return JSON.stringify(await story.world.settle(work));
}

function startDcs(seed: string, copies: Readonly<Record<string, number>>): Promise<Story> {
  const copiesByDc = Object.entries(copies).map(([dc, count]) => ({ dc, copies: count }));
  const members = copiesByDc.flatMap(({ dc, copies: count }) => nodesOf(dc, count));
  return startRing(seed, { members, copies: members.length, copiesByDc });
}

async function done(story: Story, at: string): Promise<void> {
  const { growth } = apisAt(story, at);
  const { epoch } = story.world.topology;
  await story.until(() => story.node(at).ring.epoch >= epoch);
  await story.until(() => growth.list().every(({ state }) => state === 'done'), 180_000);
}

async function lose(story: Story, ...ids: readonly string[]): Promise<void> {
  for (const id of ids) story.sim(id).crash('process');
  await story.world.pass(5000);
}

async function failBack(story: Story, at: string, dc: string, ...ids: readonly string[]): Promise<void> {
  await start(story, ...ids);
  await story.world.pass(5000);
  await granted(story, apisAt(story, at).dcs.apply({ action: 'failback', dc }));
  await done(story, at);
  await story.until(() => isCaughtUp(story));
}

test('a quiesced member gives up leadership, reboots without delays or spares, and leads again later', async () => {
  const story = await startRing('quiesce', { nodes: 4, partitionBits: 3, spareAfterMs: 2000 });
  const { quiesce } = apisAt(story, 'a1');
  const [spread, replicas] = [leadsOf(story).join(), KEYS.map((key) => story.replicas(key))];
  const reboot = async (): Promise<void> => {
    assert.ok((await granted(story, quiesce.set('a2', 30_000))).leads > 0);
    await story.world.pass(1000);
    const { leads, needed } = await granted(story, quiesce.status('a2'));
    assert.deepEqual([leads, needed], [0, 0]);
    assert.ok((await granted(story, quiesce.status('a3'))).needed > 0, 'a second member cannot stop meanwhile');
    await lose(story, 'a2');
    assert.deepEqual(
      KEYS.map((key) => story.replicas(key)),
      replicas,
    );
    await start(story, 'a2');
  };
  assert.ok((await underLoad(story, ['a1', 'a4'], reboot, 2)) < 100, 'no command waits as long as for an election');
  await story.world.pass(15_000);
  assert.equal(leadsOf(story)[1], 0);
  await story.until(() => leadsOf(story).join() === spread, 25_000);
});

test('an evacuated data centre gives up all replicas under load, and regains them on failback', async () => {
  const story = await startDcs('evacuate', { a: 3, b: 3 });
  await underLoad(
    story,
    ['b2'],
    async () => {
      await granted(story, apisAt(story, 'a1').dcs.apply({ action: 'evacuate', dc: 'a' }));
      await done(story, 'b1');
    },
    2,
  );
  const [left] = apisAt(story, 'b1').dcs.list();
  assert.deepEqual([left?.state, left?.replicas, left?.voters], ['evacuated', 0, 0]);
  await lose(story, 'a1', 'a2', 'a3');
  await writeAll(story, 'b1', 'b');
  await failBack(story, 'b1', 'a', 'a1', 'a2', 'a3');
  for (const key of KEYS) assert.deepEqual([story.replicas(key).length, story.held('a3', key)], [6, ['b']]);
});

/**
 * Fences data centre `a`, which has half of the replicas. Among the survivors only b3 has the latest writes, and its
 * messages are delayed during the election.
 */
async function fenceHalf(): Promise<Story> {
  const story = await startDcs('fence half', { a: 3, b: 3 });
  const behind = story.cutOff('b1', 'b2');
  await story.world.pass(3000);
  await writeAll(story, 'a1', 'b', KEYS.slice(0, 8));
  await lose(story, 'a1', 'a2', 'a3');
  behind.heal();
  await story.world.pass(10_000);
  const { dcs } = apisAt(story, 'b1');
  assert.equal((await story.write('b1', 'other', 'v', 'strict')).code, 'UNAVAILABLE');
  assert.equal((await story.write('b1', 'local', 'v', 'local_quorum')).outcome, 'applied');
  const plan = await granted(story, dcs.plan({ action: 'fence', dc: 'a' }));
  assert.deepEqual([plan.fenced, plan.atRisk, plan.replacesVoters], [4, 0, true]);
  let slow: { heal(): void } | undefined;
  story.node('b1').ring.onChange(({ labels = [] }) => {
    if (labels.length > 0) slow ??= story.cutOff('b3');
  });
  await granted(story, dcs.apply({ action: 'fence', dc: 'a' }));
  await story.world.pass(3000);
  slow?.heal();
  await done(story, 'b1');
  await story.world.pass(5000);
  return story;
}

test('fencing half of the replicas loses no write, even if only one survivor has the latest ones', async () => {
  const story = await fenceHalf();
  const values = KEYS.map((_, n) => [n < 8 ? 'b' : 'a']);
  for (const [n, key] of KEYS.entries()) assert.deepEqual(valuesOf(await story.read('b1', key, 'strict')), values[n]);
  await lose(story, 'b3');
  await writeAll(story, 'b1', undefined, KEYS.slice(0, 1));
  await failBack(story, 'b1', 'a', 'a1', 'a2', 'a3', 'b3');
  assert.deepEqual(
    KEYS.map((key) => story.held('a2', key)),
    values.with(0, []),
  );
  assert.deepEqual(story.held('a2', 'local'), ['v']);
});

test('planted bug: writes are lost if a mere majority of the survivors can elect after a fence', async (t) => {
  t.mock.getter(Replica.prototype, 'votesNeeded', function (this: Replica) {
    return this.majority;
  });
  const story = await fenceHalf();
  assert.deepEqual(valuesOf(await story.read('b1', KEYS[0] as string, 'strict')), ['a']);
});

/** Writes new keys until `isOver` returns true. Returns the acknowledged keys, with the time at which each was sent. */
async function writeOn(story: Story, at: string, level: Level, isOver: () => boolean): Promise<Map<string, number>> {
  const acknowledged = new Map<string, number>();
  for (let count = 0; !isOver(); count += 1) {
    const [key, sentMs] = [`${at} ${level} ${count}`, story.world.scheduler.nowMs()];
    if ((await story.writing(at, key, 'v', level)).outcome === 'applied') acknowledged.set(key, sentMs);
    await story.world.sleep(300);
  }
  return acknowledged;
}

for (const [name, copies] of [
  ['half of the replicas and most voters', { a: 3, b: 3 }],
  ['a minority of the replicas', { a: 2, b: 3 }],
] as const) {
  test(`fencing an isolated, running data centre with ${name} loses no write`, async () => {
    const story = await startDcs(`fence behind a cut, ${name}`, copies);
    const { network, members, scheduler } = story.world;
    const hostsIn = (dc: string): string[] => members.filter((one) => one.dc === dc).map(({ host }) => host);
    let isOver = false;
    const write = (at: string, level: Level): Promise<Map<string, number>> => writeOn(story, at, level, () => isOver);
    const writers = [write('a1', 'strict'), write('a2', 'local_quorum'), write('a2', 'quorum'), write('b2', 'strict')];
    await story.world.pass(2000);
    const [cut, cutMs] = [network.cut(hostsIn('a'), hostsIn('b')), scheduler.nowMs()];
    await story.world.pass(6000);
    await granted(story, apisAt(story, 'b1').dcs.apply({ action: 'fence', dc: 'a' }));
    await done(story, 'b1');
    await writeAll(story, 'b1', 'b');
    assert.equal((await story.read('a1', KEYS[0] as string, 'strict')).code, 'UNAVAILABLE');
    isOver = true;
    const [strict, local, ...others] = await story.world.settle(Promise.all(writers));
    const afterCut = (keys = new Map<string, number>()): number => [...keys.values()].filter((ms) => ms > cutMs).length;
    assert.equal(afterCut(strict), 0);
    assert.ok(afterCut(local) > 10, 'the fenced data centre goes on taking hints');
    cut.heal();
    await failBack(story, 'b1', 'a');
    await assertRead(story, 'a1', 'b');
    for (const key of [strict, local, ...others].flatMap((keys) => Array.from(keys?.keys() ?? [])))
      assert.deepEqual(valuesOf(await story.read('a1', key, 'strict')), ['v'], key);
  });
}

test('fencing is refused for a reachable data centre, and for a majority unless the loss is accepted', async () => {
  const story = await startDcs('fence most', { a: 2, b: 1 });
  const { dcs } = apisAt(story, 'b1');
  const fence = { action: 'fence', dc: 'a' } as const;
  assert.match(await refusalOf(story, dcs.apply(fence, true)), /a is not lost: a1, a2 answered/);
  assert.match(await refusalOf(story, dcs.apply({ action: 'fence', dc: 'c' })), /the data centres are a, b/);
  assert.match(await refusalOf(story, dcs.apply({ action: 'failback', dc: 'a' })), /neither evacuated nor fenced/);
  await lose(story, 'a1', 'a2');
  const { epoch } = story.world.topology;
  assert.match(await refusalOf(story, dcs.apply(fence)), /\b4 partitions have no reachable majority/);
  assert.equal(story.world.topology.epoch, epoch);
  await granted(story, dcs.apply(fence, true));
  await done(story, 'b1');
  await assertRead(story, 'b1', 'a');
  await writeAll(story, 'b1', 'b');
  assert.match(await refusalOf(story, dcs.apply({ action: 'failback', dc: 'a' })), /a1, a2 did not answer/);
  await failBack(story, 'b1', 'a', 'a1', 'a2');
  await assertRead(story, 'a1', 'b');
});

test('after one of three data centres is fenced, each_quorum needs only the other two', async () => {
  const story = await startDcs('fence third', { a: 2, b: 2, c: 2 });
  await lose(story, 'c1', 'c2');
  assert.equal((await story.write('a1', 'k', 'v', 'each_quorum')).code, 'UNAVAILABLE');
  await granted(story, apisAt(story, 'a1').dcs.apply({ action: 'fence', dc: 'c' }));
  await story.world.pass(5000);
  assert.equal((await story.write('a1', 'k', 'v', 'each_quorum')).outcome, 'applied');
  await assertRead(story, 'b1', 'a');
});

test('leadership moves to the data centre that receives the writes, and follows when that changes', async () => {
  const story = await startDcs('writers', { a: 2, b: 2 });
  const leadsIn = (from: number): number =>
    leadsOf(story)
      .slice(from, from + 2)
      .reduce((sum, leads) => sum + leads);
  assert.ok(leadsIn(0) > 0 && leadsIn(2) > 0);
  for (const [ids, from] of [
    [['b1', 'b2'], 2],
    [['a1', 'a2'], 0],
  ] as const) {
    await underLoad(
      story,
      ids,
      async () => {
        await story.until(() => leadsIn(from) === 4, 15_000);
        for (let second = 0; second < 13; second += 1) {
          await story.world.pass(1000);
          assert.equal(leadsIn(2 - from), 0);
        }
      },
      16,
    );
  }
});
