/** A value that a client has seen expired does not return if the node loses power, and its clock is then set back. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

const STRING = ['SET k value PX 100'];
const FIELD = ['HSET k field value kept 1', 'HPEXPIRE k 100 FIELDS 1 field'];

const CASES = [
  [STRING, 'GET k'],
  [STRING, 'MGET j k'],
  [STRING, 'TTL k'],
  [STRING, 'KEYS *'],
  [STRING, 'SCAN 0'],
  [STRING, 'MULTI', 'EXISTS k', 'EXEC'],
  [STRING, "EVAL return(redis.call('EXISTS','k')) 0"],
  [FIELD, 'HGET k field'],
  [FIELD, 'HLEN k'],
] as const;

async function ask(world: RespWorld, commands: readonly string[]): Promise<string[]> {
  const client = new PlainClient(world);
  client.send(...commands);
  assert.ok(await world.scheduler.runUntil(() => client.replies.length === commands.length, 1000));
  return client.replies;
}

for (const [writes, ...reads] of CASES) {
  test(`${reads.join(', ')} gives the same reply after the restart`, async () => {
    const world = await RespWorld.open({ hasLedger: false });
    await ask(world, writes);
    const whileLive = await ask(world, reads);
    await world.scheduler.runFor(150);
    const whenExpired = await ask(world, reads);
    assert.notDeepEqual(whenExpired, whileLive);

    // Every world starts at the same wall time.
    const restarted = await RespWorld.open({ hasLedger: false, disk: { image: world.disk.snapshot('dropped') } });
    assert.deepEqual(await ask(restarted, reads), whenExpired);
  });
}
