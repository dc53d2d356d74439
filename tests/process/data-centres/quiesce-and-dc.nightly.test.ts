/** `torc quiesce` and `torc dc` on a ring of processes. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ReadVerifyingWorkload } from '@torc/testkit/load/read-verifying-workload';
import { TorcRing } from '@torc/testkit/processes/torc-ring';
import { InProcessCliSandbox } from '../../support/in-process-cli.ts';

test('no write is lost during node maintenance, or when a data centre is fenced, failed back or evacuated', {
  timeout: 480_000,
}, async (t) => {
  await using ring = await TorcRing.start({ layout: 'sharded', place: new InProcessCliSandbox() });
  const west = await ring.join('w1', '--dc', 'west');
  await ring.run('torc moves --wait');
  const load = new ReadVerifyingWorkload({ ports: () => ring.servingPorts, clients: 2, thinkMs: 20, valueBytes: 100 });
  t.after(() => load.stop());

  assert.match((await ring.run('torc quiesce n2 --timeout 2m')).text, /^n2 leads no partitions and can be stopped/);
  assert.match((await ring.run('torc quiesce w1 --timeout 1s', 1)).text, /^Do not stop it: .*needed for a majority/);
  await ring.run('torc quiesce w1 --end');
  await ring.node('n2').stop();
  await ring.node('n2').restart();
  await ring.run('torc quiesce n2 --end && torc converge --wait');
  assert.match((await ring.run('torc quiesce n9', 1)).err, /n9 is not a member/);

  assert.match((await ring.run('torc dc fence west --yes', 1)).err, /west is not lost: w1 answered/);
  await west.kill();
  assert.match((await ring.run('torc dc fence west --yes')).text, /256 partitions[^]*no write is lost[^]*is done/);
  assert.match((await ring.run('torc dc')).text, /^west +fenced +1 +1 +0 +0$/m);
  await west.restart();
  await ring.run('torc converge --wait && torc dc failback west --yes');
  assert.match((await ring.run('torc dc')).text, /^west +in service +1 +0 +\d +256$/m);
  await ring.run('torc dc evacuate west --yes --no-wait');
  assert.match((await ring.run('torc dc')).text, /^west +evacuated /m);
  await load.check();
  assert.deepEqual(load.violations, []);
});
