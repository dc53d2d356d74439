/** A leader sends a forwarded write's result in the turn that commits the write. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';

test("a forwarded write's result leaves in the turn of its commit, and asks for no other", async (context) => {
  const ring = await SimRing.start({ partitionBits: 4, partitionsPerMember: 1 });
  const leader = ring.leader('k') ?? assert.fail();
  const send = ring.pipeline(ring.replicas('k').find((id) => id !== leader) ?? assert.fail());
  await send('SET k 0');
  await ring.world.pass(100);
  const { leaders, peers, router } = ring.sim(leader).running;
  let events: string[] | undefined;
  const commitTurns: string[][] = [];
  const [onNotice, onTurnEnd] = [router.onNotice.bind(router), router.onTurnEnd.bind(router)];
  const [wake, sendBack] = [leaders.wake.bind(leaders), peers.sendBack.bind(peers)];
  context.mock.method(router, 'onNotice', (...args: Parameters<typeof onNotice>) => {
    events ??= [];
    onNotice(...args);
  });
  context.mock.method(router, 'onTurnEnd', (nowMs: number) => {
    onTurnEnd(nowMs);
    if (events !== undefined) commitTurns.push(events);
    events = undefined;
  });
  context.mock.method(leaders, 'wake', () => {
    events?.push('wake');
    wake();
  });
  context.mock.method(peers, 'sendBack', (...args: Parameters<typeof sendBack>) => {
    events?.push(args[1].kind);
    return sendBack(...args);
  });
  for (const count of [1, 2, 3]) assert.deepEqual(await send('INCR k'), [count]);
  assert.deepEqual(commitTurns, [['run'], ['run'], ['run']]);
});
