/** A node serves and stops cleanly while its standard error cannot be written. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, existsSync, openSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { launchCommandFor, skipUnlessTorc } from '@torc/testkit/processes/launch';
import { metricValueOf } from '@torc/testkit/processes/metrics';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { until } from '@torc/testkit/until';
import { TempSecretFiles } from '@torc/testkit/clients/acl-client';

const skip = skipUnlessTorc || (!existsSync('/dev/full') && 'there is no /dev/full');

test('log lines are dropped and counted while the disk is full', { skip }, async (t) => {
  using files = new TempSecretFiles();
  const { file, args, cwd, ready } = await launchCommandFor(join(files.folder, 'data'), ['--metrics-port', '0']);
  const full = openSync('/dev/full', 'w');
  const child = spawn(file, args, { cwd, stdio: ['ignore', 'pipe', full] });
  closeSync(full);
  t.after(() => child.kill('SIGKILL'));
  const exited = once(child, 'exit');
  let output = '';
  child.stdout?.on('data', (chunk: Buffer) => void (output += chunk.toString()));
  const port = await until('the ready line', 120_000, () => {
    assert.equal(child.exitCode, null, 'the node has ended');
    return ready.exec(output)?.[1];
  });

  using client = await RawRespClient.connect(Number(port));
  assert.equal(await client.command('SET', 'k', 'v'), 'OK');
  const page = await (await fetch(/^torc metrics (\S+)$/m.exec(output)?.[1] ?? '')).text();
  assert.ok((metricValueOf(page, 'torc_log_lines_dropped_total') ?? 0) >= 3, 'starting, created and ready');
  child.kill('SIGTERM');
  assert.deepEqual(await exited, [0, null]);
});
