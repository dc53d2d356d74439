/** Tests the classification of the files in a data directory, and the advice that follows from it. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { linkSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { after, test } from 'node:test';
import { DataDirectoryFiles } from '../src/directory/data-directory-files.ts';
import type { SpaceKind } from '../src/directory/disk-space.ts';
import { measureDirectory } from '../src/directory/disk-usage.ts';
import { fullDiskAdvice } from '../src/health/disk-space-text.ts';

const MIB = 1024 * 1024;
const TABLES: readonly SpaceKind[] = ['snapshots', 'temporary', 'data'];
const FILES = `table-0000000003 table-0000000001 table-0000000002 log-0000000003 reserve salvaged-log-0000000001
  checkpoints/save-7/table-0000000009 checkpoints/monday/table-0000000008 dump.rdb cache.db appendonlydir/a
  salvaged-notes other/deep/file`.split(/\s+/);

const directory = mkdtempSync(join(tmpdir(), 'torc-usage-'));
after(() => rmSync(directory, { recursive: true }));
for (const name of FILES) {
  mkdirSync(dirname(join(directory, name)), { recursive: true });
  writeFileSync(join(directory, name), randomBytes(MIB));
}
linkSync(join(directory, 'table-0000000003'), join(directory, 'checkpoints/save-7/table-0000000003'));
symlinkSync(directory, join(directory, 'other/loop'));

const usage = measureDirectory(directory, {
  kindOfTable: (number) => TABLES[number - 1] ?? 'data',
  isRedisFile: (path) => path.endsWith('cache.db'),
});

test('every file counts once, and a checkpoint only with the files that it does not share', () => {
  const sizes = Object.entries(usage.bytes).map(([kind, bytes]) => `${kind} ${Math.round(bytes / MIB)}`);
  assert.equal(
    sizes.join(', '),
    'data 1, log 1, reserve 1, garbage 0, tombstones 0, hints 0, checkpoints 1, snapshots 1, temporary 1, salvaged 1, redis 3, foreign 3',
  );
});

test('the advice has a remedy for each kind, and names foreign files only to operators', () => {
  const space = { ...usage, freeBytes: 0, neededBytes: 128 * MIB };
  const advice = fullDiskAdvice(space, false);
  for (const wanted of [/save-7 keeps 2\.0 MiB/, /--delete-checkpoints/, /--delete-salvaged/, /backup/, /128 MiB/])
    assert.match(advice, wanted);
  assert.doesNotMatch(advice, /monday|dump/);
  assert.match(fullDiskAdvice(space, true), /foreign files such as .*checkpoints\/monday/);
});

test('the advice asks for free bytes only if they are lacking, and names any other limit', () => {
  const adviceWith = (freeBytes: number, limit?: string): string =>
    fullDiskAdvice({ ...usage, freeBytes, neededBytes: 128 * MIB, ...(limit !== undefined && { limit }) }, false);
  assert.match(adviceWith(368 * MIB), /^a write has failed although 368 MiB is free: .*metadata/);
  assert.equal(adviceWith(368 * MIB, 'no inodes'), 'no inodes; writes then resume by themselves');
  assert.match(adviceWith(MIB, 'no inodes'), /^no inodes; .*128 MiB, is free/);
});

test("deleting the salvaged files spares a user's file with the same prefix", async () => {
  await new DataDirectoryFiles(directory).removeSalvaged();
  assert.deepEqual(
    readdirSync(directory).filter((name) => name.startsWith('salvaged')),
    ['salvaged-notes'],
  );
});

test('only a limited number of foreign files is measured, also at the top level', (t) => {
  const crowded = mkdtempSync(join(tmpdir(), 'torc-usage-'));
  t.after(() => rmSync(crowded, { recursive: true }));
  for (const name of ['reserve', 'z.rdb', ...Array.from({ length: 2010 }, (_, at) => `file-${at}`)])
    writeFileSync(join(crowded, name), randomBytes(1024));
  const { bytes } = measureDirectory(crowded, { kindOfTable: () => 'data', isRedisFile: () => false });
  assert.deepEqual([bytes.redis / bytes.reserve, bytes.foreign / bytes.reserve], [1, 2000]);
});

test("the advice escapes the control characters in a file's name", () => {
  const largest = [{ name: 'größe\u001b\u009b\u202e', kind: 'foreign', bytes: MIB }] as const;
  const advice = fullDiskAdvice({ ...usage, largest, freeBytes: 0, neededBytes: MIB }, true);
  assert.ok(advice.includes(String.raw`"größe\u001b\u009b\u202e"`), advice);
});
