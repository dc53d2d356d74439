/** Commands that wait for long scripts at a leader. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { SLOPPY_LEVELS } from '@torc/node/levels/default-levels';
import { LEADER_WAIT_MS } from '@torc/ring/routing/partition-routing-table';
import { sleep } from '@torc/node/time/sleep';
import { SimRing } from '@torc/testkit/sim-ring';
import { SimScriptWorkers } from '@torc/sim/script-workers';

const SCRIPT = 'EVAL "return 1" 1 key';

/** Each script locks its database for longer than a forwarded `SET` may wait. */
async function ringWithSlowScripts(t: TestContext) {
  const ring = await SimRing.start({ always: ['script-runs-long'], hasFixedLatency: true, levels: SLOPPY_LEVELS });
  const leader = ring.sim(ring.leader('key') as string);
  const workers = new SimScriptWorkers(leader.clock, ring.random);
  const start = workers.start.bind(workers);
  const startSlowly: typeof start = (invocation) => {
    const execution = start(invocation);
    return { ...execution, next: () => sleep(leader.clock, 1.5 * LEADER_WAIT_MS).then(() => execution.next()) };
  };
  t.mock.method(SimScriptWorkers.prototype, 'start', startSlowly);
  const replies: string[] = [];
  const sendFromClients = async (count: number, command: string): Promise<void> => {
    const onBytes = (bytes: Uint8Array) => replies.push(Buffer.from(bytes).toString().trim());
    for (let n = 0; n < count; n += 1) ring.openSocket(leader.id, onBytes).receive(Buffer.from(`${command}\r\n`));
    await ring.world.pass(100);
  };
  return { ring, leader, replies, sendFromClients };
}

for (const roundTripMs of [2, 200]) {
  test(`a write from ${roundTripMs} ms away runs between two long scripts, and does not become a hint`, async (t) => {
    const { ring, leader, replies, sendFromClients } = await ringWithSlowScripts(t);
    const follower = ring.replicas('key').find((id) => id !== leader.id) as string;
    ring.world.network.slow([leader.id], [follower], { latencyFactor: roundTripMs / 2 });
    await ring.world.pass(5000);
    await sendFromClients(10, SCRIPT);
    assert.deepEqual(await ring.pipeline(follower)('SET small 1'), ['OK']);
    assert.deepEqual([replies, ring.node(follower).router.sloppyCommands], [[':1'], 0]);
    await ring.world.until(() => replies.length === 10, { stepMs: 100 });
  });
}

test('long scripts continue if the sender of a returned write never retries it', async (t) => {
  const { ring, leader, replies, sendFromClients } = await ringWithSlowScripts(t);
  const follower = ring.replicas('key').find((id) => id !== leader.id) as string;
  const { counts } = leader.running.node.scheduler;
  await sendFromClients(2, SCRIPT);
  ring.openSocket(follower, () => {}).receive(Buffer.from('SET small 1\r\n'));
  await ring.world.pass(100);
  ring.world.network.isolate([follower]);
  await ring.world.pass(1.5 * LEADER_WAIT_MS);
  assert.deepEqual([counts.sender, counts['new-lock'], replies], [1, 1, [':1']]);
  await ring.world.pass(2.5 * LEADER_WAIT_MS);
  assert.deepEqual([counts.sender, replies], [0, [':1', ':1']]);
});

test('the waiting scripts of a sender that is cut off are withdrawn', async (t) => {
  const { ring, leader } = await ringWithSlowScripts(t);
  const follower = ring.replicas('key').find((id) => id !== leader.id) as string;
  for (let n = 0; n < 50; n += 1) ring.openSocket(follower, () => {}).receive(Buffer.from(`${SCRIPT}\r\n`));
  await ring.world.pass(100);
  const { keyLocks, scheduler } = leader.running.node;
  assert.ok(keyLocks.any);
  ring.world.network.isolate([follower]);
  await ring.world.pass(4000);
  assert.ok(!keyLocks.any);
  assert.equal(Math.max(...Object.values(scheduler.counts)), 0);
});

test('the commands that waited for a lock are spread over turns, and all run before the next long script', async (t) => {
  const { ring, leader, replies, sendFromClients } = await ringWithSlowScripts(t);
  await sendFromClients(2, SCRIPT);
  await sendFromClients(100, 'GET missing');
  const { keyspace } = leader.running.node;
  const read = keyspace.read.bind(keyspace);
  let [readsInTurn, maxReads] = [0, 0];
  keyspace.read = (...args) => {
    if (readsInTurn === 0) leader.clock.onTurnEnd(() => (readsInTurn = 0));
    readsInTurn += 1;
    maxReads = Math.max(maxReads, readsInTurn);
    return read(...args);
  };
  await ring.world.until(() => replies.length === 102, { stepMs: 100 });
  assert.equal(replies.lastIndexOf(':1'), 101);
  assert.ok(maxReads > 0 && maxReads <= 16, `${maxReads} reads in one turn`);
});
