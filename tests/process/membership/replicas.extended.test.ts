/** Tests `torc replicas` on small rings of processes under a checked load. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { FEW_PARTITIONS, TorcRing, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { ask, raiseAndLower, ReplicasScenario, TIMEOUT_MS } from './replicas-scenario.ts';

const options = { skip: skipUnlessTorc, timeout: 900_000 };
const release = installEarlierRelease('968d9d48');

test('3 replicas become 5 and 3 again with a kill in each step, and 5 serve without two nodes', options, async () => {
  await using ring = await TorcRing.start({ nodes: 5, layout: 'sharded', flags: ['--partitions', '128'] });
  await raiseAndLower(ring);
});

test(
  'one replica in one data centre becomes three in three, which survive the loss of the first',
  options,
  async () => {
    const flags = [...FEW_PARTITIONS, '--unsharded', '0'];
    await using ring = await TorcRing.start({ nodes: 1, flags, attributesOf: () => '/dc=east' });
    await using scenario = new ReplicasScenario(ring);
    await ring.run('torc replicas east=1 --yes');
    for (const dc of ['west', 'north']) await ring.join(dc, '--dc', dc);
    const { text } = await ring.run('torc replicas east=1,west=1,north=1 --yes');
    assert.match(
      text,
      /Afterwards, .* data centre east or north or west\..*\(replicas east=1,north=1,west=1\) is done/s,
    );
    await scenario.survivesLossOf('n1');
    await scenario.assertNothingLost(3);
  },
);

test('a ring of 0.3 goes to 2 replicas, 1 and 3 after its upgrade, and 2 and 1 behave as documented', {
  ...options,
  skip: skipUnlessTorc || release.missing,
}, async () => {
  await using ring = await TorcRing.start({
    checkout: release.checkout,
    flags: FEW_PARTITIONS,
    attributesOf: ({ number }) => `/dc=d${number}`,
  });
  const [first, second, third] = [ring.node(1), ring.node(2), ring.node(3)];
  await waitUntilReplicasCaughtUp(ring.nodes);
  await ring.upgradeAfterFullStop();
  await using scenario = new ReplicasScenario(ring);
  await ring.run('torc replicas d1=1,d2=1,d3=0 --yes');
  await scenario.assertNothingLost(2);

  // Two replicas need each other for a leader, and either one restores the other's lost disk.
  assert.equal(await ask(third, 'SET kept yes'), 'OK');
  await second.kill();
  await ring.waitForNodesUp(3, 2);
  assert.match(await ask(third, 'GETDEL absent'), /^(UNAVAILABLE|UNKNOWN|TIMEOUT)/);
  assert.match((await ring.run('torc get kept --level sloppy', 0, third)).text, /^yes/);
  await ring.run('torc put kept again --level sloppy', 0, third);
  await second.wipe();
  await second.restart();
  await ring.run('torc replicas d1=0 --yes');
  assert.match((await ring.run('torc replicas')).text, /factor: d2=1\. Each key has 1 replica\..*with 1 replica/s);

  // One replica needs no other node, and cannot be read while it is down.
  await first.kill();
  await until('the hint is delivered', TIMEOUT_MS, async () => (await ask(second, 'GET kept')) === 'again');
  assert.equal(await ask(third, 'GETDEL kept'), 'again');
  await second.kill();
  assert.match(await ask(third, 'GET load:0:0'), /^(UNAVAILABLE|TIMEOUT)/);
  await Promise.all([first.restart(), second.restart()]);
  await waitUntilReplicasCaughtUp(ring.nodes);
  await scenario.assertNothingLost(1);

  await ring.run('torc replicas 3 --yes');
  await scenario.assertNothingLost(3);
});
