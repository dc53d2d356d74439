/** Writes of indexed documents that are only on a slow disk. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

test('a write loads the old row with its document, and does not block on the disk', async () => {
  const world = await RespWorld.open({ always: ['read-on-the-pool'], engine: { blockBytes: 256 } });
  const client = new PlainClient(world);
  const ask = async (...commands: string[]): Promise<string | undefined> => {
    const count = client.replies.length + commands.length;
    client.send(...commands);
    await world.scheduler.runUntil(() => client.replies.length === count, 10_000);
    return client.replies.at(-1);
  };
  const writes = Array.from({ length: 100 }, (_, n) => `HSET d${n} color red`);
  await ask('FT.CREATE i PREFIX 1 d SCHEMA color TAG', 'FT.SEARCH i *', ...writes);
  await world.scheduler.settle(world.node.flush());
  // The last flushed memtable serves as a cache.
  await ask('SET other 1');
  await world.scheduler.settle(world.node.flush());
  let blockingReads = 0;
  world.node.engine.parts.blocks.beforeRead = () => (blockingReads += 1);
  await ask('HSET d1 color tan', 'DEL d2 d3', 'MULTI', 'HSET d4 color tan', 'EXEC');
  assert.equal(blockingReads, 0);
  assert.match(String(await ask('FT.SEARCH i @color:{red} LIMIT 0 0')), /\b96\b/);
});
