/** Tests spares that take over the replicas of an absent member, and later return them. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { moveStatus } from '@torc/control/status/move-status';
import { LWW_DB } from '@torc/testkit/sim-ring';
import { checkNoResurrection, KEYS, Ring } from './spare-ring.ts';

describe('a spare member', () => {
  it("takes over a dead node's replicas after a minute, and hands them back when the node returns", async () => {
    const ring = await Ring.start('minute', 4, 60_000);
    const { cluster } = ring;
    const before = ring.replicas;
    cluster.sim('a4').crash('dropped');
    await cluster.world.pass(59_000);
    assert.deepEqual(ring.replicas, before);
    await ring.replaced('a4', 15_000);
    const { displaced, spares } = moveStatus(cluster.node('a1'));
    assert.deepEqual([displaced, spares], [{ a4: 3 }, { a1: 1, a2: 1, a3: 1 }]);
    await cluster.world.pass(1000);
    cluster.sim('a3').crash('dropped');
    for (const key of KEYS) assert.ok(await ring.write('a2', key), key);
    await ring.check('a1');
    await cluster.world.settle(Promise.all([cluster.sim('a3').start(), cluster.sim('a4').start()]));
    await cluster.world.pass(25_000);
    assert.ok(ring.replicas.every(({ id }) => id !== 'a4'));
    assert.ok(KEYS.every((key) => cluster.storedValues('a4', key).length === 0));
    await ring.healed();
    assert.deepEqual(ring.replicas, before);
    const counts = cluster.world.members.map(({ running }) => running.node.engine.valueCount(LWW_DB));
    assert.equal(
      counts.reduce((sum, count) => sum + count),
      3 * KEYS.length,
    );
  });

  it('does not resurrect a deleted key when the absent member is restored from an old copy', () =>
    checkNoResurrection('restored from an old copy'));
});
