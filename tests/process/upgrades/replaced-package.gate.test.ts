/** An upgrade replaces or removes the package's files while a node runs, before the node has needed all of them. */
import assert from 'node:assert/strict';
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { RawRespClient } from '@torc/testkit/clients/raw-client';
import { freePortRange } from '@torc/testkit/processes/free-ports';
import { REPOSITORY_ROOT } from '@torc/testkit/processes/launch';
import { torcMainFile } from '@torc/testkit/processes/torc-command';
import { until } from '@torc/testkit/until';

const LONG_SCRIPT = 'local n = 0 for i = 1, 5e6 do n = n + 1 end return n';

/** Opens one store before the files are replaced, and another afterwards. Each starts its threads later still. */
const PROGRAM = `
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { open } from './dist/library.js';

const early = await open();
for (const name of readdirSync('dist')) writeFileSync('dist/' + name, "throw new Error('another release');");
const late = await open('data', { memtableBytes: 1 << 20 });
for (let n = 0; !readdirSync('data').some((name) => name.startsWith('table-')); n += 1) {
  await late.put('k' + n, 'v'.repeat(100_000));
}
rmSync('dist', { recursive: true });
console.log(await early.eval('${LONG_SCRIPT}', { timeoutMs: 60_000 }));
await early.listen().catch((error) => console.log(error.message));
await Promise.all([early.close(), late.close()]);
`;

const root = mkdtempSync(join(tmpdir(), 'torc-replaced-'));
after(() => rmSync(root, { recursive: true }));

function installCopy(name: string): string {
  const folder = join(root, name);
  const filter = (path: string): boolean => !/\.(map|cjs)$|compile-cache$/.test(path);
  cpSync(dirname(torcMainFile()), join(folder, 'dist'), { recursive: true, filter });
  writeFileSync(join(folder, 'package.json'), '{ "type": "module" }');
  symlinkSync(join(REPOSITORY_ROOT, 'node_modules'), join(folder, 'node_modules'));
  return folder;
}

test('a server flushes, runs long scripts and serves its page with its own code', { timeout: 300_000 }, async (t) => {
  const folder = installCopy('server');
  const [code, data] = [join(folder, 'dist'), join(folder, 'data')];
  const httpPort = await freePortRange(1);
  const flags = ['--port', '0', '--http-port', String(httpPort), '--data', data, '--memtable', '1mb'];
  const node = spawn(process.execPath, [join(code, 'main.js'), 'start', ...flags]);
  const exited = once(node, 'close');
  t.after(async () => {
    node.kill('SIGKILL');
    await exited;
  });
  let output = '';
  for (const stream of [node.stdout, node.stderr]) stream.on('data', (chunk: Buffer) => (output += chunk.toString()));
  const ready = /^torc ready resp=\S+:(\d+)\n/m;
  await until('the node is ready', 60_000, () => ready.test(output));

  for (const name of readdirSync(code)) writeFileSync(join(code, name), "throw new Error('another release');");
  rmSync(join(folder, 'node_modules'));

  const client = await RawRespClient.connect(Number(ready.exec(output)?.[1]));
  const page = await fetch(`http://127.0.0.1:${httpPort}/page/icon.svg`);
  assert.deepEqual([page.status, await client.command('EVAL', LONG_SCRIPT, '0')], [200, 5e6]);
  const value = Buffer.alloc(100_000, 'v');
  for (let n = 0; n < 15; n += 1) assert.equal(await client.command('SET', `key:${n}`, value), 'OK');
  const hasTable = (): boolean => readdirSync(data, { recursive: true }).some((name) => name.includes('table-'));
  await until('the flush has begun or failed', 60_000, () => hasTable() || output.includes('job-failed'));
  client.socket.destroy();
  node.kill('SIGTERM');
  assert.deepEqual(await exited, [0, null]);
  assert.doesNotMatch(output, /job-failed/);
});

test('the library starts threads with its own code, and a first listen asks for a restart', () => {
  const options = { cwd: installCopy('library'), encoding: 'utf8', timeout: 120_000 } as const;
  const output = execFileSync(process.execPath, ['--input-type=module', '--eval', PROGRAM], options);
  assert.match(output, /^5000000\ncannot load a part of the package torc: .* restart the program\n$/);
});
