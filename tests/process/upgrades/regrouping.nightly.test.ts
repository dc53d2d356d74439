/** A ring of release 0.4 gets its replica groups under load, and a new ring gets them by itself. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { UPGRADE_FLAGS, UpgradeLoads } from './rolling-upgrade.ts';

const release = installEarlierRelease('18f3fe69');
const SIX_NODES = { nodes: 6, flags: [...UPGRADE_FLAGS, '--partitions', '128'] };

async function suggestsRebalance(ring: TorcRing): Promise<boolean> {
  return (await ring.place.sh('torc status', ring.node(6).port)).text.includes('torc rebalance');
}

test('a ring of release 0.4 is regrouped under load after its upgrade', {
  skip: skipUnlessTorc || release.missing,
  timeout: 900_000,
}, async () => {
  await using ring = await TorcRing.start({ ...SIX_NODES, checkout: release.checkout });
  await ring.upgradeAfterFullStop();
  await using loads = new UpgradeLoads(ring.ports);
  await loads.runStage();
  await until('the status suggests a rebalance', 60_000, () => suggestsRebalance(ring));
  assert.deepEqual(await ring.changes(), []);

  const { text, err } = await ring.run('torc rebalance --yes --no-wait', 0, ring.node(6));
  assert.match(text + err, /a leader will replicate to 2\.\d members on average instead of [45]\.\d/);
  await until('the rebalance is done', 600_000, async () => (await ring.changes())[0]?.state === 'done');
  await loads.runStage();
  assert.equal(await suggestsRebalance(ring), false);

  await loads.stop();
  await ring.run('torc converge --wait');
  await loads.assertNothingLost();
  await ring.run('torc verify');
});

test('a new ring of six with too few partitions splits them, and regroups by itself', {
  skip: skipUnlessTorc,
  timeout: 300_000,
}, async () => {
  await using ring = await TorcRing.start({ nodes: 6, layout: 'sharded', flags: ['--partitions', '32'] });
  await until('the rebalance is done', 240_000, async () => (await ring.changes())[0]?.state === 'done');
  assert.equal(await suggestsRebalance(ring), false);
  assert.equal((await ring.changes()).length, 1);
});
