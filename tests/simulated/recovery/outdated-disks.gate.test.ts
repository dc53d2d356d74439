/** Tests members that continue on an old copy of their disk, which is not marked as restored. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stampFromWallMs } from '@torc/base/record/dot';
import { advanceTopologyEpochBy, changeMember } from '@torc/cluster/topology/edits';
import { changeReplicas } from '@torc/cluster/topology/replica-edits';
import type { Topology } from '@torc/cluster/topology/topology';
import { ringStatus } from '@torc/control/status/ring-status';
import type { ReplyBody } from '@torc/ring/peers/peer-request';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import { OutdatedDiskRun } from '@torc/sim/workloads/outdated-disks';
import { SimRing, valuesOf } from '@torc/testkit/sim-ring';
import { fork, savedLines } from './fork.ts';
import { isCaughtUp, start, startRing, writeAll } from './ring.ts';

for (const seed of [0, 3, 6, 13]) {
  test(`a reverted machine keeps its new writes, and revives no old ones (variant ${seed})`, async () => {
    assert.deepEqual(await new OutdatedDiskRun(seed).revertMachine(), []);
  });
}

for (const seed of [0, 1, 2, 3]) {
  test(`a hint with a second holder takes effect once, and a later delete holds (variant ${seed})`, async () => {
    assert.deepEqual(await new OutdatedDiskRun(seed, [], 5).shareHint(), []);
  });
}

for (const seed of [0, 1, 2]) {
  test(`a running peer exposes a snapshot of a running member before it votes (variant ${seed})`, async () => {
    assert.deepEqual(await new OutdatedDiskRun(seed).restoreBesideWitness(), []);
  });
}

for (const seed of [0, 1, 2, 3, 4, 5, 6, 7]) {
  test(`a returning replica saves the writes that a snapshot has lost (variant ${seed})`, async () => {
    assert.deepEqual(await new OutdatedDiskRun(seed).restoreWithoutWitness(), []);
  });
}

test('the hints of a reverted machine are restamped although its first peer cannot tell that it is outdated', async () => {
  assert.deepEqual(await new OutdatedDiskRun(0, [], 3, 60_000).meetUnawarePeerFirst(), []);
});

test('replicas become equal after a fork that has lost no write', async () => {
  assert.deepEqual(await new OutdatedDiskRun(0).forkWithoutLoss(), []);
});

function suspicions({ world }: SimRing): number[] {
  return world.members.map(({ running }) => running.recoveryStatus.suspicionCount);
}

test('lost values of every type are saved, and reported across restarts until the loss is accepted', async () => {
  const ring = await SimRing.start();
  const { world } = ring;
  await ring.pipeline('n1')('SET gone 1', 'RPUSH list old');
  await ring.stopNode('n3');
  await world.pass(1500);
  const image = ring.sim('n2').copyDisk();
  await ring.pipeline('n1')(
    'DEL gone',
    'JSON.SET doc $ \'{"a":1.0}\'',
    'HSET hash f 1',
    'RPUSH list new',
    'SADD set "\\xff"',
    'XADD stream 1-2 f v',
    'ZADD zset inf m',
    'SET text "\\xc3\\xa9%" PXAT 4102444800000',
  );
  await ring.stopNode('n1');
  ring.sim('n2').restoreDisk(image);
  await start(ring, 'n2', 'n3');
  await world.pass(3000);
  await start(ring, 'n1');
  await world.pass(1000);
  await world.until(() => isCaughtUp(ring));
  assert.deepEqual(savedLines(ring, 'n1'), [
    { db: 0, key: 'doc', type: 'json', value: '{"a":1.0}' },
    { db: 0, key: 'gone', type: 'string', expiresAtMs: 1, value: '' },
    { db: 0, key: 'hash', type: 'hash', value: [{ field: 'f', value: '1' }] },
    { db: 0, key: 'list', type: 'list', value: ['old', 'new'] },
    { db: 0, key: 'set', type: 'set', value: [{ hex: 'ff' }] },
    { db: 0, key: 'stream', type: 'stream', value: [{ id: '1-2', fields: [{ field: 'f', value: 'v' }] }] },
    { db: 0, key: 'text', type: 'string', expiresAtMs: 4_102_444_800_000, value: 'é%' },
    { db: 0, key: 'zset', type: 'zset', value: [{ member: 'm', score: 'inf' }] },
  ]);
  assert.deepEqual(convergenceProblems(world, [{ db: 0, key: 'text' }]), []);
  ring.sim('n1').crash('dropped');
  await start(ring, 'n1');
  assert.equal(ring.node('n1').lostWrites.saved?.keys, 8);
  assert.deepEqual(await ring.pipeline('n1')('TORC.RECOVER ACCEPT-LOSS'), ['OK']);
  assert.equal(ring.node('n1').lostWrites.saved, undefined);
});

test('a lost write of a cache is saved', async () => {
  const ring = await SimRing.start();
  await ring.pipeline('n1')('CONFIG SET maxmemory 1gb maxmemory-policy allkeys-lru');
  await ring.world.pass(500);
  await fork(ring, () => ring.write('n1', 'lost', '1', 'strict'));
  assert.deepEqual(savedLines(ring, 'n1'), [{ db: 0, key: 'lost', type: 'string', value: '1' }]);
});

for (const laterEdits of [1, 3]) {
  test(`two topologies of one epoch are joined and reported (${laterEdits} later edits)`, async () => {
    const ring = await SimRing.start();
    const { world } = ring;
    const reweigh = async (id: string, edits: number): Promise<void> => {
      const { actor, clock, running } = ring.sim(id);
      for (let weight = 2; weight < 2 + edits; weight += 1) {
        const proposal = running.changes.propose(
          (now) => changeMember(now, actor, { weight }),
          clock.monotonicMs() + 5000,
        );
        assert.ok(await world.settle(proposal));
      }
    };
    await ring.pipeline('n1')('SET kept 1');
    world.epochs.allowsForks = true;
    await fork(
      ring,
      () => reweigh('n1', 1),
      () => reweigh('n3', laterEdits),
    );
    assert.ok(world.epochs.forks.length > 0);
    for (const { running } of world.members) {
      const { epoch, members } = running.ring.topology;
      assert.deepEqual([ringStatus(running).joinedEpoch, members.map(({ weight }) => weight)], [epoch, [2, 100, 100]]);
    }
    assert.deepEqual(await ring.pipeline('n3')('GET kept'), ['1']);
  });
}

/** Has the node `id` propose that `actor` loses all its replicas. */
async function dropReplicas(ring: SimRing, id: string, actor: number): Promise<void> {
  const { clock, running } = ring.sim(id);
  const drop = (now: Topology): Topology =>
    changeReplicas(
      now,
      now.classes.flatMap(({ name: placementClass, placements }) =>
        placements.map((_, partition) => ({ kind: 'drop', placementClass, partition, from: actor }) as const),
      ),
    );
  // The jump stands for the steps of a move, which the member has missed.
  const change = (now: Topology): Topology => drop(advanceTopologyEpochBy(now, 2));
  assert.ok(await ring.world.settle(running.changes.propose(change, clock.monotonicMs() + 5000)));
}

