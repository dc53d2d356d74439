/** Tests the limit on a write set's memory. A short command such as COPY can write a large value. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asBytes, NodeWorld } from '@torc/testkit/node-world';
import { ValueVersionToWrite } from '../../src/store/views.ts';

test('a standalone node rejects a write that takes a transaction past 256 MiB, and commits the others', async () => {
  const world = new NodeWorld();
  const { keyspace } = await world.open();
  const value = new Uint8Array(1 << 20);
  const write = (): void =>
    keyspace.write(0, asBytes('k'), 0, 1, new ValueVersionToWrite().value(value, 0, value.length, 0));
  keyspace.atomically(() => {
    for (let n = 0; n < 255; n += 1) write();
    assert.throws(write, { code: 'value-too-long' });
    world.write('other', 'small');
  });
  assert.equal(world.record('k')?.siblings[0]?.value.length, value.length);
  assert.equal(world.value('other'), 'small');
});
