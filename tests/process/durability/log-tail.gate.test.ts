/** Tests that a node logs a warning when it truncates the end of its commit log at startup. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { skipUnlessTorc } from '@torc/testkit/processes/launch';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { TorcProcess } from '@torc/testkit/processes/torc-process';
import { until } from '@torc/testkit/until';

test('garbage in the last block of the log is reported as a warning', { skip: skipUnlessTorc }, async () => {
  await using torc = await TorcProcess.start();
  using client = await RawRespClient.connect(torc.port);
  for (let n = 0; n < 50; n += 1) await client.command('SET', `key-${n}`, 'value');
  await torc.kill();
  const path = join(torc.folder, 'log-0000000001');
  const bytes = readFileSync(path);
  const blockAt = bytes.lastIndexOf('value') & -4096;
  writeFileSync(path, bytes.fill(0x5a, blockAt, blockAt + 4096));
  await torc.restart();
  const line = await until('the warning', 60_000, () => /^.*"log-tail-cut".*\}$/m.exec(torc.output)?.[0]);
  const warning = JSON.parse(line) as { level: string; path: string; offset: number };
  assert.deepEqual([warning.level, warning.path], ['warn', 'log-0000000001']);
  assert.ok(warning.offset <= blockAt && warning.offset > blockAt - 200, line);
});
