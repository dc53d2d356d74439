/** Every listing works while the disk has no room for the key index (`docs/internals/key-index.md`). */
import assert from 'node:assert/strict';
import { test } from 'node:test';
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
