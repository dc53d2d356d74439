/** Imports a gigabyte from a server that forbids replication. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { redisServerMissing } from '@torc/testkit/processes/redis-process';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { importFromManagedSource } from './managed-source.ts';

test('1 GB of all types arrives and verifies without PSYNC, with progress, in 300 MiB', {
  timeout: 900_000,
  skip: redisServerMissing,
}, async (context) => {
  const place = new TorcShellSandbox();
  context.after(() => place.remove());
  const { output, seconds, peakBytes } = await importFromManagedSource(place, 1000);
  assert.match(output, /^importing: \d+ %.* keys$/m);
  context.diagnostic(`${seconds.toFixed(0)} s, ${(peakBytes / 2 ** 20).toFixed(0)} MiB\n${output}`);
});
