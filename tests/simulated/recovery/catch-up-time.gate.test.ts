/** Catch-up does not wait for a round trip after each piece, and survives faults while pieces are in flight. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { assertCatchUpBeatsRebuild, busyTurnsToCopy, keyCountOf, ringAfterAbsence } from './catch-up-time.ts';

test('a distant replica catches up on cold keys no slower than it is rebuilt', () =>
  assertCatchUpBeatsRebuild({ layout: 'unsharded', count: 2000, valueBytes: 1000 }));

test('an overloaded leader with a slow disk does not need a turn for each block of a full copy', async () => {
  const turns = await busyTurnsToCopy({ layout: 'unsharded', count: 600, valueBytes: 4000 });
  assert.ok(turns < 150, `the copy took ${turns} turns`);
});

for (const fault of ['a reset connection', 'a crash of the leader']) {
  test(`the pieces that ${fault} has lost are sent again`, async () => {
    const ring = await ringAfterAbsence({ layout: 'unsharded', count: 60, valueBytes: 50_000 });
    const { world } = ring;
    const leader = ring.leader('key0') as string;
    await ring.startNode('n3');
    await world.scheduler.runUntil(() => keyCountOf(ring, 'n3') > 0, 5000);
    assert.ok(keyCountOf(ring, 'n3') < 30);
    if (fault === 'a reset connection') world.network.reset(['n3']);
    else {
      ring.sim(leader).crash('process');
      await ring.startNode(leader);
    }
    assert.ok(await world.scheduler.runUntil(() => keyCountOf(ring, 'n3') === 60, 5000));
  });
}

test('slow commits do not make a replica buffer its whole catch-up, and apply it in one turn', async () => {
  const ring = await ringAfterAbsence({ layout: 'unsharded', count: 60, valueBytes: 50_000 });
  const { clock, network, scheduler } = ring.world;
  network.slow(['n1'], ['n2'], { latencyFactor: 80 });
  await ring.world.pass(3000);
  const writer = ring.openSocket(ring.leader('key0') as string, () => {});
  for (let ms = 0; ms < 5000; ms += 20) clock.setTimer(ms, () => writer.receive(Buffer.from('SET key0 v\r\n')));
  await ring.world.pass(1000);
  await ring.startNode('n3');
  assert.ok(await scheduler.runUntil(() => keyCountOf(ring, 'n3') > 1, 4000));
  assert.ok(keyCountOf(ring, 'n3') < 30);
});

test('a sync in the middle of a command sends no records, which would overtake its patches', async (t) => {
  const ring = await ringAfterAbsence({ layout: 'unsharded', count: 60, valueBytes: 50_000 });
  const { leaders } = ring.sim(ring.leader('key0') as string).running;
  const pages = t.mock.method(leaders.store, 'pageOfKeys');
  await ring.startNode('n3');
  assert.ok(await ring.world.scheduler.runUntil(() => pages.mock.callCount() > 0, 4000));
  const readsInFlush = (): boolean => {
    pages.mock.resetCalls();
    leaders.leadership?.flush(ring.world.clock.monotonicMs());
    return pages.mock.callCount() > 0;
  };
  leaders.store.begin();
  assert.equal(readsInFlush(), false);
  leaders.store.written();
  assert.equal(readsInFlush(), true);
});
