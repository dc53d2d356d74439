/** A catch-up sends only the differing ranges of a large Merkle leaf. */
import assert from 'node:assert/strict';
import { test, type TestContext } from 'node:test';
import { checkCollections } from '@torc/node/collector/check-collections';
import { RangeScan } from '@torc/ring/replication/replica-store/record-scan';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { encodeRecord } from '@torc/base/record/codec';
import { EngineKey, collectionPageBucketOf, keyRangeOfBucket } from '@torc/storage/key';
import { nodesInDc, SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { sendPipeline } from '@torc/sim/workloads/list-client';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import { convergenceProblems } from '@torc/sim/cluster/convergence';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { Pipe } from '@torc/sim/network/pipe';

const KIB = 1024;
const KEY = '{tag}list';
const ENGINE = {
  memoryBytes: 16 << 20,
  memtableBytes: 1 << 20,
  segmentBytes: 1 << 20,
  logBytes: 4 << 20,
  tableBytes: 1 << 20,
};

const STRAY = encodeRecord({
  vector: [{ actor: 1, since: 5, upto: 5 }],
  siblings: [{ dot: { actor: 1, stamp: 5 }, value: Uint8Array.of(1) }],
}).slice();

interface Ring {
  readonly world: ClusterWorld;
  readonly leader: SimMember;
  readonly follower: SimMember;
}

/** Starts a ring of one partition, and writes over 1 MiB with one hash tag. */
async function filledRing(command: (n: number, value: string) => string): Promise<Ring> {
  const { world } = new SimRing({ ...SMALL_SHARDED, members: nodesInDc('a', 3) });
  for (const member of world.members) member.engineOptions = ENGINE;
  await world.start();
  await world.pass(2500);
  const leader = world.members.find(({ actor, running }) => running.router.leaderOf(0) === actor) as SimMember;
  for (let n = 0; n < 144; n += 16) {
    const commands = Array.from({ length: 16 }, (_, more) => command(n + more, 'x'.repeat(8 * KIB)));
    for (const reply of await sendPipeline(world, leader, ...commands)) assert.match(reply, /OK|^\d+$/);
  }
  await world.pass(500);
  return { world, leader, follower: world.members.find((member) => member !== leader) as SimMember };
}

/** Makes the follower lose the bucket's 40th record, and gives it a key beside the 100th that the leader lacks. */
function tamper({ follower }: Ring, bucket: number): void {
  const { engine } = follower.running.node;
  const range = keyRangeOfBucket(bucket);
  const scan = new RangeScan(engine, [range], true);
  const keys: Uint8Array[] = [];
  for (let more = scan.begin(range); more; more = scan.next()) {
    keys.push(Uint8Array.from(scan.cursor.keyBytes.subarray(scan.cursor.keyStart, scan.cursor.keyEnd)));
  }
  const [lost, stray] = [keys[40] as Uint8Array, Uint8Array.of(...(keys[100] as Uint8Array), 0)];
  const putter = new LocalRecordOverwriter(engine);
  engine.withLoaded(() => putter.putAbsent(new EngineKey().pointAtEncoded(lost, 0, lost.length)));
  engine.withLoaded(() => putter.put(new EngineKey().pointAtEncoded(stray, 0, stray.length), STRAY, 0, STRAY.length));
  engine.commitNow();
}

/** Repairs the ring while `during` runs, and returns the bytes that all nodes have sent meanwhile. */
async function repair(t: TestContext, { leader, world }: Ring, during?: () => Promise<unknown>): Promise<number> {
  const { antiEntropy } = leader.running.leaders;
  const verdicts = async (aim: 'verify' | 'repair'): Promise<string[]> =>
    ((await world.settle(antiEntropy.check(0, aim, 'urgent'))) ?? []).map(({ verdict }) => verdict).sort();
  const pushed = t.mock.method(Pipe.prototype, 'push');
  assert.deepEqual(await verdicts('repair'), ['differs', 'equal']);
  await during?.();
  await world.pass(200);
  await world.until(() => convergenceProblems(world, []).length === 0, { stepMs: 100 });
  assert.deepEqual(await verdicts('verify'), ['equal', 'equal']);
  const sentBytes = pushed.mock.calls.reduce((sum, { arguments: [message] }) => sum + message.length, 0);
  t.diagnostic(`${sentBytes} bytes sent`);
  return sentBytes;
}

test('repairing a small part of a large list does not transfer the whole list, even during writes to it', async (t) => {
  const ring = await filledRing((_, value) => `RPUSH ${KEY} ${value}`);
  tamper(ring, collectionPageBucketOf(0));
  const sentBytes = await repair(t, ring, async () => {
    for (let n = 0; n < 10; n += 1) await sendPipeline(ring.world, ring.leader, `RPUSH ${KEY} more`);
  });
  assert.ok(sentBytes < 400 * KIB);
  const { broken, unreachable } = checkCollections(ring.follower.running.node.engine);
  assert.deepEqual([broken, unreachable], [[], []]);
});

test('repairing two string keys does not transfer the other keys with the same hash tag', async (t) => {
  const ring = await filledRing((n, value) => `SET {tag}${n} ${value}`);
  tamper(ring, 0);
  assert.ok((await repair(t, ring)) < 300 * KIB);
});
