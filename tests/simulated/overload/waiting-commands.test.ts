/** Waiting commands are counted by reason, and withdrawn when their clients have gone. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { waitingSummaryOf } from '@torc/server/health/waiting-summary';
import type { NodeStatus } from '@torc/server/status';
import { SimRing } from '@torc/testkit/sim-ring';

const WAITING_PAGE = new URL('../../../docs/internals/waiting.md', import.meta.url);

test('the status counts a command on its own node and at the leader, and the manual lists every reason', async () => {
  const ring = await SimRing.start();
  const leader = ring.leader('key') as string;
  const follower = ring.replicas('key').find((id) => id !== leader) as string;
  const summary = async () => {
    const replies = [
      ...(await ring.pipeline(leader)('TORC.STATUS')),
      ...(await ring.pipeline(follower)('TORC.STATUS')),
    ];
    return waitingSummaryOf(replies.map((json) => JSON.parse(json as string) as NodeStatus));
  };
  // A recent write lets the leader's own clients use the fast path.
  await ring.pipeline(leader)('SET key 0');
  const barrier = ring.node(leader).node.keyLocks.openBarrier(undefined, [0]);
  const [local] = [leader, follower].map((id) => {
    const socket = ring.openSocket(id, () => {});
    socket.receive(Buffer.from('INCR key\r\n'));
    return socket;
  });
  await ring.world.pass(200);
  assert.deepEqual(await summary(), { 'key-lock': 2, reply: 1 });
  local?.destroy();
  await ring.world.pass(10);
  assert.deepEqual(await summary(), { 'key-lock': 1, reply: 1 });
  barrier.close('released');
  await ring.world.pass(200);
  assert.deepEqual([await summary(), await ring.pipeline(leader)('GET key')], [{}, ['1']]);
  const listed = [...readFileSync(WAITING_PAGE, 'utf8').matchAll(/^\| `([a-z-]+)` \|/gm)].map(([, reason]) => reason);
  assert.deepEqual(new Set(listed), new Set(Object.keys(ring.sim(leader).server?.resp.info.waitingCommands() ?? {})));
});
