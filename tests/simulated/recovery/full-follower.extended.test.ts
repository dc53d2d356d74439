/** Tests a ring in which one member has a smaller disk than the data need. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { estimateReplicaBytes } from '@torc/control/databases/replica-size-estimate';
import { memberProblems } from '@torc/sim/cluster/convergence';
import { SMALL_DISK_ENGINE } from '@torc/sim/cluster/small-disk-workload';
import { SimRing, type SimRingOptions } from '@torc/testkit/sim-ring';
import { start } from './ring.ts';

const KIB = 1024;
const KEYS = Array.from({ length: 200 }, (_, n) => `key-${n}`);
const KEPT = KEYS.slice(0, 5);

/** Writes 1.6 MB that hardly compress, and returns the values. No write may fail. */
async function overfill(ring: SimRing): Promise<Map<string, string>> {
  const send = ring.pipeline('n1');
  const values = new Map(
    KEYS.map((key) => [key, Array.from({ length: KIB }, () => ring.random.uint32().toString(16)).join('')]),
  );
  for (const [key, value] of values) {
    assert.deepEqual(await send(`SET ${key} ${value}`), ['OK'], key);
    await ring.world.pass(100);
  }
  return values;
}

async function startWithFullFollower(options: SimRingOptions = {}): Promise<[SimRing, Map<string, string>]> {
  const ring = await SimRing.start({ engine: SMALL_DISK_ENGINE, partitionBits: 3, partitionsPerMember: 1, ...options });
  ring.sim('n3').resizeDisk(1200 * KIB);
  const values = await overfill(ring);
  assert.ok(isFull(ring));
  return [ring, values];
}

function isFull(ring: SimRing): boolean {
  return ring.node('n3').node.engine.isFull;
}

async function deleteMost(ring: SimRing, at: string): Promise<void> {
  const keys = KEYS.slice(KEPT.length);
  assert.deepEqual(await ring.pipeline(at)(`DEL ${keys.join(' ')}`), [keys.length]);
}

async function assertRecovers(ring: SimRing, kept: ReadonlyMap<string, string>): Promise<void> {
  await ring.world.until(() => !isFull(ring) && memberProblems(ring.world).length === 0, {
    withinMs: 60_000,
    stepMs: 100,
  });
  for (const key of KEYS) assert.deepEqual(ring.storedValues('n3', key), kept.has(key) ? [kept.get(key)] : [], key);
  assert.equal(ring.node('n3').node.engine.keyCount(0), kept.size);
}

const keptOf = (values: ReadonlyMap<string, string>) => new Map([...values].slice(0, KEPT.length));

for (const [layout, options] of Object.entries({ unsharded: {}, sharded: { unsharded: [] } })) {
  test(`a full follower keeps its reserve free, and catches up after the deletes (${layout})`, async () => {
    const [ring, values] = await startWithFullFollower(options);
    assert.ok(ring.sim('n3').disk.freeBytes() > 32 * KIB);
    // It must not answer from its outdated replica, even at the weakest level.
    const last = KEYS.at(-1) ?? '';
    assert.deepEqual((await ring.read('n3', last, 'one')).values, [values.get(last)]);
    await deleteMost(ring, 'n3');
    await assertRecovers(ring, keptOf(values));
  });

  test(`FLUSHALL is quick beside a full follower, and frees its disk (${layout})`, async () => {
    const [ring] = await startWithFullFollower(options);
    const beganMs = ring.world.scheduler.nowMs();
    assert.deepEqual(await ring.pipeline('n3')('FLUSHALL'), ['OK']);
    assert.ok(ring.world.scheduler.nowMs() - beganMs < 1000);
    await assertRecovers(ring, new Map());
  });
}

test('a full follower keeps its replicas while the data do not fit, and catches up on a larger disk', async () => {
  const [ring, values] = await startWithFullFollower();
  await ring.world.pass(60_000);
  assert.deepEqual(ring.storedValues('n3', 'key-0'), [values.get('key-0')]);
  ring.sim('n3').resizeDisk(4096 * KIB);
  await assertRecovers(ring, values);
  assert.equal(ring.probe.counts.get('full follower: replicas cleared'), undefined);
});

test('a follower without a free byte starts again and again, and rebuilds its replicas', async () => {
  const [ring, values] = await startWithFullFollower();
  const full = ring.sim('n3');
  await ring.world.pass(5000);
  full.resizeDisk(full.disk.usedBytes());
  for (let round = 0; round < 6; round += 1) {
    if (round % 2 === 0) await ring.world.settle(full.stop());
    else full.crash('process');
    await start(ring, 'n3');
    await ring.world.pass(1500);
  }
  await deleteMost(ring, 'n1');
  await assertRecovers(ring, keptOf(values));
  assert.ok(ring.probe.counts.has('full follower: replicas cleared'));
});

test('a follower keeps its reserve while another member is away, if the data cannot fit', async () => {
  const [ring] = await startWithFullFollower();
  await ring.world.pass(3000);
  await ring.stopNode('n2');
  const write = { kind: 'write', db: 0, key: 'hinted', value: 'v', level: 'sloppy', isPlain: true } as const;
  assert.equal((await ring.world.settle(ring.sim('n1').ask(write))).outcome, 'applied');
  await ring.world.pass(10_000);
  const { leaders, node } = ring.node('n3');
  assert.deepEqual([node.engine.refusedBatches, leaders.hintCount], [0, 0]);
  assert.ok(ring.sim('n3').disk.freeBytes() > 32 * KIB);
});

test('a full follower votes, and deletes nothing while its partition needs it', async () => {
  const [ring, values] = await startWithFullFollower();
  await deleteMost(ring, 'n1');
  ring.sim('n1').crash('process');
  const send = ring.pipeline('n2');
  await ring.world.pass(30_000);
  assert.deepEqual(await send('GET key-0', 'EXISTS key-199'), [values.get('key-0'), 0]);
  await start(ring, 'n1');
  await assertRecovers(ring, keptOf(values));
});

test("the estimate of the data omits the leader's garbage, if a member with most keys has less", async () => {
  const ring = await SimRing.start();
  assert.equal(ring.leader('key'), 'n2');
  const { leaders, node, ring: view } = ring.node('n3');
  const report = (keys: number, bytes: number) => ({ stored: [{ db: 0, keys, pages: 0, bytes }] });
  const estimateBeside = (ofN1: object): Promise<number | undefined> => {
    const reports = new Map([ofN1, report(100, 900_000)].map((one, at) => [ring.sim(`n${at + 1}`).actor, one]));
    const databases = { collect: () => Promise.resolve(reports as never) };
    return estimateReplicaBytes({ engine: node.engine, ring: view, leaders, databases });
  };
  assert.equal(await estimateBeside(report(100, 300_000)), 300_000);
  assert.equal(await estimateBeside(report(10, 100)), 900_000);
});