test('a replica that was replaced in its absence saves its lost writes before they are deleted', async () => {
  const ring = await SimRing.start();
  await fork(
    ring,
    () => ring.pipeline('n1')('SET lost 1'),
    () => dropReplicas(ring, 'n3', 1),
  );
  await ring.world.until(() => ring.node('n1').leaders.store.dropped.isEmpty);
  assert.deepEqual(savedLines(ring, 'n1'), [{ db: 0, key: 'lost', type: 'string', value: '1' }]);
});

for (const restarts of [false, true]) {
  test(`a replica that a join drops is kept until a leader answers${restarts ? ', across a restart' : ''}`, async () => {
    const ring = await SimRing.start();
    const { world } = ring;
    const leaders = { refuse: true };
    const refusal = { kind: 'refused', code: 'placement-unknown', text: 'no leader' } as const;
    const keys = Array.from({ length: 20 }, (_, n) => `{lost}${n}`);
    world.epochs.allowsForks = true;
    await ring.stopNode('n3');
    await world.pass(1500);
    const image = ring.sim('n2').copyDisk();
    const { clock, running } = ring.sim('n1');
    await ring.pipeline('n1')(...keys.map((key) => `SET ${key} 1`));
    await world.pass(500);
    // Of two changes, a join keeps the earlier one.
    clock.jumpWall(20_000);
    const reweigh = (now: Topology): Topology => changeMember(advanceTopologyEpochBy(now, 2), 1, { weight: 2 });
    assert.ok(await world.settle(running.changes.propose(reweigh, clock.monotonicMs() + 5000)));
    await ring.stopNode('n1');
    clock.jumpWall(-20_000);
    ring.sim('n2').restoreDisk(image);
    await start(ring, 'n2', 'n3');
    await world.pass(3000);
    await dropReplicas(ring, 'n3', 1);
    interceptChecks(ring, (reply) => Promise.resolve(leaders.refuse ? refusal : reply));
    await start(ring, 'n1');
    await world.pass(restarts ? 3000 : 65_000);
    assert.notEqual(ringStatus(ring.node('n1')).joinedEpoch, undefined);
    if (restarts) {
      await ring.stopNode('n1');
      await start(ring, 'n1');
      await world.pass(8000);
    }
    assert.equal(ring.node('n1').leaders.store.dropped.isEmpty, false);
    leaders.refuse = false;
    await world.until(() => ring.node('n1').leaders.store.dropped.isEmpty);
    const saved = savedLines(ring, 'n1').map((line) => (line as { key: string }).key);
    assert.deepEqual(saved.toSorted(), keys.toSorted());
  });
}

