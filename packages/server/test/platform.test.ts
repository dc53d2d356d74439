/** Tests platform differences: which systems are supported, and the unit in which free space is counted. */
import assert from 'node:assert/strict';
import fs, { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { syncBuiltinESMExports } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import process from 'node:process';
import { test, type TestContext } from 'node:test';
import { DirectoryLock } from '../src/directory/directory-lock.ts';
import { FsDisk } from '../src/ports/disk-fs.ts';

function folderFor(t: TestContext): string {
  const folder = mkdtempSync(join(tmpdir(), 'torc-platform-'));
  t.after(() => rmSync(folder, { recursive: true }));
  return folder;
}

function freeBytesWith(folder: string, stats: object): number {
  const { statfsSync } = fs;
  Object.assign(fs, { statfsSync: () => stats });
  syncBuiltinESMExports();
  try {
    return new FsDisk(folder).freeBytes();
  } finally {
    Object.assign(fs, { statfsSync });
    syncBuiltinESMExports();
  }
}

test('a data directory is refused on an unsupported OS, and the error lists the supported ones', async (t) => {
  const directory = join(folderFor(t), 'data');
  const actual = process.platform;
  for (const [platform, advice] of [
    ['win32', /Linux, macOS and WSL, not on Windows itself: run it inside WSL$/],
    ['aix', /Linux, macOS and WSL, not on aix$/],
  ] as const) {
    Object.defineProperty(process, 'platform', { value: platform });
    const acquired = DirectoryLock.acquire(directory);
    Object.defineProperty(process, 'platform', { value: actual });
    await assert.rejects(acquired, advice);
    assert.ok(!existsSync(directory));
  }
});

test("free space is computed from the file system's fragment size, not its I/O block size", (t) => {
  assert.equal(freeBytesWith(folderFor(t), { blocks: 100, bavail: 10, bsize: 1 << 20, frsize: 512 }), 5120);
});

test('the fragment size comes from stat if Node does not report it', {
  skip: process.platform !== 'linux' && 'only Linux has two block sizes',
}, (t) => {
  const folder = folderFor(t);
  const { frsize } = fs.statfsSync(folder);
  assert.equal(freeBytesWith(folder, { blocks: 100, bavail: 10, bsize: 1 << 20 }), 10 * frsize);
});
