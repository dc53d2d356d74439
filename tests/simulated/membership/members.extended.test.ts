/**
 * Tests adding and removing members of a simulated cluster. Topology epochs and replica placements are checked at each
 * step.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeTopology } from '@torc/cluster/topology/codec';
import { memberOf } from '@torc/cluster/topology/topology';
import { MembershipApi } from '@torc/control/moves/membership-api';
import type {
  MemberChangeRequest,
  MembershipChangeStatus,
  JoiningNode,
  RefusedTopologyChange,
} from '@torc/ring/membership/change-results';
import { nodesInDc, SimRing, type SimRingOptions, TINY_SHARDED, valuesOf } from '@torc/testkit/sim-ring';
import { isMemberFullyRecovered, convergenceProblems } from '@torc/sim/cluster/convergence';
import { callMembershipApi } from '@torc/sim/cluster/operator';

const KEYS = Array.from({ length: 24 }, (_, n) => `key-${n}`);

function joiner(id: string, more: Partial<JoiningNode> = {}): JoiningNode {
  return { id, host: `h-${id}`, rack: 'r', dc: 'a', weight: 100, address: `${id}:6379`, ...more };
}

/** Starts a cluster of `count` nodes in one rack, and writes the test keys. */
async function ringOf(count: number, more: SimRingOptions = {}): Promise<SimRing> {
  const members = nodesInDc('a', count).map((member) => ({ ...member, rack: 'r' }));
  const shape = { seed: 'members', members, partitionBits: 3, spareAfterMs: Infinity };
  const cluster = await SimRing.start({ ...TINY_SHARDED, ...shape, ...more });
  await cluster.world.pass(1000);
  for (const key of KEYS) assert.equal((await cluster.write('a1', key, key, 'quorum')).outcome, 'applied');
  return cluster;
}

async function at<T>(cluster: SimRing, id: string, ask: (growth: MembershipApi) => Promise<T>): Promise<T> {
  return (await cluster.world.settle(callMembershipApi(cluster.sim(id), ask))) as T;
}

function accepted<T extends object>(answer: T | RefusedTopologyChange): T {
  assert.ok(!('refused' in answer), JSON.stringify(answer));
  return answer;
}

async function apply(cluster: SimRing, id: string, request: MemberChangeRequest): Promise<MembershipChangeStatus> {
  return accepted(await at(cluster, id, (growth) => growth.apply(request)));
}

function listAt(cluster: SimRing, id: string): MembershipChangeStatus[] {
  return new MembershipApi(cluster.node(id), cluster.sim(id).clock).list();
}

/** Waits for all membership changes to finish. Asserts that the members are `names`, and that no key is lost. */
async function settles(cluster: SimRing, names: string): Promise<void> {
  const { world } = cluster;
  for (let ms = 0; ms < 30_000 && convergenceProblems(world, []).length > 0; ms += 200) await world.pass(200);
  assert.deepEqual(convergenceProblems(world, []), []);
  assert.equal(world.topology.members.map(({ id }) => id).join(' '), names);
  for (const key of KEYS)
    assert.deepEqual(valuesOf(await cluster.read(world.members[0]?.id ?? '', key, 'strict')), [key]);
}

function votersOf({ world: { topology } }: SimRing): string {
  return topology.voters.map((actor) => memberOf(topology, actor)?.id).join(' ');
}

