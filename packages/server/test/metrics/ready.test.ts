import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MetricsServer } from '../../src/metrics/metrics-server.ts';
import type { MetricSources } from '../../src/metrics/metrics-snapshot.ts';

test('/ready fails with the names of the leaders to which there is no route', async (t) => {
  const ring = { isReady: false, recoveryStatus: 'sound', growth: { isDraining: false }, unreachableLeaders: ['n2'] };
  const sources = { ring } as unknown as MetricSources;
  const server = await MetricsServer.open('127.0.0.1', 0, sources);
  t.after(() => server.close());
  const response = await fetch(`http://127.0.0.1:${server.port}/ready`);
  assert.deepEqual([response.status, await response.text()], [503, 'not ready: no route to the leaders on n2\n']);
});
