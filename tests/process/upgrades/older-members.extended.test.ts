/** The feed of the live page during a rolling upgrade, while the other members run release 0.2. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DashboardFeedClient, dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { TorcRing, waitUntilJoined } from '@torc/testkit/processes/torc-ring';

const release = installEarlierRelease('d78ca06f');

test('pages of both releases show a ring that has members of both', {
  skip: release.missing,
  timeout: 300_000,
}, async () => {
  await using ring = await TorcRing.start({
    checkout: release.checkout,
    flags: ['--http-port', '0', '--partitions', '16'],
  });
  const upgraded = ring.node(1);
  await upgraded.stop();
  await upgraded.upgrade();
  await waitUntilJoined(upgraded);
  using feed = await DashboardFeedClient.open(dashboardUrlOf(upgraded));
  using oldFeed = await DashboardFeedClient.open(dashboardUrlOf(ring.node(2)));
  for (const one of [feed, oldFeed]) await one.next('all is well', ({ headline }) => headline.tone === 'ok');

  using client = await RawRespClient.connect(ring.node(2).port);
  await client.command('SET', 'key', 'text');
  await client.command('INCR', 'key');
  const { errors, nodes } = await feed.next(
    'the error and the key',
    (one) => one.errors.length > 0 && one.databases?.[0]?.keys === 1,
  );
  assert.deepEqual(
    errors.map(({ code, count, node }) => [code, count, node]),
    [[null, 1, 'n2']],
  );
  for (const { freeDiskBytes } of nodes) assert.ok(Number(freeDiskBytes) > 0);
  // JSON turns the NaN of a missing counter into null.
  const { p99Ms: _, ...figures } = feed.updates.at(-1)?.samples.at(-1) ?? assert.fail('no sample');
  assert.ok(Object.values(figures).every(Number.isFinite), JSON.stringify(figures));
});