test('a repeated check saves no line twice, and the last line of a key stays its newest', async () => {
  const ring = await SimRing.start();
  const file = ring.node('n1').lostWrites;
  const counts: unknown[] = [];
  for (const value of ['a', 'a', 'b', 'a']) {
    await ring.world.settle(file.save([() => `{"db":0,"key":"k","type":"string","value":"${value}"}\n`]));
    counts.push(file.saved?.keys);
  }
  assert.deepEqual(counts, [1, 1, 2, 3]);
});

test('an uncommitted tail that is overwritten after a power failure is no loss', async () => {
  const ring = await startRing('tail');
  const leader = ring.leader('key-1') as string;
  const cut = ring.cutOff(leader);
  assert.notEqual((await ring.write(leader, 'key-1', 'uncommitted', 'strict')).outcome, 'applied');
  ring.sim(leader).crash('dropped');
  await ring.world.pass(1500);
  cut.heal();
  await start(ring, leader);
  await ring.world.until(() => isCaughtUp(ring));
  assert.deepEqual(ring.storedValues(leader, 'key-1'), ['a']);
  assert.deepEqual([savedLines(ring, leader), suspicions(ring)], [[], [0, 0, 0]]);
  assert.deepEqual(savedLines(ring, leader, 'uncertain'), []);
});

/** Loses a write of `key-1` that only its leader, a second replica and no third one had. Returns the survivor. */
async function loseLastWrite(ring: SimRing, survivor: 'leader' | 'follower', delayMs: number): Promise<string> {
  const leader = ring.leader('key-1') as string;
  const [follower, third] = ring.replicas('key-1').filter((id) => id !== leader) as [string, string];
  const [kept, restored] = survivor === 'leader' ? [leader, follower] : [follower, leader];
  ring.sim(third).crash('process');
  await ring.world.pass(1500);
  const image = ring.sim(restored).copyDisk();
  assert.equal((await ring.write(leader, 'key-1', 'acknowledged', 'strict')).outcome, 'applied');
  if (delayMs > 0) await ring.world.pass(delayMs);
  ring.sim(kept).crash('dropped');
  ring.sim(restored).restoreDisk(image);
  await start(ring, restored, third);
  await ring.world.pass(3000);
  assert.equal((await ring.write(third, 'key-1', 'later', 'strict')).outcome, 'applied');
  return kept;
}

function savedValues(ring: SimRing, id: string, kind: string): unknown[] {
  return savedLines(ring, id, kind).map((line) => (line as { value: unknown }).value);
}

/** Passes each of the nodes' answers to `check-writes` through `intercept`. */
function interceptChecks(ring: SimRing, intercept: (reply: ReplyBody) => Promise<ReplyBody>): void {
  for (const { member } of ring.world.members) {
    if (member === undefined) continue;
    const { handlers } = member.peers;
    const serve = handlers.serve.bind(handlers);
    handlers.serve = async (from, request, deadlineMs) => {
      const reply = await serve(from, request, deadlineMs);
      return request.kind === 'check-writes' ? intercept(reply) : reply;
    };
  }
}

for (const survivor of ['leader', 'follower'] as const) {
  test(`a ${survivor} that crashed before it stored the commit of a lost write saves it as uncertain`, async () => {
    const ring = await startRing('uncertain');
    const id = await loseLastWrite(ring, survivor, 0);
    await start(ring, id);
    await ring.world.until(() => isCaughtUp(ring));
    assert.deepEqual([savedValues(ring, id, 'lost'), savedValues(ring, id, 'uncertain')], [[], ['acknowledged']]);
    assert.equal(ring.node(id).uncertainWrites.saved?.keys, 1);
    assert.deepEqual(await ring.pipeline(id)('TORC.RECOVER ACCEPT-LOSS'), ['OK']);
    assert.equal(ring.node(id).uncertainWrites.saved, undefined);
  });
}

