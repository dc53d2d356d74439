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
import { FILE_CASES } from './disk-file.ts';
import { type DiskFixture, diskCase, readAll, expectDiskErrorAt, expectDiskError, writeAll } from './disk-fixture.ts';
import { LINK_CASES } from './disk-link.ts';
import {
  type ConformanceCase,
  expect,
  expectBytes,
  expectEqual,
  expectList,
  expectThrows,
  pseudoRandomBytes,
} from './suite.ts';

const NAME_CASES: readonly ConformanceCase<DiskFixture>[] = [
  diskCase('a fresh disk is empty', async ({ disk }) => {
    expectList(disk.list(''), [], 'names');
  }),
  diskCase('freeBytes is positive on a fresh disk, and the free space can be written', async ({ disk }) => {
    const before = disk.freeBytes();
    expect(before > 0, `${before} bytes free on a fresh disk`);
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(Math.min(before, 100_000)), 0);
    expect(disk.freeBytes() >= 0, `${disk.freeBytes()} bytes free`);
  }),
  diskCase('open of a missing file fails with `missing` and the path', async ({ disk }) => {
    expectDiskErrorAt('missing', 'no-file', () => disk.open('no-file'));
    expectDiskErrorAt('missing', 'no-directory/file', () => disk.open('no-directory/file'));
  }),
  diskCase('create of an existing file fails with `exists`, and leaves it unchanged', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(10), 0);
    expectDiskErrorAt('exists', 'a', () => disk.create('a'));
    expectBytes(readAll(disk.open('a')), pseudoRandomBytes(10), 'the file');
  }),
  diskCase('create in a missing directory fails with `missing`', async ({ disk }) => {
    expectDiskErrorAt('missing', 'd/a', () => disk.create('d/a'));
    expectList(disk.list(''), [], 'names');
  }),
  diskCase('create and open fail on the path of a directory', async ({ disk }) => {
    disk.makeDirectory('d');
    expectDiskErrorAt('exists', 'd', () => disk.create('d'));
    expectDiskErrorAt('io', 'd', () => disk.open('d'));
  }),
  diskCase('list and makeDirectory fail on the path of a file', async ({ disk }) => {
    disk.create('f').close();
    expectDiskErrorAt('io', 'f', () => disk.list('f'));
    expectDiskErrorAt('exists', 'f', () => disk.makeDirectory('f'));
  }),
  diskCase('list is sorted by code unit, and goes one level deep', async ({ disk }) => {
    const names = ['b', 'a10', 'a2', 'Z', '_', 'ä', 'a', '~', '0'];
    for (const name of names) disk.create(name).close();
    disk.makeDirectory('dir/deep');
    disk.create('dir/x').close();
    expectList(disk.list(''), [...names, 'dir'].sort(), 'the root');
    expectList(disk.list('dir'), ['deep', 'x'], 'a directory');
    expectList(disk.list('dir/deep'), [], 'an empty directory');
  }),
  diskCase('list includes subdirectories as well as files, at every depth', async ({ disk }) => {
    disk.makeDirectory('b/z/deep');
    disk.create('a').close();
    disk.create('c').close();
    disk.create('b/y').close();
    expectList(disk.list(''), ['a', 'b', 'c'], 'the root');
    expectList(disk.list('b'), ['y', 'z'], 'below it');
    expectList(disk.list('b/z'), ['deep'], 'a directory with nothing but a directory');
  }),
  diskCase('files deep below the root are created, renamed, synced and removed as in the root', async ({ disk }) => {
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
    expectList([...disk.list('d/one'), ...disk.list('d/two')], ['b'], 'names');
    expectBytes(readAll(disk.open('d/two/b')), pseudoRandomBytes(700), 'the file');
    expectDiskErrorAt('missing', 'd/one/a', () => disk.open('d/one/a'));
    disk.remove('d/two/b');
    expectList(disk.list('d'), ['one', 'two'], 'the directories');
    expectList(disk.list('d/two'), [], 'the names after the removal');
  }),
  diskCase('list of a missing directory fails with `missing`', async ({ disk }) => {
    expectDiskErrorAt('missing', 'nowhere', () => disk.list('nowhere'));
  }),
  diskCase('list of `log` does not include the files of `log2`', async ({ disk }) => {
    disk.makeDirectory('log');
    disk.makeDirectory('log2');
    disk.create('log2/a').close();
    expectList(disk.list('log'), [], 'log');
  }),
  diskCase('makeDirectory creates parents, and succeeds if the directory exists', async ({ disk }) => {
    disk.makeDirectory('a/b/c');
    disk.create('a/b/c/f').close();
    disk.makeDirectory('a/b/c');
    disk.makeDirectory('a');
    expectList(disk.list('a/b/c'), ['f'], 'the deepest');
    expectList(disk.list('a'), ['b'], 'the first');
  }),
  diskCase('rename replaces an existing file at the destination', async ({ disk }) => {
    writeAll(disk.create('new'), pseudoRandomBytes(100, 1), 0);
    writeAll(disk.create('old'), pseudoRandomBytes(9000, 2), 0);
    disk.rename('new', 'old');
    expectList(disk.list(''), ['old'], 'names');
    expectBytes(readAll(disk.open('old')), pseudoRandomBytes(100, 1), 'the file');
  }),
  diskCase('rename works across directories, and onto the same path', async ({ disk }) => {
    disk.makeDirectory('a');
    disk.makeDirectory('b');
    writeAll(disk.create('a/f'), pseudoRandomBytes(10), 0);
    disk.rename('a/f', 'b/g');
    disk.rename('b/g', 'b/g');
    expectList([...disk.list('a'), ...disk.list('b')], ['g'], 'names');
    expectBytes(readAll(disk.open('b/g')), pseudoRandomBytes(10), 'the file');
  }),
  diskCase('rename of a missing file or into a missing directory fails with `missing`', async ({ disk }) => {
    writeAll(disk.create('to'), pseudoRandomBytes(10), 0);
    expectDiskErrorAt('missing', 'from', () => disk.rename('from', 'to'));
    expectDiskError('missing', () => disk.rename('to', 'nowhere/to'));
    expectList(disk.list(''), ['to'], 'names');
    expectBytes(readAll(disk.open('to')), pseudoRandomBytes(10), 'the file');
  }),
  diskCase('remove deletes a file, and fails with `missing` if there is none', async ({ disk }) => {
    disk.create('a').close();
    disk.remove('a');
    expectList(disk.list(''), [], 'names');
    expectDiskErrorAt('missing', 'a', () => disk.open('a'));
    expectDiskErrorAt('missing', 'a', () => disk.remove('a'));
    expectEqual(disk.create('a').sizeBytes(), 0, 'size of a new file of that name');
  }),
  diskCase('an open file stays readable after it is removed or replaced', async ({ disk }) => {
    const removed = disk.create('a');
    writeAll(removed, pseudoRandomBytes(100, 1), 0);
    disk.remove('a');
    const replaced = disk.create('a');
    writeAll(replaced, pseudoRandomBytes(100, 2), 0);
    writeAll(disk.create('b'), pseudoRandomBytes(100, 3), 0);
    disk.rename('b', 'a');
    expectBytes(readAll(removed), pseudoRandomBytes(100, 1), 'the removed file');
    expectBytes(readAll(replaced), pseudoRandomBytes(100, 2), 'the replaced file');
    expectBytes(readAll(disk.open('a')), pseudoRandomBytes(100, 3), 'the new file');
  }),
  diskCase('syncDirectory succeeds on a directory, and fails on a missing one', async ({ disk }) => {
    disk.makeDirectory('d');
    disk.create('d/a').close();
    disk.syncDirectory('');
    disk.syncDirectory('d');
    expectDiskErrorAt('missing', 'nowhere', () => disk.syncDirectory('nowhere'));
  }),
  diskCase('syncDirectoryLater settles asynchronously, and rejects a missing directory', async ({ disk, settle }) => {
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
    expectList(disk.list('d'), ['a'], 'names');
    let refusal: unknown;
    await settle(
      disk.syncDirectoryLater('nowhere').then(undefined, (error: unknown) => {
        refusal = error;
      }),
    );
    expectDiskErrorAt('missing', 'nowhere', () => {
      throw refusal;
    });
  }),
  diskCase('an absolute, non-normalized or NUL-containing path throws InvariantError', async ({ disk }) => {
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
    expectList(disk.list(''), ['d', 'kept'], 'names');
  }),
];

export const DISK_CASES: readonly ConformanceCase<DiskFixture>[] = [
  ...NAME_CASES,
  ...LINK_CASES,
  ...FILE_CASES,
  ...ASYNC_FILE_CASES,
];
