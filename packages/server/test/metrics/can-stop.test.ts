/** The difference between `/can-stop` and `/can-stop/host`. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricsServer } from '../../src/metrics/metrics-server.ts';
import type { MetricSources } from '../../src/metrics/metrics-snapshot.ts';

for (const [name, recoveryStatus, neededOnHost, statuses] of [
  ['a host that no partition needs may stop', 'sound', 0, [200, 200]],
  ['a node may stop although its host may not', 'sound', 1, [200, 503]],
  ['a recovering node may stop, but does not answer for its host', 'suspect', 0, [200, 503]],
] as const) {
  test(name, async (t) => {
    const rolloutStatus = (scope: string): Promise<object> =>
      Promise.resolve({ needed: scope === 'host' ? neededOnHost : 0 });
    const sources = { ring: { recoveryStatus, rolloutStatus } } as unknown as MetricSources;
    const server = await MetricsServer.open('127.0.0.1', 0, sources);
    t.after(() => server.close());
    const statusOf = async (path: string): Promise<number> =>
      (await fetch(`http://127.0.0.1:${server.port}${path}`)).status;
    assert.deepEqual(await Promise.all(['/can-stop', '/can-stop/host'].map(statusOf)), statuses);
  });
}
