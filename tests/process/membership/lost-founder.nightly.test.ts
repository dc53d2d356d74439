/** The loss of the disk of a ring's first node, whose original flags would create another store. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TorcRing } from '@torc/testkit/processes/torc-ring';

test('a standalone node that has grown into a ring returns with the flags that torc add names', {
  timeout: 300_000,
}, async () => {
  await using ring = new TorcRing();
  const founder = await ring.startStandalone();
  await ring.run('torc put lock first');
  const n2 = await ring.standby('n2', '--maxmemory', '1mb');
  const { text: plan } = await ring.run(`torc add 127.0.0.1:${n2.port} --yes`);
  assert.match(plan, /n2 has --maxmemory 1048576, but the ring keeps 0/);
  await ring.join('n3');
  await ring.run('torc moves --wait');
  const flags = ['--node', /start it with --node (\S+) --join/.exec(plan)?.[1] ?? '', '--port', `${founder.port}`];
  await founder.wipe();
  await founder.restartWith(...flags, '--join', `127.0.0.1:${n2.port}`);
  assert.match((await ring.run('torc get lock')).text, /first/);
  assert.match((await ring.run('torc info memory')).text, /maxmemory_human\W+0B/);
});
