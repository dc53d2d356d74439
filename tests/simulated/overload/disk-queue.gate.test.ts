/** A forwarded read waits in a long queue for its leader's disk, but not for a disk that hangs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';

const KEYS = Array.from({ length: 200 }, (_, n) => `key${n}`);
const VALUE = 'x'.repeat(300);

/** Each key is in a block of its own on the leader's disk, where a read takes `readMs`. */
async function startColdRing(readMs: number): Promise<{ ring: SimRing; leader: string; follower: string }> {
  const ring = await SimRing.start({ partitionBits: 0, always: ['read-on-the-pool'], engine: { blockBytes: 256 } });
  const [leader = '', follower = ''] = ring.replicas('cold');
  // The newest keys do not stay cold, because a returning replica compares them with its leader.
  await ring.pipeline(leader)(...['cold', ...KEYS].map((key) => `SET ${key} ${VALUE}`));
  await ring.world.settle(ring.node(leader).node.flush());
  await ring.stopNode(leader);
  await ring.startNode(leader);
  await ring.world.pass(1000);
  await ring.world.until(() => ring.node(leader).leaders.overview.leaderless === 0 && ring.leader('cold') === leader);
  ring.sim(leader).disk.faults.set({ laterMs: [readMs, readMs] });
  return { ring, leader, follower };
}

test("a forwarded read does not time out while the reads of the leader's own clients finish", async () => {
  const { ring, leader, follower } = await startColdRing(500);
  for (const key of KEYS) ring.openSocket(leader, () => {}).receive(Buffer.from(`GET ${key}\r\n`));
  const startMs = ring.world.scheduler.nowMs();
  assert.deepEqual(await ring.pipeline(follower)('GET cold'), [VALUE]);
  const tookMs = ring.world.scheduler.nowMs() - startMs;
  assert.ok(tookMs > 5000, `the queue was too short for this test: ${tookMs} ms`);
});

test('forwarded reads that wait for the disk keep the request window full', async () => {
  const { ring, follower } = await startColdRing(500);
  for (const key of [...KEYS, ...KEYS]) ring.openSocket(follower, () => {}).receive(Buffer.from(`GET ${key}\r\n`));
  await ring.world.pass(800);
  assert.ok(ring.node(follower).router.isSaturatedFor(undefined));
});

test('a forwarded read whose disk read hangs times out, even while later reads finish', async () => {
  const { ring, leader, follower } = await startColdRing(100_000);
  let reply = '';
  ring.openSocket(follower, (bytes) => (reply += Buffer.from(bytes).toString())).receive(Buffer.from('GET cold\r\n'));
  await ring.world.pass(50);
  ring.sim(leader).disk.faults.set({ laterMs: [50, 50] });
  const client = ring.pipeline(leader);
  for (const key of KEYS.slice(0, 80)) assert.deepEqual(await client(`GET ${key}`), [VALUE]);
  assert.match(reply, /^-UNAVAILABLE/);
});
