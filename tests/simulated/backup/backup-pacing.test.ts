/** Tests that a backup yields to clients, and that its own requests do not count as client load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

/** Returns the virtual time that four batches take, if each slice of work counts as a millisecond. */
async function backupMs(hasDelayedClient: boolean): Promise<number> {
  const world = await RespWorld.open({ hasLedger: false, always: ['slice-is-long'] });
  const { scheduler } = world;
  const client = new PlainClient(world);
  const ask = async (command: string): Promise<string> => {
    const count = client.replies.length;
    client.send(command);
    assert.ok(await scheduler.runUntil(() => client.replies.length > count, 10_000));
    return client.replies[count] as string;
  };
  for (let n = 0; n < 40; n += 1) await ask(`SET key-${n} ${'x'.repeat(62_001)}`);
  world.clock.lagMs = () => 100;
  for (let n = 0; n < 20; n += 1) {
    await scheduler.runFor(100);
    if (hasDelayedClient) await ask('GET other');
  }
  await scheduler.runFor(1);
  const beganMs = scheduler.nowMs();
  const [snapshot] = /[\da-f-]{36}/.exec(await ask('TORC.BACKUP OPEN 0 0')) ?? [];
  for (let batch = 0; batch < 4; batch += 1) await ask(`TORC.BACKUP DIGESTS 0 0 ${snapshot} ${batch}`);
  return scheduler.nowMs() - beganMs;
}

test('a backup pauses between slices while clients are delayed, and not on an idle node', async () => {
  const [idleMs, delayedMs] = [await backupMs(false), await backupMs(true)];
  assert.ok(idleMs < 20, `sixteen slices took ${idleMs} ms on an idle node`);
  assert.ok(delayedMs >= 64, `sixteen slices took ${delayedMs} ms beside a delayed client`);
});
