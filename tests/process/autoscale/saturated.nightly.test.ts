/** Tests that the autoscaler grows a default ring whose clients send as fast as it replies. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { stopNode } from '@torc/server/autoscale/local-process-node-provider';
import { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { fetchTorcProcessStatus, TorcRing } from '@torc/testkit/processes/torc-ring';
import { until } from '@torc/testkit/until';

const TIMEOUT_MS = 600_000;

test('a saturated ring grows from three nodes to five, and ends with its data spread', async (t) => {
  const place = new TorcShellSandbox();
  t.after(async () => {
    for (const name of ['auto-1', 'auto-2']) await stopNode(join(place.folder, name));
    await place.remove();
  });
  const firstPort = await freePortRange(2);
  const policy = join(place.folder, 'policy.toml');
  const grow = '[grow]\ndisk = "off"\nfor = "3s"\npause = "5s"';
  const provider = `[provider]\nkind = "process"\ndirectory = "."\nfirst-port = ${firstPort}`;
  writeFileSync(policy, `max-nodes = 5\nevery = "1s"\nmay-shard = "0"\n${grow}\n${provider}\n`);
  await using ring = await TorcRing.start({ flags: ['--autoscale', policy] });
  const load = new ReadVerifyingWorkload({
    ports: () => ring.servingPorts,
    clients: 200,
    thinkMs: 0,
    valueBytes: 1000,
  });
  try {
    await until('two nodes have been added', TIMEOUT_MS, async () => {
      const status = await fetchTorcProcessStatus(ring.node(1));
      return status.ring?.members.length === 5 && (status.changes ?? []).length === 0;
    });
  } finally {
    await load.check();
  }
  t.diagnostic(`${load.requests} requests in ${load.seconds.length} s, ${load.keys} keys`);
  assert.deepEqual([load.violations, [...load.retried]], [[], []]);

  const ports = [...ring.servingPorts, firstPort, firstPort + 1];
  const counts = await until('each key is stored three times', TIMEOUT_MS, async () => {
    const keys = await Promise.all(ports.map(async (port) => (await fetchTorcProcessStatus({ port })).engine.keys));
    return keys.reduce((sum, count) => sum + count) === 3 * load.keys ? keys : undefined;
  });
  for (const count of counts) assert.ok(Math.abs(count / load.keys - 3 / 5) < 0.05, counts.join());
});
