/** The live page's feed while a standalone node becomes a ring, grows, and runs an autoscaler. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { DashboardFeedClient, dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test('the dashboard feed continues as a standalone node grows into a ring, and shows each scaling step', {
  timeout: 300_000,
}, async () => {
  await using ring = new TorcRing();
  const policy = join(ring.place.folder, 'policy.toml');
  await writeFile(policy, 'every = "1s"\n');
  const standalone = await ring.startStandalone('--http-port', '0', '--autoscale', policy);
  using feed = await DashboardFeedClient.open(dashboardUrlOf(standalone));
  assert.equal((await feed.next('a snapshot')).partitions, 0);

  await ring.join('n2');
  const { nodes } = await feed.next(
    'two members',
    ({ nodes, headline }) => nodes.length === 2 && headline.tone === 'ok',
  );
  assert.ok(
    nodes.every(({ load, replicas }) => load !== null && replicas > 0),
    'a member without HTTP reports too',
  );
  const tasks = feed.updates.flatMap(({ snapshot }) => snapshot?.tasks ?? []);
  assert.ok(tasks.some(({ title, done, endMs }) => title.endsWith('(add n2)') && done > 0 && endMs !== null));
  await feed.next('a decision', ({ autoscaler }) => (autoscaler?.decisions.length ?? 0) > 0);
});
