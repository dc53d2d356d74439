/**
 * The conformance tests for implementations of the `Disk` interface. This file defines the tests for file names and
 * errors, and combines them with the tests from the other `disk-*.ts` files.
 *
 * Durability is not tested, because that requires a crash. These tests cannot crash a real disk, and the simulated disk
 * has its own crash tests.
 *
 * All tests read and write through the helpers in `disk-fixture.ts`. After a short write, those helpers write the
 * remaining bytes, as every user of `Disk` must.
 */
import { InvariantError } from '@torc/base/assert';
import { ASYNC_FILE_CASES } from './disk-async.ts';
import { DISK_FILE_CASES } from './disk-file.ts';
import {
  type DiskFixture,
  defineDiskTestCase,
  readAll,
  expectDiskErrorWithPath,
  expectDiskError,
  writeAll,
} from './disk-fixture.ts';
import { HARD_LINK_CASES } from './disk-link.ts';
import {
  type ConformanceCase,
  expect,
  expectBytesEqual,
  expectEqual,
  expectListsEqual,
  expectThrows,
  pseudoRandomBytes,
} from './suite.ts';

const NAME_CASES: readonly ConformanceCase<DiskFixture>[] = [
  defineDiskTestCase('a fresh disk is empty', async ({ disk }) => {
    expectListsEqual(disk.list(''), [], 'names');
  }),
  defineDiskTestCase('freeBytes is positive on a fresh disk, and the free space can be written', async ({ disk }) => {
    const before = disk.freeBytes();
    expect(before > 0, `${before} bytes free on a fresh disk`);
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(Math.min(before, 100_000)), 0);
    expect(disk.freeBytes() >= 0, `${disk.freeBytes()} bytes free`);
  }),
  defineDiskTestCase('open of a missing file fails with `missing` and the path', async ({ disk }) => {
    expectDiskErrorWithPath('missing', 'no-file', () => disk.open('no-file'));
    expectDiskErrorWithPath('missing', 'no-directory/file', () => disk.open('no-directory/file'));
  }),
  defineDiskTestCase('create of an existing file fails with `exists`, and leaves it unchanged', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(10), 0);
    expectDiskErrorWithPath('exists', 'a', () => disk.create('a'));
    expectBytesEqual(readAll(disk.open('a')), pseudoRandomBytes(10), 'the file');
  }),
  defineDiskTestCase('create in a missing directory fails with `missing`', async ({ disk }) => {
    expectDiskErrorWithPath('missing', 'd/a', () => disk.create('d/a'));
    expectListsEqual(disk.list(''), [], 'names');
  }),
  defineDiskTestCase('create and open fail on the path of a directory', async ({ disk }) => {
    disk.makeDirectory('d');
    expectDiskErrorWithPath('exists', 'd', () => disk.create('d'));
    expectDiskErrorWithPath('io', 'd', () => disk.open('d'));
  }),
  defineDiskTestCase('list and makeDirectory fail on the path of a file', async ({ disk }) => {
    disk.create('f').close();
    expectDiskErrorWithPath('io', 'f', () => disk.list('f'));
    expectDiskErrorWithPath('exists', 'f', () => disk.makeDirectory('f'));
  }),
  defineDiskTestCase('list is sorted by code unit, and goes one level deep', async ({ disk }) => {
    const names = ['b', 'a10', 'a2', 'Z', '_', 'ä', 'a', '~', '0'];
    for (const name of names) disk.create(name).close();
    disk.makeDirectory('dir/deep');
    disk.create('dir/x').close();
    expectListsEqual(disk.list(''), [...names, 'dir'].sort(), 'the root');
    expectListsEqual(disk.list('dir'), ['deep', 'x'], 'a directory');
    expectListsEqual(disk.list('dir/deep'), [], 'an empty directory');
  }),
  defineDiskTestCase('list includes subdirectories as well as files, at every depth', async ({ disk }) => {
    disk.makeDirectory('b/z/deep');
    disk.create('a').close();
    disk.create('c').close();
    disk.create('b/y').close();
    expectListsEqual(disk.list(''), ['a', 'b', 'c'], 'the root');
    expectListsEqual(disk.list('b'), ['y', 'z'], 'below it');
    expectListsEqual(disk.list('b/z'), ['deep'], 'a directory with nothing but a directory');
  }),
  defineDiskTestCase(
    'files deep below the root are created, renamed, synced and removed as in the root',
    async ({ disk }) => {
      disk.makeDirectory('d/one');
      disk.makeDirectory('d/two');
      const file = disk.create('d/one/a');
      writeAll(file, pseudoRandomBytes(700), 0);
      file.syncNow();
      disk.syncDirectory('d/one');
      disk.rename('d/one/a', 'd/two/b');
      disk.syncDirectory('d/one');
      disk.syncDirectory('d/two');
      disk.syncDirectory('d');
      expectListsEqual([...disk.list('d/one'), ...disk.list('d/two')], ['b'], 'names');
      expectBytesEqual(readAll(disk.open('d/two/b')), pseudoRandomBytes(700), 'the file');
      expectDiskErrorWithPath('missing', 'd/one/a', () => disk.open('d/one/a'));
      disk.remove('d/two/b');
      expectListsEqual(disk.list('d'), ['one', 'two'], 'the directories');
      expectListsEqual(disk.list('d/two'), [], 'the names after the removal');
    },
  ),
  defineDiskTestCase('list of a missing directory fails with `missing`', async ({ disk }) => {
    expectDiskErrorWithPath('missing', 'nowhere', () => disk.list('nowhere'));
  }),
  defineDiskTestCase('list of `log` does not include the files of `log2`', async ({ disk }) => {
    disk.makeDirectory('log');
    disk.makeDirectory('log2');
    disk.create('log2/a').close();
    expectListsEqual(disk.list('log'), [], 'log');
  }),
  defineDiskTestCase('makeDirectory creates parents, and succeeds if the directory exists', async ({ disk }) => {
    disk.makeDirectory('a/b/c');
    disk.create('a/b/c/f').close();
    disk.makeDirectory('a/b/c');
    disk.makeDirectory('a');
    expectListsEqual(disk.list('a/b/c'), ['f'], 'the deepest');
    expectListsEqual(disk.list('a'), ['b'], 'the first');
  }),
  defineDiskTestCase('rename replaces an existing file at the destination', async ({ disk }) => {
    writeAll(disk.create('new'), pseudoRandomBytes(100, 1), 0);
    writeAll(disk.create('old'), pseudoRandomBytes(9000, 2), 0);
    disk.rename('new', 'old');
    expectListsEqual(disk.list(''), ['old'], 'names');
    expectBytesEqual(readAll(disk.open('old')), pseudoRandomBytes(100, 1), 'the file');
  }),
  defineDiskTestCase('rename works across directories, and onto the same path', async ({ disk }) => {
    disk.makeDirectory('a');
    disk.makeDirectory('b');
    writeAll(disk.create('a/f'), pseudoRandomBytes(10), 0);
    disk.rename('a/f', 'b/g');
    disk.rename('b/g', 'b/g');
    expectListsEqual([...disk.list('a'), ...disk.list('b')], ['g'], 'names');
    expectBytesEqual(readAll(disk.open('b/g')), pseudoRandomBytes(10), 'the file');
  }),
  defineDiskTestCase('rename of a missing file or into a missing directory fails with `missing`', async ({ disk }) => {
    writeAll(disk.create('to'), pseudoRandomBytes(10), 0);
    expectDiskErrorWithPath('missing', 'from', () => disk.rename('from', 'to'));
    expectDiskError('missing', () => disk.rename('to', 'nowhere/to'));
    expectListsEqual(disk.list(''), ['to'], 'names');
    expectBytesEqual(readAll(disk.open('to')), pseudoRandomBytes(10), 'the file');
  }),
  defineDiskTestCase('remove deletes a file, and fails with `missing` if there is none', async ({ disk }) => {
    disk.create('a').close();
    disk.remove('a');
    expectListsEqual(disk.list(''), [], 'names');
    expectDiskErrorWithPath('missing', 'a', () => disk.open('a'));
    expectDiskErrorWithPath('missing', 'a', () => disk.remove('a'));
    expectEqual(disk.create('a').sizeBytes(), 0, 'size of a new file of that name');
  }),
  defineDiskTestCase('an open file stays readable after it is removed or replaced', async ({ disk }) => {
    const removed = disk.create('a');
    writeAll(removed, pseudoRandomBytes(100, 1), 0);
    disk.remove('a');
    const replaced = disk.create('a');
    writeAll(replaced, pseudoRandomBytes(100, 2), 0);
    writeAll(disk.create('b'), pseudoRandomBytes(100, 3), 0);
    disk.rename('b', 'a');
    expectBytesEqual(readAll(removed), pseudoRandomBytes(100, 1), 'the removed file');
    expectBytesEqual(readAll(replaced), pseudoRandomBytes(100, 2), 'the replaced file');
    expectBytesEqual(readAll(disk.open('a')), pseudoRandomBytes(100, 3), 'the new file');
  }),
  defineDiskTestCase('syncDirectory succeeds on a directory, and fails on a missing one', async ({ disk }) => {
    disk.makeDirectory('d');
    disk.create('d/a').close();
    disk.syncDirectory('');
    disk.syncDirectory('d');
    expectDiskErrorWithPath('missing', 'nowhere', () => disk.syncDirectory('nowhere'));
  }),
  defineDiskTestCase(
    'syncDirectoryLater settles asynchronously, and rejects a missing directory',
    async ({ disk, settle }) => {
      disk.makeDirectory('d');
      disk.create('d/a').close();
      let settled = false;
      const works = ['', 'd', 'd'].map((path) => disk.syncDirectoryLater(path));
      void works[0]?.then(() => {
        settled = true;
      });
      expect(!settled, 'settled at once');
      await settle(Promise.all(works));
      expect(settled, 'settled in the end');
      expectListsEqual(disk.list('d'), ['a'], 'names');
      let refusal: unknown;
      await settle(
        disk.syncDirectoryLater('nowhere').then(undefined, (error: unknown) => {
          refusal = error;
        }),
      );
      expectDiskErrorWithPath('missing', 'nowhere', () => {
        throw refusal;
      });
    },
  ),
  defineDiskTestCase('an absolute, non-normalized or NUL-containing path throws InvariantError', async ({ disk }) => {
    disk.create('kept').close();
    disk.makeDirectory('d');
    for (const path of ['../x', 'd/../../x', 'd/..', '..', '/x', 'd//x', './x', 'd/', 'a\0b']) {
      for (const call of [
        () => disk.open(path),
        () => disk.create(path),
        () => disk.list(path),
        () => disk.rename(path, 'to'),
        () => disk.rename('kept', path),
        () => disk.link(path, 'to'),
        () => disk.link('kept', path),
        () => disk.remove(path),
        () => disk.makeDirectory(path),
        () => disk.syncDirectory(path),
        () => void disk.syncDirectoryLater(path),
      ]) {
        expectThrows(InvariantError, call, `${call.toString()} with ${path}`);
      }
    }
    expectListsEqual(disk.list(''), ['d', 'kept'], 'names');
  }),
];

export const DISK_CASES: readonly ConformanceCase<DiskFixture>[] = [
  ...NAME_CASES,
  ...HARD_LINK_CASES,
  ...DISK_FILE_CASES,
  ...ASYNC_FILE_CASES,
];
