import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcShellSandbox } from '@torc/testkit/processes/running-torc';
import { until } from '@torc/testkit/until';

test('torc db cache gives a database a budget, and torc db uncache removes it', { timeout: 240_000 }, async (t) => {
  const sandbox = new TorcShellSandbox();
  t.after(() => sandbox.remove());
  const port = await sandbox.node();
  const mistake = await sandbox.sh('torc db cache 1 2>&1', port);
  assert.equal(mistake.code, 2);
  assert.match(mistake.text, /missing budget: use torc db cache 1 --max 10gb/);

  const cached = await sandbox.sh('torc db cache 1 --max 64kb --policy allkeys-lfu', port);
  assert.equal(cached.code, 0, cached.text);
  assert.match(cached.text, /^ *1 +64(\.0)? KiB .* allkeys-lfu$/m);
  using client = await RawRespClient.connect(port);
  await client.command('SELECT', '1');
  await Promise.all(Array.from({ length: 200 }, (_, n) => client.command('SET', `k${n}`, '.'.repeat(1000))));
  await until('keys are evicted', 60_000, async () => Number(await client.command('DBSIZE')) < 64);

  await sandbox.sh('torc db cache 1 --policy noeviction', port);
  assert.match((await sandbox.sh('torc db cache 1 --max 3mb', port)).text, /^ *1 +3(\.0)? MiB .* noeviction$/m);

  const uncached = await sandbox.sh('torc db uncache 1', port);
  assert.equal(uncached.code, 0, uncached.text);
  assert.doesNotMatch(uncached.text, /noeviction/);
});
