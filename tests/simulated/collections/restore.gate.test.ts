/** Replicas that are merged take each collection whole from one of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkCollections } from '@torc/node/collector/check-collections';
import { AtomicFile } from '@torc/node/documents/atomic-file';
import { forEachRecordSync } from '@torc/ring/replication/replica-store/record-scan';
import { LocalRecordOverwriter } from '@torc/node/store/local-record-overwriter';
import { EngineKey, collectionPageBucketOf, keyRangeOfBucket } from '@torc/storage/key';
import { SimRing, SMALL_SHARDED } from '@torc/testkit/sim-ring';
import { sendPipeline, generateListElements } from '@torc/sim/workloads/list-client';
import type { ClusterWorld } from '@torc/sim/cluster/cluster-world';
import type { SimMember } from '@torc/sim/cluster/sim-member';
import { assertList, assertCollectionsIntact, LIST_ELEMENTS, memberAt } from './stored-lists.ts';

const SHAPE = SMALL_SHARDED;
/** Larger than one message of a merge or a full copy, so that both can be interrupted. */
const BULK = Array.from({ length: 3 }, (_, n) => String(n).repeat(150_000)).join(' ');
const MORE = generateListElements('more', 60);
const LATER = `${LIST_ELEMENTS.split(' ').slice(70).join(' ')} ${MORE}`;

/** Restores all members, but starts none. Only the backup of member `newest` has the list as `LATER`. */
async function restoredRing(newest: number, created = LIST_ELEMENTS): Promise<ClusterWorld> {
  const { world } = await SimRing.start(SHAPE);
  const first = memberAt(world, 0);
  await sendPipeline(
    world,
    first,
    `RPUSH list ${LIST_ELEMENTS}`,
    `RPUSH deleted ${LIST_ELEMENTS}`,
    `RPUSH same ${LIST_ELEMENTS}`,
  );
  await world.pass(200);
  const early = world.members.map((member) => member.copyDisk());
  await sendPipeline(world, first, 'LPOP list 70', `RPUSH list ${MORE}`, 'DEL deleted', `RPUSH created ${created}`);
  await world.pass(1000);
  const backups = early.with(newest, memberAt(world, newest).copyDisk());
  for (const [at, member] of world.members.entries()) {
    member.restoreDisk(backups[at] ?? assert.fail());
    await world.settle(new AtomicFile(member.disk, 'cluster/restored').save(Uint8Array.of(1)));
  }
  return world;
}

function leaderOf({ members }: ClusterWorld): SimMember | undefined {
  return members.find(({ actor, member }) => member?.router.leaderOf(0) === actor);
}

for (const newest of [0, 2]) {
  test(`when members restore backups of different ages, the newest lists win (newest on member ${newest})`, async () => {
    const world = await restoredRing(newest);
    await world.start();
    await assertCollectionsIntact(world);
    const wanted = { list: LATER, deleted: '', same: LIST_ELEMENTS, created: LIST_ELEMENTS };
    for (const [key, list] of Object.entries(wanted)) await assertList(world, key, list);
  });
}

test('a member that starts late from a backup does not corrupt a list that was modified meanwhile', async () => {
  const world = await restoredRing(2);
  const late = memberAt(world, 2);
  await world.start([late.id]);
  await world.pass(15_000);
  assert.deepEqual(await sendPipeline(world, memberAt(world, 0), 'LPUSH list new'), ['151']);
  await world.settle(late.start());
  await assertCollectionsIntact(world);
  await assertList(world, 'list', `new ${LIST_ELEMENTS}`);
  await assertList(world, 'created', LIST_ELEMENTS);
});

function stateOf({ member }: SimMember): string | undefined {
  return member?.leaders.leadership?.maintenance.reportOf(0)?.state;
}

test('merging restored backups leaves no half-copied list on an electable replica, even after a crash', async () => {
  const interrupted: string[] = [];
  for (const newest of [0, 1]) {
    // Only two members start, so neither can serve before the other has the merged records.
    const world = await restoredRing(newest, BULK);
    const pair = world.members.slice(0, 2);
    await world.settle(Promise.all(pair.map((member) => member.start())));
    const checked = new Map<SimMember, number>();
    const areValid = (): boolean => {
      for (const member of pair.filter((one) => stateOf(one) === 'old' || stateOf(one) === 'whole')) {
        const { engine } = member.running.node;
        if (checked.get(member) !== engine.openBatch) assert.deepEqual(checkCollections(engine).broken, [], member.id);
        checked.set(member, engine.openBatch);
      }
      return true;
    };
    const isHalfWay = (member: SimMember): boolean =>
      member.running.node.keyLocks.building.size > 0 || (stateOf(member) === 'behind' && member !== pair[newest]);
    await world.until(() => areValid() && pair.some(isHalfWay), { stepMs: 1 });
    const victim = pair.find(isHalfWay) ?? assert.fail();
    interrupted.push(stateOf(victim) ?? '');
    victim.crash('process');
    await world.settle(victim.start());
    await world.until(() => areValid() && pair.every((one) => stateOf(one) === 'whole'), { stepMs: 1 });
    await world.start();
    await assertCollectionsIntact(world);
    await assertList(world, 'list', LATER);
  }
  assert.deepEqual(interrupted.sort(), ['behind', 'old'], 'both a merging leader and its follower were interrupted');
});

/** Deletes one page of the only collection, behind the back of replication. */
function losePage({ running }: SimMember): void {
  const { engine } = running.node;
  const keys: Uint8Array[] = [];
  forEachRecordSync(engine, [keyRangeOfBucket(collectionPageBucketOf(0))], (at) =>
    keys.push(at.keyBytes.slice(at.keyStart, at.keyEnd)),
  );
  const key = keys[3] ?? assert.fail('the list has too few pages');
  new LocalRecordOverwriter(engine).putAbsent(new EngineKey().pointAtEncoded(key, 0, key.length));
}

test('a repair from a follower restores the part of a large list that the leader has lost', async () => {
  const { world } = await SimRing.start(SHAPE);
  await sendPipeline(world, memberAt(world, 0), `RPUSH list ${LIST_ELEMENTS}`);
  const leader = leaderOf(world) ?? assert.fail();
  losePage(leader);
  assert.match((await sendPipeline(world, leader, 'LRANGE list 0 -1')).join(), /^DAMAGED/);
  const follower = world.members.find((member) => member !== leader) ?? assert.fail();
  leader.running.leaders.leadership?.maintenance.repair(0, follower.actor, 'merge');
  leader.running.leaders.wake();
  await assertCollectionsIntact(world);
  await assertList(world, 'list', LIST_ELEMENTS);
});

test('if every replica has lost part of a list, LRANGE fails with DAMAGED and DEL still deletes the list', async () => {
  const { world } = await SimRing.start(SHAPE);
  const first = memberAt(world, 0);
  await sendPipeline(world, first, `RPUSH list ${LIST_ELEMENTS}`);
  await world.pass(200);
  for (const member of world.members) losePage(member);
  const [read = '', deleted] = await sendPipeline(world, first, 'LRANGE list 0 -1', 'DEL list');
  assert.deepEqual([read.split(' ')[0], deleted], ['DAMAGED', '1']);
  await assertCollectionsIntact(world);
});
