/** Holds of long runs on a standalone node. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import type { Collection } from '@torc/collections/collection';
import { ByteSpan } from '@torc/collections/pages/span';
import { EMPTY_LIST_TEMPLATE, pushElement } from '@torc/collections/types/list';
import { NodeWorld } from '@torc/testkit/node-world';
import { KeyReadResultView } from '../../src/store/views.ts';

test("a long-running command's key lock is invalidated when a full disk rolls back a write that it read", async () => {
  const world = new NodeWorld();
  const { engine, keyLocks, keyspace } = await world.open();
  const key = asciiBytes('list');
  // This write reserves timestamps, which a full disk would refuse.
  world.write('other', 'value');
  await world.turn();
  world.disk.capacityBytes = world.disk.usedBytes();
  keyspace.atomically(() => {
    const list = keyspace.newCollection(0, key, 0, key.length, EMPTY_LIST_TEMPLATE);
    for (let n = 0; n < 4000; n += 1) pushElement(list, 'right', ByteSpan.of(new Uint8Array(400)));
  });
  const lock = keyLocks.open({});
  let list: Collection | undefined;
  lock.run(() => (list = lock.keyspace.openCollection(0, key, 0, key.length, new KeyReadResultView())));
  await world.turn();
  assert.ok(engine.refusedBatches > 0);
  assert.throws(() => list?.tree(0).cursor().seekRank(0), /is missing/);
  assert.equal(lock.end, 'outdated');
});
