/** The losses that `docs/operating/data-loss.md` lists for a ring whose disks are intact, and their remedies. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRing } from '@torc/testkit/sim-ring';

/** Cuts off two of the key's three replicas, and returns a node that has none. */
function cutOffMajorityOf(ring: SimRing, key: string): string {
  const replicas = ring.replicas(key);
  ring.cutOff(...replicas.slice(0, 2));
  return ring.world.members.find(({ id }) => !replicas.includes(id))?.id as string;
}

test('a FLUSHALL that fails has flushed some databases, says so, and can be repeated', async () => {
  const ring = await SimRing.start({ nodes: 5, unsharded: [0, 1, 2, 3], partitionBits: 0 });
  const inEach = async (line: string): Promise<unknown[]> => {
    const replies: unknown[] = [];
    for (const db of [0, 1, 2, 3]) replies.push((await ring.pipeline('n1')(`SELECT ${db}`, line))[1]);
    return replies;
  };
  await inEach('SET k 1');
  const entry = cutOffMajorityOf(ring, 'k');
  assert.match(String(await ring.pipeline(entry)('FLUSHALL')), /some keys may not have been deleted: flush again/);
  ring.world.network.heal();
  await ring.world.pass(5000);
  assert.deepEqual(new Set(await inEach('DBSIZE')), new Set([0, 1]));
  assert.deepEqual(await ring.pipeline(entry)('FLUSHALL'), ['OK']);
  assert.deepEqual(await inEach('DBSIZE'), [0, 0, 0, 0]);
});

for (const multiOverSlots of ['each', 'atomic'] as const) {
  test(`with ${multiOverSlots}, an MSET that fails writes ${multiOverSlots === 'each' ? 'some' : 'no'} keys`, async () => {
    const ring = await SimRing.start({ nodes: 5, unsharded: [], partitionBits: 3, multiOverSlots });
    const keys = Array.from({ length: 16 }, (_, n) => `k${n}`);
    const entry = cutOffMajorityOf(ring, 'k0');
    await ring.world.pass(3000);
    assert.match(String(await ring.pipeline(entry)(`MSET ${keys.join(' 1 ')} 1`)), /^-(UNAVAILABLE|UNKNOWN)/);
    ring.world.network.heal();
    await ring.world.pass(5000);
    const count = Number(await ring.pipeline(entry)('DBSIZE'));
    assert.ok(multiOverSlots === 'each' ? count > 0 && count < keys.length : count === 0, `${count} keys exist`);
  });
}

for (const [command, kept] of [
  ['LPOP jobs', 0],
  ['LMOVE jobs active LEFT LEFT', 1],
] as const) {
  test(`${command} ${kept === 0 ? 'loses' : 'keeps'} an element if its reply is lost`, async () => {
    const ring = await SimRing.start();
    const leader = ring.leader('jobs') as string;
    const entry = ring.replicas('jobs').findLast((id) => id !== leader) as string;
    const send = ring.pipeline(entry);
    await send('RPUSH jobs job-1');
    // The cut comes while the reply is on its way.
    ring.world.network.slow([leader], [entry], { latencyFactor: 1000 }, '>');
    ring.sim(leader).clock.setTimer(50, () => ring.cutOff(entry));
    assert.match(String(await send(command)), /^-UNKNOWN/);
    assert.deepEqual(await ring.pipeline(leader)('LLEN jobs', 'LLEN active'), [0, kept]);
  });
}
