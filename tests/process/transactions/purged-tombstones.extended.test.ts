/** WATCH notices that an absent key was created and deleted again, also after `torc compact`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sendCommandLine } from '@torc/testkit/clients/acl-client';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { metricValueOf, scrape } from '@torc/testkit/processes/metrics';
import type { TorcProcess } from '@torc/testkit/processes/torc-process';
import { FEW_PARTITIONS, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

async function horizonMsOf(node: TorcProcess): Promise<number> {
  return 1000 * (metricValueOf(await scrape(node), 'torc_ring_horizon_timestamp_seconds') ?? 0);
}

async function execAfter(node: TorcProcess, purge: () => Promise<unknown>): Promise<unknown> {
  using watcher = await RawRespClient.connect(node.port);
  using writer = await RawRespClient.connect(node.port);
  for (const line of ['SET kept 1', 'WATCH k']) await sendCommandLine(watcher, line);
  for (const line of ['SET k 1', 'DEL k']) await sendCommandLine(writer, line);
  await purge();
  for (const line of ['MULTI', 'SET k 2']) await sendCommandLine(watcher, line);
  return await watcher.command('EXEC');
}

test('EXEC returns nil on a standalone node and on a ring', { timeout: 120_000 }, async () => {
  await using ring = await TorcRing.start({
    flags: [...FEW_PARTITIONS, '--tombstone-grace', '1s', '--metrics-port', '0'],
  });
  const purgeRing = async (): Promise<void> => {
    const deletedMs = Date.now();
    for (const node of ring.nodes) {
      await until('the horizon passes', 60_000, async () => (await horizonMsOf(node)) > deletedMs + 1000);
      await ring.run('torc compact', 0, node);
    }
  };
  assert.equal(await execAfter(ring.node(2), purgeRing), null);
  const standalone = await ring.startStandalone();
  assert.equal(await execAfter(standalone, () => ring.run('torc compact', 0, standalone)), null);
});
