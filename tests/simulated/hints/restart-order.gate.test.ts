/**
 * With clocks that agree, the later of two writes on different sides of a partition wins, also right after a restart.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertAllKeysRead, isCaughtUp, KEYS, start, startRing, writeAll } from '../recovery/ring.ts';

const CASES = [
  { restarts: 1, gapMs: 2000 },
  { restarts: 1, gapMs: 20 },
  { restarts: 5, gapMs: 20 },
] as const;

for (const { restarts, gapMs } of CASES) {
  test(`a write on an isolated node wins over one made ${gapMs} ms earlier by a node restarted ${restarts}x`, async () => {
    const cluster = await startRing(`order killed ${restarts} ${gapMs}`);
    const cut = cluster.cutOff('a3');
    await cluster.world.pass(3000);
    for (let n = 0; n < restarts; n += 1) {
      // This write is stored as a hint, so a1 assigns its timestamp regardless of which node is the leader.
      assert.equal((await cluster.write('a1', 'other', 'before the restart', 'one')).outcome, 'applied');
      cluster.sim('a1').crash('process');
      await start(cluster, 'a1');
      await cluster.world.until(
        () => cluster.node('a1').leaders.overview.follows + cluster.node('a1').leaders.overview.leads === 4,
      );
    }
    await writeAll(cluster, 'a1', 'earlier');
    await cluster.world.pass(gapMs);
    await cluster.world.settle(Promise.all(KEYS.map((key) => cluster.startWrite('a3', key, 'later', 'one'))));
    cut.heal();
    await cluster.world.until(() => isCaughtUp(cluster) && cluster.node('a3').leaders.hintCount === 0);
    await assertAllKeysRead(cluster, 'a1', 'later');
  });
}
