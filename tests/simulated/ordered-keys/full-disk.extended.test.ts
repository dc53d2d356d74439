/** Every listing works while the disk has no room for the key index (`docs/internals/key-index.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { ringPositionOf } from '@torc/base/position';
import { SimRing } from '@torc/testkit/sim-ring';
import { flushMemtables, inScript, LAYOUTS, namesOf, openStore, rangeKeys, scanPages, sendNames } from './stores.ts';

for (const layout of LAYOUTS) {
  test(`on a full disk, a cleanup job finds and deletes the old keys: ${layout}`, async () => {
    const store = await openStore(layout);
    const { ask, disks, nodes, scheduler } = store;
    // These names take more than one window.
    const names = namesOf('log:', 3000).map((name) => name.padEnd(1500, 'x'));
    await sendNames(ask, 'MSET', names, ' v');
    await flushMemtables(store);
    await ask(`DEL ${names[1]}`, 'SET log:brief v PX 2000', 'SET log:new v');
    await scheduler.runFor(1000);
    for (const disk of disks) disk.capacityBytes = disk.usedBytes() + 3_000_000;
    await scheduler.runFor(3000);
    const expected = [...names.toSpliced(1, 1), 'log:new'];
    assert.deepEqual(await rangeKeys(ask, 'log:', 'COUNT 1000'), expected);
    assert.deepEqual(await rangeKeys(ask, 'log:', 'COUNT 1000 REV'), expected.toReversed());
    for (const { engine } of nodes) assert.equal(engine.parts.keyIndex.status()[0]?.state, 'disk-full');
    const [keys, ofScript] = await ask('KEYS log:*', inScript('KEYS log:*'));
    for (const listed of [keys, ofScript, (await scanPages(ask, 'SCAN # MATCH log:* COUNT 1000')).flat()])
      assert.deepEqual((listed as string[]).sort(), expected);

    await sendNames(ask, 'DEL', names.slice(0, 100));
    assert.deepEqual(await rangeKeys(ask, 'log:', 'COUNT 1000'), expected.slice(99));
  });
}

test('a listing works while the disk refuses writes, also of the tombstones of expired keys', async () => {
  const store = await openStore('standalone');
  const { ask, disks, scheduler } = store;
  await sendNames(ask, 'MSET', namesOf('k', 500), ' v');
  await ask('SET k v PX 2000');
  await flushMemtables(store);
  for (const disk of disks) disk.capacityBytes = disk.usedBytes();
  assert.match(String(await ask(`SET large ${'x'.repeat(50_000)}`)), /^-DISKFULL/);
  await scheduler.runFor(3000);
  assert.deepEqual(await rangeKeys(ask, 'k'), namesOf('k', 500));
  assert.deepEqual((await scanPages(ask, 'SCAN # COUNT 200')).flat().sort(), namesOf('k', 500));
});

test('KEYS fails after one timeout if a partition has no room for a hint that must precede it', async () => {
  const ring = await SimRing.start({ partitionBits: 4, replicaCount: 1, unsharded: [] });
  const { scheduler } = ring.world;
  const names = namesOf('k', 200);
  const last = names.find((name) => ringPositionOf(asciiBytes(name), 0, name.length) >>> 28 === 15) as string;
  const id = ['n1', 'n2', 'n3'].find((one) => !ring.replicas(last).includes(one)) as string;
  const ask = ring.pipeline(id);
  await sendNames(ask, 'MSET', names, ' v');
  const write = `SET ${last} ${'x'.repeat(50_000)}`;
  const { disk } = ring.sim(ring.leader(last) as string);
  disk.capacityBytes = disk.usedBytes();
  await ring.pipeline(ring.leader(last) as string)(...Array.from({ length: 20 }, () => write));
  const cut = ring.cutOff(id);
  await scheduler.runFor(3000);
  assert.equal((await ring.pipeline(id)('TORC.LEVEL WRITE sloppy', write))[1], 'OK');
  cut.heal();
  await scheduler.runFor(3000);

  const startMs = scheduler.nowMs();
  assert.match(String(await ask('TORC.LEVEL READ strict', 'KEYS *')), /-UNAVAILABLE/);
  assert.ok(scheduler.nowMs() - startMs < 4000, `${scheduler.nowMs() - startMs} ms`);

  disk.capacityBytes = Infinity;
  await scheduler.runFor(10_000);
  assert.deepEqual(((await ask('KEYS *'))[0] as string[]).sort(), names);
});
