/**
 * Tests that a connection is closed if its input buffer is reclaimed for other clients while one of its commands is
 * loading a key.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { coldValueOf } from '../../support/simulated-server/cold-keys.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';

test('a connection that waits for a disk read is closed if memory pressure evicts its input buffer', async () => {
  const world = await RespWorld.open({
    cruelty: 1,
    engine: { blockBytes: 256 },
    disk: { faults: { laterMs: [50, 50] } },
  });
  const client = new PlainClient(world);
  client.send(...Array.from({ length: 40 }, (_, n) => `SET k${n} ${coldValueOf(n)}`));
  await world.scheduler.runFor(5000);
  await world.scheduler.settle(world.node.flush());
  const one = new PlainClient(world);
  one.send('GET k1', ...Array.from({ length: 40 }, () => `ECHO ${'x'.repeat(1000)}`));
  await world.scheduler.runFor(10);
  assert.equal(one.replies.length, 0, 'its key is on the way');
  // Simulate other clients that use up the whole memory budget for incomplete commands.
  const { queued } = world.node.workMemory;
  const others = queued.holding({ session: { noEvict: false }, progressBytes: () => undefined, evict: () => false });
  others.set(300 * 1024 * 1024);
  await world.scheduler.runFor(1);
  others.release();
  await world.scheduler.runFor(10_000);
  assert.ok(one.socket.ended, 'the node has closed its side');
});
