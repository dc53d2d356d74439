/** The live page loads in Chromium, and shows a ring of real nodes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { chromiumMissing, launchChromium } from '@torc/testkit/processes/chromium';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { PageVisit } from './visit.ts';

test('the live page shows the members, and counts the partitions as torc status does', {
  skip: chromiumMissing,
  timeout: 300_000,
}, async () => {
  await using ring = await TorcRing.start({ flags: ['--http-port', '0', '--unsharded', '1-15'] });
  await using browser = await launchChromium();
  await using visit = await PageVisit.begin(browser, dashboardUrlOf(ring.node(1)));
  await visit.says('All is well.');
  const card = visit.card('Ring');
  for (const { name } of ring.nodes) await card.getByRole('row', { name: new RegExp(`^${name} up `) }).waitFor();

  const partitions = '272 partitions (256 sharded, 16 unsharded)';
  await card.getByText(`${partitions}, replication factor 3, 1 zone, 1 data centre`).waitFor();
  const { text } = await ring.place.sh('torc status', ring.node(1).port);
  assert.ok(text.includes(partitions), text);
  await ring.place.sh("torc set 'arr[0]' v", ring.node(1).port);
  await (await visit.open('arr[0]')).locator('pre').waitFor();
  assert.deepEqual(visit.faults, []);
});
