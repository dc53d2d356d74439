/** A failed start closes every file, so a program that keeps retrying does not run out of descriptors. */
import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdtemp, open as openFile, readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { open } from 'torc';

const DESCRIPTORS = '/proc/self/fd';

test('a failed open leaks no file descriptors', {
  skip: !existsSync(DESCRIPTORS) && `no ${DESCRIPTORS} here`,
}, async () => {
  const folder = await mkdtemp(join(tmpdir(), 'torc-start-'));
  try {
    const torc = await open(folder, { memtableBytes: 1 << 20, memoryBytes: 64 << 20 });
    const hasTables = async (): Promise<boolean> => (await readdir(folder)).some((name) => name.startsWith('table-'));
    for (let round = 0; round < 100 && !(await hasTables()); round += 1) {
      const value = Buffer.alloc(10_000, `${round}`);
      await Promise.all(Array.from({ length: 40 }, (_, n) => torc.put(`${round} ${n}`, value)));
    }
    assert.ok(await hasTables());
    await torc.close();
    // Corrupt the log. A start opens the SSTables before it reads the log, so it fails with files open.
    const log = (await readdir(folder)).filter((name) => /^log-\d+$/.test(name)).at(-1) as string;
    const file = await openFile(join(folder, log), 'r+');
    await file.write(Buffer.from('damage'), 0, 6, 16);
    await file.close();
    const before = (await readdir(DESCRIPTORS)).length;
    for (let n = 0; n < 5; n += 1) await assert.rejects(open(folder), { code: 'damaged' });
    const left = (await readdir(DESCRIPTORS)).length - before;
    assert.ok(left <= 0, `${left} more descriptors than before five starts that failed`);
  } finally {
    await rm(folder, { recursive: true });
  }
});
