/**
 * Tests the directory lock on a full disk. The reserved space makes room for the lock file, updating its counter needs
 * no space, and a refused start leaves no files behind.
 */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';

const FIXTURE = fileURLToPath(new URL('./fixtures/full-disk.ts', import.meta.url));
/**
 * Mounts a small disk and runs the fixture on it. The mount is in a private namespace, so other processes cannot see it
 * and it disappears on exit.
 */
const ON_SMALL_DISK = 'mount -t tmpfs -o size=512k tmpfs "$1" && exec "$0" --conditions=torc-src "$2" "$1"';

const mayMount = spawnSync('unshare', ['--mount', 'sh', '-c', 'mount -t tmpfs tmpfs /tmp']).status === 0;

test('on a full disk, locking succeeds if space was reserved, and otherwise fails without leaving files', {
  skip: !mayMount && 'no file system can be mounted here: unshare needs root',
}, (context) => {
  const directory = mkdtempSync(join(tmpdir(), 'torc-full-'));
  context.after(() => rmSync(directory, { recursive: true }));
  const { stdout, stderr } = spawnSync(
    'unshare',
    ['--mount', 'sh', '-c', ON_SMALL_DISK, process.execPath, directory, FIXTURE],
    { encoding: 'utf8' },
  );
  assert.equal(stderr, '');
  assert.deepEqual(stdout.trim().split('\n'), ['held LOCK,filler', 'renewed 1', 'refused full filler']);
});
