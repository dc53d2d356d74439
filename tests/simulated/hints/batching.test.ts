/** Tests the cost of writes at level `one` on a healthy ring, and what other commands see of them. */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { HintedHandoff } from '@torc/cluster/hints/hinted-handoff';
import { Leader } from '@torc/cluster/replication/leader/leader';
import { REPLICATION_STATE_BUCKET, ReplicationStateRecords } from '@torc/ring/replication/replica-store/state-records';
import { SimRing } from '@torc/testkit/sim-ring';

/** Messages take 1 ms, and disks take no time. */
const HOP_MS = 1;
const TICK_MS = 10;

async function start(through: 'leader' | 'follower') {
  const ring = await SimRing.start({ partitionBits: 0, partitionsPerMember: 0, hasFixedLatency: true });
  const leader = ring.leader('k') ?? '';
  const [follower = '', other = ''] = ring.replicas('k').filter((id) => id !== leader);
  const holder = through === 'leader' ? leader : follower;
  const send = ring.pipeline(holder);
  await send('SET k first', 'TORC.LEVEL WRITE one');
  const nowMs = (): number => ring.sim(holder).clock.monotonicMs();
  /** Writes every 0.2 ms, as a single client does. */
  const write = async (count: number): Promise<void> => {
    for (let n = 0; n < count; n += 1) {
      assert.deepEqual(await send(`SET k ${n}`), ['OK']);
      await ring.world.pass(0.2);
    }
  };
  return { ring, holder, other, send, nowMs, write };
}

for (const through of ['leader', 'follower'] as const) {
  it(`single writes through a ${through} are sent in batches, and arrive within milliseconds`, async (t) => {
    const { ring, holder, other, write } = await start(through);
    await write(10);
    // A deferred append does not count, because it stays in the send queue until another message follows.
    const { mock } = t.mock.method(ring.node(holder).peers, 'send');
    await write(300);
    assert.ok(mock.callCount() > 0 && mock.callCount() <= 300 / 10, `${mock.callCount()} messages`);
    await ring.world.pass(TICK_MS + 2 * HOP_MS + 10);
    assert.deepEqual([ring.storedValues(other, 'k'), ring.node(holder).leaders.hintCount], [['299'], 0]);
  });

  it(`the first write after a pause through a ${through} is sent at once`, async () => {
    const { ring, other, send, write } = await start(through);
    await write(100);
    for (let n = 0; n < 5; n += 1) {
      await ring.world.pass(3 * TICK_MS + 1);
      await send(`SET k v${n}`);
      await ring.world.pass(2.5 * HOP_MS);
      assert.deepEqual(ring.storedValues(other, 'k'), [`v${n}`]);
    }
  });

  it(`a read through the leader does not wait for the batch of a ${through}`, async () => {
    const { send, nowMs, write } = await start(through);
    await write(10);
    // A follower's hint is delivered and committed, and then its read is forwarded.
    const hopCount = through === 'leader' ? 2 : 6;
    for (let n = 0; n < 10; n += 1) {
      const beganMs = nowMs();
      await send(`SET k v${n}`);
      assert.deepEqual(await send('GET k'), [`v${n}`]);
      assert.ok(nowMs() - beganMs < (hopCount + 0.5) * HOP_MS, `${nowMs() - beganMs} ms`);
    }
  });

  it(`a pipeline through a ${through} keeps its order across levels`, async () => {
    const { send } = await start(through);
    const commands = ['SET n 1', 'INCR n', 'SET n 5', 'GET n', 'DEL n', 'DEL n', 'SETNX n 7', 'SET n 8 EX 100'];
    assert.deepEqual(await send(...commands), ['OK', 2, 'OK', '5', 1, 0, 1, 'OK']);
    await send('TORC.LEVEL READ one');
    assert.deepEqual(await send('SET n 9', 'GET n', 'WAIT 2 0'), ['OK', '9', 2]);
  });

  it(`a ${through} that is cut off replies to writes without waiting`, async () => {
    const { ring, holder, other, nowMs, write } = await start(through);
    const cut = ring.cutOff(holder);
    const beganMs = nowMs();
    await write(100);
    assert.ok(nowMs() - beganMs < 100, `${nowMs() - beganMs} ms`);
    await ring.world.pass(3000);
    cut.heal();
    await ring.world.until(() => ring.node(holder).leaders.hintCount === 0);
    assert.deepEqual(await ring.pipeline(other)('GET k'), ['99']);
  });

  it(`a delivered hint that a crash of its ${through} brings back does not undo a delete`, async () => {
    const { ring, holder, other, write } = await start(through);
    await write(1);
    while (ring.node(holder).leaders.hintCount > 0) await ring.world.pass(1);
    ring.sim(holder).crash('dropped');
    await ring.world.pass(3000);
    assert.deepEqual(await ring.pipeline(other)('DEL k'), [1]);
    const cut = ring.cutOff(holder);
    await ring.startNode(holder);
    assert.equal(ring.node(holder).leaders.hintCount, 1);
    cut.heal();
    await ring.world.until(() => ring.node(holder).leaders.hintCount === 0);
    assert.deepEqual(await ring.pipeline(holder)('GET k'), [null]);
  });
}

it('new hints reuse the records of delivered ones, and the rest are erased', async (t) => {
  const { ring, holder, write } = await start('follower');
  const { engine } = ring.node(holder).node;
  const stateCount = (): number => engine.valueCount(REPLICATION_STATE_BUCKET);
  const before = stateCount();
  await write(100);
  const { mock } = t.mock.method(ReplicationStateRecords.prototype, 'remove');
  await write(400);
  assert.ok(mock.callCount() < 50, `${mock.callCount()} deletions`);
  await ring.world.pass(150);
  assert.ok(stateCount() <= before + 1, `${stateCount() - before} records are left`);
});

it("a read through another node makes the leader send a hint's deferred append", async (t) => {
  const { ring, other, send, write } = await start('leader');
  const read = ring.pipeline(other);
  await read('GET k');
  await write(50);
  const { mock } = t.mock.method(Leader.prototype, 'sendDeferred');
  t.mock.method(HintedHandoff.prototype, 'tick', () => {});
  await write(20);
  await send('SET k last');
  assert.deepEqual(await read('GET k'), ['last']);
  assert.equal(mock.callCount(), 1);
});
