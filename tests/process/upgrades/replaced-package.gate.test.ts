/** An upgrade replaces the package's files while the node runs, possibly before its worker threads have started. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { REPOSITORY_ROOT } from '@torc/testkit/processes/launch';
import { torcMainFile } from '@torc/testkit/processes/torc-command';
import { until } from '@torc/testkit/until';

test('a node writes tables with its own code after its package has been replaced', { timeout: 300_000 }, async () => {
  const folder = mkdtempSync(join(tmpdir(), 'torc-replaced-'));
  const [code, data] = [join(folder, 'dist'), join(folder, 'data')];
  cpSync(dirname(torcMainFile()), code, { recursive: true, filter: (path) => !/\.map$|compile-cache$/.test(path) });
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  symlinkSync(join(REPOSITORY_ROOT, 'node_modules'), join(folder, 'node_modules'));
  const args = [join(code, 'main.js'), 'start', '--port', '0', '--data', data, '--memtable', '1mb'];
  const node = spawn(process.execPath, args);
  const exited = once(node, 'close');
  after(async () => {
    node.kill('SIGKILL');
    await exited;
    rmSync(folder, { recursive: true, force: true });
  });
  let output = '';
  for (const stream of [node.stdout, node.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const ready = /^torc ready resp=\S+:(\d+)\n/m;
  await until('the node is ready', 60_000, () => ready.test(output));

  for (const name of readdirSync(code)) writeFileSync(join(code, name), "throw new Error('another release');");

  const client = await RawRespClient.connect(Number(ready.exec(output)?.[1]));
  const value = Buffer.alloc(100_000, 'v');
  for (let n = 0; n < 15; n += 1) assert.equal(await client.command('SET', `key:${n}`, value), 'OK');
  const hasTable = (): boolean => readdirSync(data, { recursive: true }).some((name) => name.includes('table-'));
  await until('the flush has begun or failed', 60_000, () => hasTable() || output.includes('job-failed'));
  client.socket.destroy();
  node.kill('SIGTERM');
  assert.deepEqual(await exited, [0, null]);
  assert.doesNotMatch(output, /job-failed/);
});
