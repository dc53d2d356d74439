/** Tests deleting a bucket, and explaining a read. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { scanLiveKeyValues } from '@torc/testkit/scan-values';
import { NodeWorld } from '@torc/testkit/node-world';
import type { TorcNode } from '../../src/node.ts';

async function filled(): Promise<{ world: NodeWorld; node: TorcNode }> {
  const world = new NodeWorld();
  const node = await world.open();
  for (let n = 0; n < 40; n += 1) {
    world.write(`{user:1}:cart:${String(n).padStart(2, '0')}`, `cart ${n}`);
    world.write(`{user:1}:name:${n}`, `name ${n}`);
    world.write(`{user:2}:cart:${n}`, `other ${n}`);
    if (n === 20) await world.flush();
  }
  await world.turn();
  return { world, node };
}

test('FLUSHDB durably deletes all keys of one database, and leaves other databases unchanged', async () => {
  const { world, node } = await filled();
  assert.ok(await world.scheduler.settle(node.flushDatabases([1], undefined)));
  assert.equal(node.figures().keysByDb.get(0), 120, 'another bucket');
  assert.ok(await world.scheduler.settle(node.flushDatabases([0], undefined)));
  await world.turn();
  const again = await world.restart('dropped');
  await world.scheduler.settle(scanLiveKeyValues(again, 0, undefined, 1, () => assert.fail('a key is left')));
  assert.equal(again.figures().keysByDb.get(0), 0);
});

test('explaining a read lists each memtable, table and block consulted, with its result', async () => {
  const { world } = await filled();
  // After a restart no table data is cached, and unflushed writes are back in the memtable.
  const node = await world.restart('dropped');
  const lines = (key: string): string => {
    const bytes = asciiBytes(key);
    return node.explain(0, bytes, 0, bytes.length).join('\n');
  };
  const cold = lines('{user:1}:cart:05');
  assert.match(cold, /^memtable: absent$/m);
  assert.match(cold, /^table \d+ \(run 1\): whole$/m);
  assert.match(cold, /^block of table \d+ at \d+: \d+ bytes from the disk/m);
  assert.match(cold, /^winner: dot \(1, \d+\), 6 bytes$/m);
  assert.match(cold, /^durable: yes$/m);
  assert.match(cold, /^blocks: \d+ in memory, [1-9]\d* from the disk/m);
  assert.match(lines('{user:1}:cart:30'), /^memtable: whole$/m);
  assert.match(lines('{user:1}:nothing'), /^record: none$/m);
  assert.match(lines('{user:1}:nothing'), /absent by its filter|outside its bounds|Bloom filter false positive/);
});
