/** Tests that a sync on the event loop does not delay the replies that do not depend on it. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

test('a read is answered before the sync of a write in the same turn, unless it has read that write', async () => {
  const world = await RespWorld.open({ hasLedger: false });
  const [writer, reader, dependent] = [new PlainClient(world), new PlainClient(world), new PlainClient(world)];
  const replyCounts = (): number[] => [writer, reader, dependent].map(({ replies }) => replies.length);
  writer.send('SET b 1');
  await world.scheduler.runFor(100);
  let beforeSync: number[] | undefined;
  world.node.engine.beforeBatch(() => void (beforeSync ??= replyCounts()));
  writer.send('SET a 1');
  reader.send('GET b');
  dependent.send('GET a');
  await world.scheduler.runFor(100);
  assert.deepEqual(beforeSync, [1, 1, 0]);
  assert.deepEqual(replyCounts(), [2, 1, 1]);
});
