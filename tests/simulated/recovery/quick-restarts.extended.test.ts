/** Tests repeated failovers in which a leader crashes right after another node has restarted. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LWW_DB, nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';

function ring(): Promise<SimRing> {
  return SimRing.start({ ...TINY_SHARDED, seed: 1, members: nodesInDc('a', 3) });
}

test('peers reconnect to a restarted node at once, even after a long downtime', async () => {
  const cluster = await ring();
  const away = cluster.sim('a3');
  away.crash('process');
  await cluster.world.pass(30_000);
  await cluster.world.settle(away.start());
  await cluster.world.until(() => ['a1', 'a2'].every((id) => cluster.node(id).peers.isConnected(away.actor)), {
    withinMs: 150,
  });
});

test('increments in flight when the leader crashes still succeed, for 24 consecutive crashes', async () => {
  const cluster = await ring();
  const increment = { kind: 'increment', db: LWW_DB, key: 'n', level: 'strict', isPlain: false } as const;
  for (let kills = 0; kills < 24; kills += 1) {
    await cluster.world.pass(500);
    const others = cluster.world.members.filter(({ id }) => id !== cluster.leader('n'));
    for (const other of others) await cluster.world.settle(other.ask(increment));
    const leader = cluster.sim(cluster.leader('n') as string);
    const answers = Promise.all(others.map((other) => other.ask(increment)));
    leader.crash('process');
    for (const { outcome } of await cluster.world.settle(answers)) assert.equal(outcome, 'applied', `kill ${kills}`);
    await cluster.world.settle(leader.start());
  }
});