test('a ring grows from one node to five and shrinks back to one without losing an increment', async () => {
  const cluster = await ringOf(1, { formats: 'oldest' });
  const { world } = cluster;
  const counter = { isRunning: true, applied: 0, unsure: 0 };
  const counting = (async (): Promise<void> => {
    for (; counter.isRunning; await world.sleep(50)) {
      const sim = world.members.findLast(({ member }) => member?.ring.self?.state === 'active');
      const answer = await sim?.ask({ kind: 'increment', db: 0, key: 'n', level: 'quorum', isPlain: false });
      if (answer?.outcome === 'applied') counter.applied += 1;
      else if (answer?.outcome !== 'rejected') counter.unsure += 1;
    }
  })();
  await apply(cluster, 'a1', { kind: 'add', node: joiner('b') });
  await settles(cluster, 'a1 b');
  assert.deepEqual([cluster.replicas('n').length, votersOf(cluster)], [2, 'a1']);
  for (const id of ['c', 'd', 'e']) await apply(cluster, 'b', { kind: 'add', node: joiner(id) });
  await settles(cluster, 'a1 b c d e');
  assert.deepEqual([cluster.replicas('n').length, votersOf(cluster)], [3, 'a1 b c d e']);
  for (const node of ['a1', 'b']) await apply(cluster, 'e', { kind: 'remove', node });
  await settles(cluster, 'c d e');
  assert.equal(votersOf(cluster), 'c d e');
  for (const node of ['c', 'd']) await apply(cluster, 'e', { kind: 'remove', node, allowsFewerCopies: true });
  await settles(cluster, 'e');
  counter.isRunning = false;
  await world.settle(counting);
  const count = Number(valuesOf(await cluster.read('e', 'n', 'strict'))[0]);
  assert.ok(counter.applied > 50 && count >= counter.applied && count <= counter.applied + counter.unsure);
  assert.deepEqual(new Set(listAt(cluster, 'e').map(({ state }) => state)), new Set(['done']));
});

test('one request adds several nodes, or none if one of them lacks disk space', async () => {
  const cluster = await ringOf(1);
  const request = { kind: 'add', node: joiner('b'), others: [joiner('c'), joiner('d', { host: 'h-c' })] } as const;
  const joiners = new Map([['d', { freeBytes: 1, notes: [] }]]);
  assert.match(
    JSON.stringify(await at(cluster, 'a1', (growth) => growth.apply(request, { joiners }))),
    /d would receive/,
  );
  const { node, others = [] } = accepted(await at(cluster, 'a1', (growth) => growth.apply(request)));
  assert.deepEqual([node, ...others.map((one) => one.node)], ['b', 'c', 'd']);
  await settles(cluster, 'a1 b c d');
  assert.equal(cluster.probe.counts.get('moves: add'), 16);
});

test('one request removes the dead members of a host, and another removes the member that receives it', async () => {
  const cluster = await ringOf(3);
  const others = [joiner('c', { host: 'h-b' }), joiner('d'), joiner('e')];
  await apply(cluster, 'a1', { kind: 'add', node: joiner('b'), others });
  await settles(cluster, 'a1 a2 a3 b c d e');
  for (const id of ['b', 'c']) cluster.sim(id).crash('dropped');
  await cluster.world.pass(3000);
  const request = { kind: 'remove', node: 'b', others: ['c'] } as const;
  const started = accepted(await at(cluster, 'a1', (growth) => growth.apply(request)));
  assert.deepEqual([started.node, started.others?.map(({ node }) => node)], ['b', ['c']]);
  await cluster.world.until(() => listAt(cluster, 'a1').every(({ state }) => state === 'done'));
  for (const id of ['b', 'c']) await cluster.world.settle(cluster.world.retire(cluster.sim(id)));
  await settles(cluster, 'a1 a2 a3 d e');
  await apply(cluster, 'a1', { kind: 'remove', node: 'a1', others: ['a2', 'a3'], allowsFewerCopies: true });
  await settles(cluster, 'd e');
});

test('a dry run of adding a member changes nothing, and predicts the replica transfers of the real run', async () => {
  const cluster = await ringOf(3);
  const { epoch } = cluster.world.topology;
  const request = { kind: 'add', node: joiner('b') } as const;
  const plan = accepted(await at(cluster, 'a2', (growth) => growth.plan(request)));
  assert.equal(cluster.world.topology.epoch, epoch);
  assert.deepEqual(
    plan.transfers.map(({ from, to, replicas }) => `${from} ${to} ${replicas}`),
    ['a1 b 2', 'a2 b 2', 'a3 b 2'],
  );
  assert.ok(plan.bytes > 0 && plan.isFullyReplicated);
  const options = { addresses: { a1: 'first' } };
  const admission = accepted(await at(cluster, 'a2', (growth) => growth.admit(request.node, options)));
  const { members } = decodeTopology(admission.topology);
  assert.deepEqual(
    members.map(({ address }) => address),
    ['first', undefined, undefined, 'b:6379'],
  );
  assert.deepEqual([admission.actor, admission.change?.replicasLeft], [4, 6]);
  assert.equal(accepted(await at(cluster, 'a3', (growth) => growth.admit(request.node))).actor, 4);
  await settles(cluster, 'a1 a2 a3 b');
  assert.equal(cluster.probe.counts.get('moves: add'), 6);
  assert.deepEqual(
    listAt(cluster, 'b').map(({ log }) => log.map(({ text }) => text)),
    [['add b, asked at a2: 6 replicas to copy', 'done']],
  );
});

