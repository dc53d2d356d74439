/** WATCH notices that an absent key was created and deleted again, also after its tombstone has been purged. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runPurgedWatchedKeyScenario } from '@torc/sim/workloads/purged-watched-key';
import { SimRing } from '@torc/testkit/sim-ring';
import { PlainClient } from '../../support/simulated-server/plain-client.ts';
import { RespWorld } from '../../support/simulated-server/resp-world.ts';

/** Returns the reply to EXEC, and whether the compaction has purged anything. */
async function execAfterCompaction(changes: readonly string[], waitMs: number): Promise<[string, boolean]> {
  const world = await RespWorld.open({ hasLedger: false });
  const [watcher, writer] = [new PlainClient(world), new PlainClient(world)];
  const run = (client: PlainClient, ...commands: string[]): Promise<void> => {
    client.send(...commands);
    return world.scheduler.runFor(1000);
  };
  await run(writer, 'SET kept 1');
  await run(watcher, 'WATCH k');
  await run(writer, ...changes);
  await world.scheduler.runFor(waitMs);
  world.node.engine.manualCompaction.start();
  await world.scheduler.runFor(5000);
  await run(watcher, 'MULTI', 'INCR n', 'EXEC');
  return [watcher.replies.at(-1) ?? '', world.node.engine.parts.compactor.purgedStamps.has(0)];
}

for (const changes of [['SET k 1', 'DEL k'], ['SET k 1 PX 10'], ['RPUSH k a', 'LPOP k'], ['SET k 1', 'RENAME k j']]) {
  test(`a standalone node discards the transaction after ${changes.join(', ')} and a compaction`, async () => {
    assert.deepEqual(await execAfterCompaction(changes, 0), ['nothing', false]);
    assert.deepEqual(await execAfterCompaction(changes, 80_000), ['nothing', true]);
  });
}

test("a compaction within a minute of WATCH does not fail the transaction for another key's tombstone", async () => {
  assert.notEqual((await execAfterCompaction(['SET j 1', 'DEL j'], 50_000))[0], 'nothing');
});

test('a ring discards the transaction only if the key was changed, also across slots and after a failover', async () => {
  assert.deepEqual(await runPurgedWatchedKeyScenario(1, []), []);
});

test('a DEL of a missing key neither fails a transaction, nor hides an earlier change', async () => {
  const ring = await SimRing.start({ partitionBits: 1 });
  const [watcher, writer] = [ring.pipeline('n1'), ring.pipeline('n2')];
  for (const changes of [[], ['SET k 1', 'DEL k'], ['SET k 1 PX 1']]) {
    await watcher('WATCH k');
    await writer('PING', ...changes);
    await ring.world.pass(100);
    await writer('DEL k', 'DEL k');
    assert.equal((await watcher('MULTI', 'GET k', 'EXEC')).at(-1) === null, changes.length > 0);
  }
});
