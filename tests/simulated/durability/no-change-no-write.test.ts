/**
 * Tests that a command which leaves a value unchanged writes nothing. Otherwise, setting a bit that is already set
 * would log the whole value again.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';

test('setting bits to their current values writes nothing to the log', async () => {
  const world = await RespWorld.open();
  const client = new PlainClient(world);
  const written = async (command: string): Promise<number> => {
    const { logBytes } = world.node.figures().engine;
    const answers = client.replies.length + 1;
    client.send(command);
    assert.ok(await world.scheduler.runUntil(() => client.replies.length === answers, 60_000));
    return world.node.figures().engine.logBytes - logBytes;
  };
  assert.ok((await written('SETBIT k 80000 1')) > 10_000);
  for (const command of ['SETBIT k 80000 1', 'SETBIT k 7 0', 'BITFIELD k SET u8 0 0']) {
    assert.ok((await written(command)) < 1000, command);
  }
  assert.ok((await written('SETBIT k 7 1')) > 10_000);
});
