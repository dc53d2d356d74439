/** Browsing keys on the live page neither starts a key index nor makes the status suggest one. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { KeyListPage } from '@torc/dashboard/model';
import { DashboardFeedClient, dashboardUrlOf } from '@torc/testkit/clients/dashboard-feed';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

async function search(node: TorcProcess, pattern: string): Promise<string[]> {
  const body = JSON.stringify({ db: 0, pattern, type: null, cursor: null });
  const response = await fetch(`${dashboardUrlOf(node)}page/keys`, { method: 'POST', body });
  return ((await response.json()) as KeyListPage).keys.map(({ key }) => key);
}

test('searches in a large database cause no advice to index it', { timeout: 300_000 }, async () => {
  await using node = await TorcProcess.start('--http-port', '0');
  using client = await RawRespClient.connect(node.port);
  const status = async (): Promise<string> => ((await client.command('TORC.STATUS')) as Buffer).toString();
  for (let batch = 0; batch < 101; batch += 1)
    await client.command('MSET', ...Array.from({ length: 2000 }, (_, at) => `k${batch}:${at}`));
  for (let n = 0; n < 3; n += 1) await search(node, 'k*');
  assert.doesNotMatch(await status(), /unindexedScans/);
  for (let n = 0; n < 3; n += 1) await client.command('SCAN', '0', 'MATCH', 'k*');
  assert.match(await status(), /unindexedScans/);
});

test('a search on the only member with a key index starts none on the others', { timeout: 300_000 }, async () => {
  await using ring = await TorcRing.start({ flags: ['--http-port', '0'] });
  const node = ring.node(1);
  await node.restartWith(...node.flags, '--key-index', '0');
  await ring.waitUntilBalanced();
  await ring.run('torc set key v');
  using feed = await DashboardFeedClient.open(dashboardUrlOf(node));
  await feed.next('the index', ({ databases }) => databases?.[0]?.keyIndex?.state === 'complete');
  assert.deepEqual(await search(node, 'k*'), ['key']);
  await feed.next('a poll that may have begun before the search');
  assert.equal((await feed.next('a later poll')).databases?.[0]?.keyIndex?.nodesWithout, 2);
});
