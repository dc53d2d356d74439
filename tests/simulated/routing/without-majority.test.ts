/** A node without a majority gives errors by default, and serves only where the level `sloppy` has been chosen. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROTOCOL } from '@torc/base/protocol';
import { DEFAULT_BUCKETS } from '@torc/node/bucket';
import type { SimRing } from '@torc/testkit/sim-ring';
import { expectReplies, FAILOVER_MS, setLevels, startRing } from './default-levels.ts';

async function cutOff(ring: SimRing, node: string): Promise<() => Promise<void>> {
  const cut = ring.cutOff(node);
  await ring.world.pass(FAILOVER_MS);
  return async () => {
    cut.heal();
    await ring.world.pass(FAILOVER_MS);
  };
}

for (const [layout, options] of Object.entries({ unsharded: {}, sharded: { unsharded: [] } })) {
  test(`by default, a cut-off node neither releases a lock, takes a write nor shows old keys: ${layout}`, async () => {
    const ring = await startRing(options);
    const [majority, minority] = [ring.pipeline('n1'), ring.pipeline('n3')];
    await expectReplies(majority, ['SET session ann; SET item:0 v; WAIT 2 1000', '2']);
    const heal = await cutOff(ring, 'n3');
    await expectReplies(majority, ['SET lock first NX', 'OK'], ['DEL session', '1'], ['SET item:1 v', 'OK']);
    const writes = ['DEL lock', 'UNLINK lock', 'SET order paid', 'MSET order paid lock none', 'TORC.PUT order paid'];
    const reads = ['GET session', 'MGET session lock', 'EXISTS session', 'TTL session', 'TORC.GET session'];
    const listings = ['KEYS item:*', 'SCAN 0', 'TORC.RANGE item:', 'DBSIZE', 'RANDOMKEY'];
    for (const command of [...writes, ...reads, ...listings])
      assert.match(String(await minority(command)), /^-UNAVAILABLE .*at the level sloppy/, command);
    await expectReplies(minority, ['MULTI; SET order paid; EXEC', 'UNAVAILABLE']);
    assert.equal(ring.node('n3').leaders.hintCount, 0);
    await heal();
    await expectReplies(minority, ['SET lock second NX', 'null'], ['MGET lock order session', 'first null null']);
  });
}

test('sloppy serves a call, a connection, a database and a database with siblings, and hands the writes off', async () => {
  const buckets = DEFAULT_BUCKETS.map((bucket) =>
    bucket.db === 2 ? { ...bucket, conflict: 'siblings' as const } : bucket,
  );
  const ring = await startRing({ buckets }, '1 READ sloppy WRITE sloppy');
  const minority = ring.pipeline('n3');
  const heal = await cutOff(ring, 'n3');
  assert.match(String(await minority('TORC.PUT call 1 LEVEL sloppy MET')), /met,eventual$/);
  await expectReplies(
    minority,
    ['TORC.LEVEL READ sloppy WRITE sloppy; SET connection 2; MGET call connection', '1 2'],
    ['INCR call', 'UNAVAILABLE'],
    ['RESET; GET call', 'UNAVAILABLE'],
    ['SELECT 1; SET database 3; GET database', '3'],
    ['TORC.GET database LEVEL quorum', 'UNAVAILABLE'],
    ['SELECT 2; SET siblings 4; GET siblings', '4'],
  );
  await heal();
  await expectReplies(
    ring.pipeline('n1'),
    ['MGET call connection', '1 2'],
    ['SELECT 1; GET database', '3'],
    ['SELECT 2; GET siblings', '4'],
  );
});

test("a node's flags also apply to a database with siblings", async () => {
  const buckets = [{ name: 'carts', db: 0, conflict: 'siblings' as const }];
  const ring = await startRing({ buckets, levels: { write: 'quorum' } });
  await expectReplies(ring.pipeline('n1'), ['TORC.LEVEL', 'read sloppy write quorum']);
});

test('a database gets the level sloppy only when no member runs 0.6, which is refused from then on', async () => {
  const ring = await startRing({ older: ['n3'] });
  const restart = async (protocol: number): Promise<void> => {
    await ring.stopNode('n3');
    await ring.startNode('n3', protocol);
    await ring.world.pass(FAILOVER_MS);
  };
  assert.match(await setLevels(ring, '1 WRITE sloppy'), /^-REFUSED unavailable: .*n3 runs an older release/);
  await expectReplies(ring.pipeline('n1'), ['SELECT 1; TORC.LEVEL', 'read quorum write quorum']);
  await restart(PROTOCOL);
  assert.equal(await setLevels(ring, '1 WRITE sloppy'), 'OK');
  await restart(6);
  assert.deepEqual([...ring.node('n1').peers.incompatible.values()], [6]);
});

for (const failure of ['killed', 'cut off'] as const) {
  test(`no command fails at the other nodes when the leader is ${failure}`, async () => {
    const ring = await startRing({});
    const leader = ring.leader('k') ?? assert.fail('no leader');
    const client = ring.pipeline(leader === 'n1' ? 'n2' : 'n1');
    await expectReplies(client, ['SET k 0', 'OK']);
    if (failure === 'killed') ring.sim(leader).crash('process');
    else ring.cutOff(leader);
    assert.deepEqual(await client('GET k', 'SET k 1', 'DEL k', 'KEYS *'), ['0', 'OK', 1, []]);
  });
}