for (const victim of ['a1', 'b']) {
  test(`adding a member resumes after a crash of ${victim}, and copies no replica twice`, async () => {
    const cluster = await ringOf(3);
    await apply(cluster, 'a2', { kind: 'add', node: joiner('b') });
    await cluster.world.until(() => cluster.probe.counts.has('moves: add'));
    cluster.sim(victim).crash('dropped');
    await cluster.world.pass(3000);
    await cluster.world.settle(cluster.sim(victim).start());
    await settles(cluster, 'a1 a2 a3 b');
    assert.equal(cluster.probe.counts.get('moves: add'), 6);
  });
}

test('a leaving member is not removed before it has delivered its hints', async () => {
  const cluster = await ringOf(4);
  const { id } = await apply(cluster, 'a1', { kind: 'remove', node: 'a4' });
  const cut = cluster.cutOff('a4');
  assert.equal((await cluster.write('a4', 'late', 'kept', 'one', { form: 'torc' })).isLeaderless, true);
  await cluster.world.pass(10_000);
  assert.match(listAt(cluster, 'a1')[id - 1]?.waitsFor ?? '', /a4 to come back up and deliver its hints/);
  cut.heal();
  await settles(cluster, 'a1 a2 a3');
  assert.deepEqual(valuesOf(await cluster.read('a1', 'late', 'strict')), ['kept']);
});

test('a new node can replace a dead voter on the same host, and the old one stays removed if restarted', async () => {
  const cluster = await ringOf(3);
  const dead = cluster.sim('a1');
  dead.crash('dropped');
  await cluster.world.pass(2000);
  await apply(cluster, 'a2', { kind: 'replace', node: 'a1', by: joiner('b', { host: 'h-a1' }) });
  await cluster.world.until(() => listAt(cluster, 'a2')[0]?.state === 'done');
  assert.equal(votersOf(cluster), 'a2 a3 b');
  await cluster.world.settle(dead.start());
  await settles(cluster, 'a2 a3 b');
  await apply(cluster, 'b', { kind: 'add', node: joiner('a1', { host: 'other' }) });
  await settles(cluster, 'a2 a3 b a1');
});

test('a dead member of a two-member ring can be removed, although no partition has a leader', async () => {
  const cluster = await ringOf(2);
  cluster.sim('a2').crash('dropped');
  await cluster.world.pass(2000);
  await apply(cluster, 'a1', { kind: 'remove', node: 'a2', allowsFewerCopies: true });
  await cluster.world.until(() => listAt(cluster, 'a1')[0]?.state === 'done');
  await cluster.world.settle(cluster.world.retire(cluster.sim('a2')));
  await settles(cluster, 'a1');
});

test('no key is lost if one of two replicas loses its disk while a third is being added', async () => {
  const cluster = await ringOf(2);
  await apply(cluster, 'a1', { kind: 'add', node: joiner('b') });
  await cluster.world.until(() => cluster.probe.counts.has('moves: add'));
  cluster.sim('b').crash('process');
  cluster.sim('a2').loseDisk();
  await cluster.world.settle(cluster.sim('a2').start());
  await cluster.world.pass(10_000);
  assert.deepEqual(valuesOf(await cluster.read('a2', 'key-1', 'strict')), ['key-1']);
  await cluster.world.settle(cluster.sim('b').start());
  await settles(cluster, 'a1 a2 b');
});

