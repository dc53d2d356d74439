/** Tests hinted handoff on complete simulated nodes, in cases that random runs rarely reach. */
import assert from 'node:assert/strict';
import { mock, test } from 'node:test';
import { LeaderExecutor } from '@torc/ring/routing/leader-executor';
import type { ForwardedRequest } from '@torc/ring/routing/forwarded-request';
import { LWW_DB, nodesInDc, SIBLINGS_DB, SimRing, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { readLocalRecord } from '@torc/sim/cluster/buckets';

/** A ring in which the key `k` has a value and a leader. */
async function ring(nodes: number): Promise<{ cluster: SimRing; leader: string; followers: string[] }> {
  const cluster = await SimRing.start({ ...TINY_SHARDED, seed: 1, members: nodesInDc('a', nodes) });
  assert.equal((await cluster.write('a1', 'k', 'first', 'all')).outcome, 'applied');
  const leader = cluster.leader('k') as string;
  return { cluster, leader, followers: cluster.replicas('k').filter((id) => id !== leader) };
}

function delivered(cluster: SimRing): Promise<void> {
  return cluster.world.until(() => cluster.world.members.every(({ id }) => cluster.node(id).leaders.hintCount === 0));
}

/**
 * Delays a forwarded write until it has been acknowledged as a hint and a later write has been applied. Returns the
 * key's final value.
 */
async function afterLateArrival(): Promise<readonly string[]> {
  const { cluster, leader, followers } = await ring(3);
  const [asked = ''] = followers;
  await cluster.read(asked, 'k', 'strict');
  const cut = cluster.cutOff(asked);
  assert.equal((await cluster.write(asked, 'k', 'late', 'sloppy', { form: 'torc' })).isLeaderless, true);
  assert.equal((await cluster.write(leader, 'k', 'later', 'strict')).outcome, 'applied');
  cut.heal();
  await delivered(cluster);
  return valuesOf(await cluster.read(asked, 'k', 'strict'));
}

test('a delayed forwarded write, already acknowledged through hinted handoff, overwrites no later write', async (t) => {
  assert.deepEqual(await afterLateArrival(), ['later']);
  const execute = Reflect.get(LeaderExecutor.prototype, 'execute');
  t.mock.method(
    LeaderExecutor.prototype,
    'execute',
    function (this: LeaderExecutor, request: ForwardedRequest, nowMs: number) {
      return execute.call(this, Object.assign(request, { withinMs: Number.POSITIVE_INFINITY }), nowMs);
    },
  );
  assert.deepEqual(await afterLateArrival(), ['late'], 'a leader that begins commands at any time loses the write');
});

test('a hinted delete removes a value that the isolated node has never seen', async () => {
  const { cluster, leader, followers } = await ring(3);
  const [asked = ''] = followers;
  const cut = cluster.cutOff(asked);
  await cluster.write(leader, 'unseen', 'v', 'strict');
  await cluster.world.pass(2000);
  assert.equal((await cluster.write(asked, 'unseen', undefined, 'one')).outcome, 'applied');
  cut.heal();
  await delivered(cluster);
  assert.deepEqual(valuesOf(await cluster.read(leader, 'unseen', 'strict')), []);
});

for (const db of [LWW_DB, SIBLINGS_DB]) {
  test(`repeated hints for one key do not grow its version vector, in database ${db}`, async () => {
    const { cluster, leader } = await ring(4);
    for (const { id } of cluster.world.members) {
      for (let n = 0; n < 30; n += 1) await cluster.write(id, 'hot', `${id}.${n}`, 'one', { db });
      await delivered(cluster);
    }
    assert.deepEqual(cluster.storedValues(leader, 'hot', db), ['a4.29']);
    assert.ok((readLocalRecord(cluster.node(leader).node, { db, key: 'hot' })?.vector.length ?? 99) <= 8);
  });
}

test('a read that finds a value expired replies only after a majority has the tombstone', async () => {
  const { cluster, leader } = await ring(3);
  await cluster.write(leader, 'k', 'brief', 'all', { expiresAtMs: cluster.node(leader).node.wallMs() + 500 });
  await cluster.world.pass(600);
  const holding = (): number => cluster.replicas('k').filter((id) => cluster.storedValues(id, 'k').length > 0).length;
  assert.equal(holding(), 3);
  assert.deepEqual(valuesOf(await cluster.read(leader, 'k', 'sloppy')), []);
  assert.ok(holding() <= 1);
});

test("a hint supersedes an earlier write through the same node, even if the leader's clock is ahead", async () => {
  const { cluster, leader, followers } = await ring(3);
  const [asked = '', other = ''] = followers;
  cluster.sim(leader).clock.jumpWall(3_600_000);
  await cluster.write(leader, 'k', 'ahead', 'all');
  // Keep the coordinator's own replica behind, so that the hint cannot learn the earlier write's timestamp from it.
  const deaf = mock.method(cluster.node(asked).leaders.recovery, 'receive', () => true);
  await cluster.write(leader, 'k', 'between', 'strict');
  assert.equal((await cluster.write(asked, 'k', 'earlier', 'strict')).outcome, 'applied');
  assert.equal((await cluster.write(asked, 'k', 'later', 'one', { form: 'torc' })).isLeaderless, true);
  await cluster.world.pass(200);
  assert.deepEqual(valuesOf(await cluster.read(other, 'k', 'strict')), ['later']);
  deaf.mock.restore();
});
