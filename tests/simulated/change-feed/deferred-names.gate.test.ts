/** Events of replication that fall between a write and the end of its turn, while the leader still defers its name. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RingMember } from '@torc/control/member';
import { feedBucketOf } from '@torc/storage/key';
import { SimRing } from '@torc/testkit/sim-ring';

const HEADS = 1024;

const hasName = (ring: SimRing, id: string): boolean => ring.node(id).node.engine.valueCount(feedBucketOf(0)) > HEADS;

/** Sends a write of the key `k`, and calls `interrupt` before the leader closes its append. */
async function startInterruptedWrite(interrupt: (leader: RingMember, follower: number) => void) {
  const ring = await SimRing.start({ partitionBits: 3 });
  await ring.pipeline('n1')('TORC.FEED START');
  await ring.world.pass(1000);
  const leader = ring.leader('k') as string;
  const follower = ring.replicas('k').find((id) => id !== leader) as string;
  ring.openSocket(leader, () => {}).receive(Buffer.from('SET k v\r\n'));
  ring.sim(leader).clock.setTimer(0, () => {
    assert.deepEqual([ring.storedValues(leader, 'k'), hasName(ring, leader)], [['v'], false]);
    interrupt(ring.node(leader), ring.sim(follower).actor);
  });
  return { ring, follower };
}

test('a follower whose catch-up restarts gets the name together with the write', async () => {
  const { ring, follower } = await startInterruptedWrite(({ leaders }, actor) =>
    leaders.leadership?.maintenance.repair(leaders.partitions.at(0, 0) ?? 0, actor, 'merge'),
  );
  assert.ok(await ring.world.scheduler.runUntil(() => ring.storedValues(follower, 'k').length > 0, 1000));
  assert.ok(hasName(ring, follower));
});

test('a leader whose protocol restarts keeps the name with the write, and serves again', async () => {
  const { ring, follower } = await startInterruptedWrite(({ recoveryStatus }) => recoveryStatus.suspect('salvage'));
  await ring.world.pass(20_000);
  for (const id of ['n1', 'n2', 'n3']) assert.equal(hasName(ring, id), ring.storedValues(id, 'k').length > 0, id);
  assert.deepEqual(await ring.pipeline(follower)('SET k w'), ['OK']);
});