test('an unresponsive joining node blocks no other membership change, and a cancel removes it', async () => {
  const cluster = await ringOf(3);
  const { id } = await apply(cluster, 'a1', { kind: 'add', node: joiner('never') });
  await cluster.world.until(() => cluster.sim('never').member !== undefined);
  cluster.sim('never').crash('dropped');
  await apply(cluster, 'a1', { kind: 'add', node: joiner('b') });
  await cluster.world.until(() => listAt(cluster, 'a1')[1]?.state === 'done');
  assert.match(listAt(cluster, 'a1')[0]?.waitsFor ?? '', /^never to answer/);
  assert.equal(accepted(await at(cluster, 'b', (growth) => growth.cancel(id))).state, 'cancelling');
  await cluster.world.until(() => listAt(cluster, 'a1')[0]?.state === 'cancelled');
  await cluster.world.settle(cluster.world.retire(cluster.sim('never')));
  await settles(cluster, 'a1 a2 a3 b');
});

test('removing a member makes no progress while paused, and cancelling the removal keeps the member', async () => {
  const cluster = await ringOf(4, { partitionBits: 5 });
  const { id } = await apply(cluster, 'a1', { kind: 'remove', node: 'a4' });
  accepted(await at(cluster, 'a1', (growth) => growth.pause(id)));
  await cluster.world.pass(2000);
  const { epoch } = cluster.world.topology;
  await cluster.world.pass(2000);
  assert.equal(cluster.world.topology.epoch, epoch);
  const left = listAt(cluster, 'a2')[0]?.replicasLeft ?? 0;
  accepted(await at(cluster, 'a2', (growth) => growth.resume(id)));
  await cluster.world.until(() => (listAt(cluster, 'a2')[0]?.replicasLeft ?? 0) < left);
  accepted(await at(cluster, 'a3', (growth) => growth.cancel(id)));
  await settles(cluster, 'a1 a2 a3 a4');
  assert.equal(listAt(cluster, 'a4')[0]?.state, 'cancelled');
});

test('a member whose known peers all left while it was down learns the topology from new members', async () => {
  const cluster = await ringOf(3, { spareAfterMs: 1000 });
  accepted((await at(cluster, 'a1', (growth) => growth.setLabel('k', 'v'))) ?? {});
  await cluster.world.settle(cluster.sim('a3').stop());
  for (const id of ['b', 'c', 'd']) await apply(cluster, 'a1', { kind: 'add', node: joiner(id) });
  await cluster.world.until(() => cluster.world.topology.voters.length === 5);
  const sleeper = cluster.sim('a3');
  await apply(cluster, 'b', { kind: 'weight', node: 'a3', weight: 0 });
  for (const node of ['a1', 'a2']) await apply(cluster, 'b', { kind: 'remove', node });
  await cluster.world.until(() => cluster.world.departed.length === 2);
  await cluster.world.settle(sleeper.start());
  await cluster.world.until(
    () => isMemberFullyRecovered(sleeper.member) && sleeper.running.ring.epoch === cluster.world.topology.epoch,
  );
  await settles(cluster, 'a3 b c d');
});

function replicasOf(replicaCount: number): MemberChangeRequest {
  return { kind: 'replicas', factor: { replicaCount, replicaCountByDc: [] } };
}

test('an unsharded database goes from 3 replicas to 1 to 5, and spares then replace two dead ones', async () => {
  const members = nodesInDc('a', 7).map((member) => ({ ...member, rack: 'r' }));
  const cluster = await ringOf(7, { members, unsharded: [0], voters: 3, spareAfterMs: 2000 });
  for (const count of [1, 5]) {
    await apply(cluster, 'a1', replicasOf(count));
    await settles(cluster, 'a1 a2 a3 a4 a5 a6 a7');
    assert.equal(cluster.replicas('n').length, count);
  }
  assert.equal(votersOf(cluster), 'a1 a2 a3 a4 a5');
  const dead = cluster.replicas('n').toSorted().slice(0, 2);
  for (const id of dead) cluster.sim(id).crash('process');
  await cluster.world.until(() => !cluster.replicas('n').some((id) => dead.includes(id)));
  assert.equal(cluster.replicas('n').length, 5);
  await cluster.world.pass(2000);
  for (const key of KEYS) assert.deepEqual(valuesOf(await cluster.read('a7', key, 'all')), [key]);
});
