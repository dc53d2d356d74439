/** Tests that a cluster on slow disks or stalling machines still elects leaders and keeps them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AdaptiveTimeout } from '@torc/cluster/replication/adaptive-timeout';
import { nodesInDc, SimRing, TINY_SHARDED } from '@torc/testkit/sim-ring';

/**
 * `blockMs` is the duration of a blocking disk call after the election. A flush makes dozens of those in a row, which
 * stops one of the two survivors for seconds, so the engines are large enough to need none. The second case fails if
 * timeouts do not adapt.
 */
const SLOW_DISKS = [
  { seed: 1, syncMs: 100, blockMs: 50 },
  { seed: 3, syncMs: 300, blockMs: 0 },
];

for (const { seed, syncMs, blockMs } of SLOW_DISKS) {
  test(`the surviving nodes elect a stable leader when each disk operation takes ${syncMs} ms`, async () => {
    const engine = { memtableBytes: 64 * 1024, logBytes: 64 * 1024 };
    const ring = await SimRing.start({ ...TINY_SHARDED, seed, members: nodesInDc('a', 3), partitionBits: 3, engine });
    await ring.write('a1', 'k', 'before', 'all');
    const leader = ring.leader('k') as string;
    const others = ring.replicas('k').filter((id) => id !== leader);
    for (const id of others) ring.sim(id).disk.faults.set({ nowMs: syncMs / 2, laterMs: [syncMs, syncMs] });
    ring.sim(leader).crash('process');
    await ring.world.pass(10_000);
    assert.ok(others.includes(ring.leader('k') as string));
    for (const id of others) ring.sim(id).disk.faults.set({ nowMs: blockMs, laterMs: [syncMs, syncMs] });
    const terms = (): number[] => others.map((id) => ring.node(id).leaders.counts.terms);
    const before = terms();
    for (const id of others) assert.equal((await ring.write(id, 'k', id, 'strict')).outcome, 'applied');
    assert.deepEqual(terms(), before);
  });
}

test('the extra time added to timeouts grows after an event-loop stall, up to a limit, then decays to zero', () => {
  const timeouts = new AdaptiveTimeout();
  for (const nowMs of [0, 10, 20]) assert.equal(timeouts.tick(nowMs), 0);
  assert.equal(timeouts.extraMs, 0);
  assert.ok(timeouts.tick(60_000) > 59_000);
  assert.equal(timeouts.extraMs, 2000);
  for (let nowMs = 60_000; nowMs < 90_000; nowMs += 10) timeouts.tick(nowMs);
  assert.equal(timeouts.extraMs, 0);
});
