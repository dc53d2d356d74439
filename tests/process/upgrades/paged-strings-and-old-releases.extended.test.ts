/** Release 0.3 cannot read a paged string, so it must not open a directory that has one. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { launchCommandFor, skipUnlessTorc } from '@torc/testkit/processes/launch';
import { installEarlierRelease } from '@torc/testkit/processes/release';
import { expectLaunchCommandToFail } from '@torc/testkit/processes/start-failure';
import { TorcRing, waitUntilJoined, waitUntilReplicasCaughtUp } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';
import { run } from '../large-values/round-trips.ts';

const { checkout, missing } = installEarlierRelease('968d9d48');

test('a standalone node with a paged string refuses release 0.3, and as a ring raises its format by itself', {
  skip: skipUnlessTorc || missing,
  timeout: 300_000,
}, async () => {
  await using ring = new TorcRing();
  const first = await ring.startStandalone();
  await run(first, ['SETRANGE', 'k', '99999', 'x']);
  await first.kill();
  assert.match(await expectLaunchCommandToFail(await launchCommandFor(first.folder, [], checkout)), /format version 4/);
  await first.restart();

  const second = await ring.standby('n2');
  await ring.run(`torc add 127.0.0.1:${second.port} --yes`);
  await waitUntilJoined(second);
  await waitUntilReplicasCaughtUp([first, second]);
  assert.equal(await run(second, ['TORC.LEVEL', 'READ', 'one'], ['BITCOUNT', 'k']), 4);
  // The format number follows the magic bytes, the version and the partition bits.
  const formatNumber = (): number => readFileSync(join(second.folder, 'cluster/topology')).readUInt16LE(10);
  await until('the ring has format number 8', 60_000, async () => formatNumber() === 8);
});