test('a replica waits for the answer of a slow leader', async () => {
  const ring = await startRing('slow');
  const id = await loseLastWrite(ring, 'leader', 200);
  const { clock } = ring.sim(id);
  interceptChecks(ring, (reply) => new Promise((resolve) => clock.setTimer(2000, () => resolve(reply))));
  await start(ring, id);
  await ring.world.until(() => isCaughtUp(ring));
  assert.deepEqual(savedValues(ring, id, 'lost'), ['acknowledged']);
});

test('a replica saves its newest writes before it follows a leader that refuses the check', async () => {
  const ring = await startRing('refused');
  const id = await loseLastWrite(ring, 'leader', 200);
  interceptChecks(ring, () => Promise.resolve({ kind: 'refused', code: 'damaged', text: 'a damaged block' }));
  await start(ring, id);
  await ring.world.until(() => isCaughtUp(ring));
  assert.ok(savedValues(ring, id, 'uncertain').includes('acknowledged'));
});

test('a failover soon after the start is as fast as a later one', async () => {
  const failoverMs = async (afterMs: number): Promise<number> => {
    const ring = await startRing('failover');
    const { world } = ring;
    await world.pass(afterMs);
    const leader = ring.leader('key-1') as string;
    const other = ring.replicas('key-1').find((id) => id !== leader) as string;
    await ring.write(leader, 'key-1', 'b', 'all');
    await world.pass(50);
    ring.sim(leader).crash('process');
    const crashedMs = world.scheduler.nowMs();
    assert.equal((await ring.write(other, 'key-1', 'c', 'strict')).outcome, 'applied');
    return world.scheduler.nowMs() - crashedMs;
  };
  const [earlyMs, lateMs] = [await failoverMs(0), await failoverMs(6000)];
  assert.ok(earlyMs < lateMs + 5, `${earlyMs} ms instead of ${lateMs} ms`);
});

test('with periodic syncs, a power failure makes no disk suspect', async () => {
  const ring = await startRing('periodic', { engine: { syncEveryMs: 10_000 } });
  await writeAll(ring, 'a1', 'b');
  ring.sim('a2').crash('dropped');
  await start(ring, 'a2');
  await ring.world.until(() => isCaughtUp(ring));
  assert.deepEqual(suspicions(ring), [0, 0, 0]);
});

test('a process that was reverted with its memory stops, and delivers its new writes after a restart', async () => {
  const ahead = { frames: 0 };
  const ring = await startRing('memory', { hintPolicy: { tombstoneGraceMs: 0 } });
  const { world } = ring;
  // A heap cannot be copied. Instead the peers remember a later state of the process, and a horizon in its future.
  for (const id of ['a1', 'a3']) {
    const { handlers } = ring.node(id).peers;
    const serve = handlers.serve.bind(handlers);
    handlers.serve = async (from, request, deadlineMs) => {
      const reply = await serve(from, request, deadlineMs);
      if (reply.kind !== 'history' || reply.progress === undefined || ahead.frames === 0) return reply;
      const progress = { ...reply.progress, frame: reply.progress.frame + ahead.frames };
      return { ...reply, progress, horizon: stampFromWallMs(reply.wallMs) };
    };
  }
  await writeAll(ring, 'a1', 'b', ['key-1', 'key-2', 'key-3', 'key-4']);
  await world.pass(200);
  const cut = ring.cutOff('a2');
  await world.until(() => !['a1', 'a3'].some((id) => ring.node('a2').peers.isConnected(ring.sim(id).actor)));
  assert.equal((await ring.write('a2', 'key-1', 'after the revert', 'one')).outcome, 'applied');
  await world.pass(1000);
  ahead.frames = 1000;
  cut.heal();
  await world.until(() => ring.sim('a2').member === undefined);
  ahead.frames = 0;
  assert.equal(ring.probe.counts.get('hints: restamped'), 1);
  ring.sim('a2').revive('process');
  await start(ring, 'a2');
  await world.until(() => isCaughtUp(ring) && ring.node('a2').leaders.hintCount === 0);
  assert.deepEqual(valuesOf(await ring.read('a1', 'key-1', 'strict')), ['after the revert']);
  assert.deepEqual([savedLines(ring, 'a2'), suspicions(ring)], [[], [0, 1, 0]]);
});
