/** Tests `torc inspect` and `torc fsck` through the command line. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { chmod, cp, mkdtemp, open, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { DiskError } from '@torc/base/errors';
import { liveHolderPid } from '@torc/server/directory/lock-holder';
import { ReadOnlyDisk } from '@torc/cli/read-only-disk';
import { makeDataDirectory, runTorc } from './data-directory.ts';

const TABLE = 'table-0000000001';

async function flip(path: string, offset: number): Promise<void> {
  const file = await open(path, 'r+');
  const byte = new Uint8Array(1);
  await file.read(byte, 0, 1, offset);
  await file.write(Uint8Array.of((byte[0] as number) ^ 4), 0, 1, offset);
  await file.close();
}

/** Snapshots the name, modification time and content of every file. */
async function pictureOf(folder: string): Promise<string[]> {
  const names = (await readdir(folder)).sort();
  return Promise.all(
    names.map(async (name) => {
      const { mtimeMs } = await stat(join(folder, name));
      return `${name} ${mtimeMs} ${(await readFile(join(folder, name))).toString('hex')}`;
    }),
  );
}

describe('torc inspect and torc fsck', { timeout: 600_000 }, () => {
  let root = '';
  let sound = '';
  let damaged = '';

  before(async () => {
    root = await mkdtemp(join(tmpdir(), 'torc-offline-'));
    sound = await makeDataDirectory();
    damaged = join(root, 'damaged');
    await cp(sound, damaged, { recursive: true });
    await flip(join(damaged, TABLE), 300);
  });

  after(() => Promise.all([root, sound].map((folder) => rm(folder, { recursive: true, force: true }))));

  it('describe an intact read-only directory, report no damage, and modify nothing', async () => {
    for (const name of await readdir(sound)) await chmod(join(sound, name), 0o444);
    await chmod(sound, 0o555);
    const picture = await pictureOf(sound);
    const [inspect, fsck] = await Promise.all([runTorc('inspect', sound), runTorc('fsck', sound)]);
    assert.deepEqual([inspect.code, inspect.stderr, fsck.code, fsck.stderr], [0, '', 0, '']);
    assert.match(inspect.stdout, /^manifest-0000000001 .*a snapshot and 1 edit, closed cleanly$/m);
    assert.match(inspect.stdout, /stamp ceiling 123456, boot 3, wall clock 2026-01-02T00:00:00.000Z/);
    assert.match(inspect.stdout, /^ {2}0 +1 .*10\.\d +\d\.\d\d % \(theory 0\.8\d %\).*LZ4.*0:"\{user\}:00000".* ok$/m);
    assert.match(inspect.stdout, /^ +1 +4\.0 KiB +none .* 64 +64 +intact, not closed$/m);
    assert.match(fsck.stdout, /2 tables, \d+ blocks, 1,000 entries, 1 log segment, no batches/);
    assert.match(fsck.stdout, /^no errors, no warnings, 1 note$/m);
    assert.deepEqual(await pictureOf(sound), picture);
    assert.ok(!(inspect.stdout + fsck.stdout).includes('\u001b'), 'no colours where there is no terminal');
    await chmod(sound, 0o755);
  });

  it("inspect shows one table with --table, and the manifest's edits with --manifest", async () => {
    const [table, manifest] = await Promise.all([
      runTorc('inspect', sound, '--table', '2', '--entries', '2'),
      runTorc('inspect', sound, '--manifest'),
    ]);
    assert.deepEqual([table.code, manifest.code], [0, 0]);
    assert.match(
      table.stdout,
      /false positives for 100000 absent keys: (0\.[67]\d|0\.8\d|0\.9[0-8]) % \(theory 0\.8\d %\)/,
    );
    assert.match(table.stdout, /whole +0:"\{user\}:00500" +1500 +1 +1 +\d+ +"\{"name":"somebody"/);
    assert.match(manifest.stdout, /^ +2 .*\+1 \(run 0\) \+2 \(run 0\) log from 1/m);
  });

  it('report a damaged block with its keys and a remedy, as text or JSON, and exit with 1', async () => {
    const [inspect, fsck] = await Promise.all([runTorc('inspect', damaged, '--json'), runTorc('fsck', damaged)]);
    assert.deepEqual([inspect.code, fsck.code], [1, 1]);
    assert.match(fsck.stdout, /^error {4}table-0000000001 at byte 64$/m);
    assert.match(fsck.stdout, /checksum of a block is wrong; keys from 0:"\{user\}:00000" up to/);
    assert.match(fsck.stdout, /^ +Next: Stop the node, then restore this file/m);
    assert.match(fsck.stdout, /^1 error, no warnings, 1 note$/m);
    const { tables } = JSON.parse(inspect.stdout) as {
      tables: { meta: { firstKey: string }; damaged: { offset: number; range: { from: string } }[] }[];
    };
    assert.match(tables[0]?.meta.firstKey ?? '', /^0000[0-9a-f]{8}7b75736572/);
    assert.deepEqual(
      tables.map((table) => table.damaged.map(({ offset }) => offset)),
      [[64], []],
    );
    assert.equal(tables[0]?.damaged[0]?.range.from, tables[0]?.meta.firstKey);
  });

  it('exit with 2 for invalid usage or a missing directory or table, and create nothing', async () => {
    const missing = join(root, 'not-there');
    const [inspect, usage] = await Promise.all([
      runTorc('inspect', missing),
      runTorc('inspect', sound, '--table', '1', '--log', '1'),
    ]);
    const absent = await runTorc('inspect', sound, '--table', '9');
    assert.deepEqual([inspect.code, usage.code, absent.code], [2, 2, 2]);
    assert.equal(absent.stderr, 'torc: table-0000000009: there is no such file\n');
    assert.equal(inspect.stderr, `torc: ${missing}: there is no such directory\n`);
    assert.ok(!existsSync(missing));
    assert.throws(() => new ReadOnlyDisk(join(sound, TABLE)), DiskError);
    assert.throws(() => new ReadOnlyDisk(sound).create('new'), DiskError);
    assert.throws(() => new ReadOnlyDisk(root).open('damaged'), DiskError);
  });

  it('on a directory that is in use, inspect warns and fsck refuses to run', async () => {
    const used = join(root, 'used');
    await cp(sound, used, { recursive: true });
    const lock = (holder: string): Promise<void> => writeFile(join(used, 'LOCK'), holder);
    // A lock without a start time matches any process with that pid, here the test process.
    await lock(JSON.stringify({ pid: process.pid, startTime: '', bootId: '', nonce: 'x' }));
    assert.equal(liveHolderPid(used), process.pid);
    const [inspect, fsck] = await Promise.all([runTorc('inspect', used), runTorc('fsck', used)]);
    assert.deepEqual([inspect.code, fsck.code, fsck.stdout], [0, 2, '']);
    assert.match(inspect.stderr, new RegExp(`in use by process ${process.pid}`));
    assert.match(fsck.stderr, /stop the node first, or use --force/);
    await lock(JSON.stringify({ pid: process.pid, startTime: '1', bootId: '', nonce: 'x' }));
    if (process.platform === 'linux') assert.equal(liveHolderPid(used), undefined, 'the pid is another process by now');
    for (const text of ['', 'null', '{"pid":"x"}', '{"pid":4294967296}', '{']) {
      await lock(text);
      assert.equal(liveHolderPid(used), undefined);
    }
  });
});
