/** Disk suite cases for hard links, which are two equivalent names of one file. */
import { type DiskFixture, diskCase, readAll, expectDiskErrorAt, writeAll } from './disk-fixture.ts';
import { type ConformanceCase, expectBytes, expectEqual, expectList, pseudoRandomBytes } from './suite.ts';

export const LINK_CASES: readonly ConformanceCase<DiskFixture>[] = [
  diskCase('link gives a file a second name, and both show the same bytes', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(9000), 0);
    disk.link('a', 'b');
    expectList(disk.list(''), ['a', 'b'], 'names');
    expectBytes(readAll(disk.open('a')), pseudoRandomBytes(9000), 'under the first name');
    expectBytes(readAll(disk.open('b')), pseudoRandomBytes(9000), 'under the second');
    expectEqual(disk.open('b').path, 'b', 'path of the file opened under its second name');
  }),
  diskCase('writes and truncations through one hard link are visible through the other', async ({ disk }) => {
    const first = disk.create('a');
    writeAll(first, pseudoRandomBytes(1000), 0);
    disk.link('a', 'b');
    const second = disk.open('b');
    writeAll(second, pseudoRandomBytes(10, 2), 500);
    second.syncNow();
    const wanted = pseudoRandomBytes(1000);
    wanted.set(pseudoRandomBytes(10, 2), 500);
    expectBytes(readAll(first), wanted, 'written through the second, read through the first');
    first.truncate(505);
    expectBytes(readAll(disk.open('b')), wanted.subarray(0, 505), 'cut through the first, read through the second');
  }),
  diskCase('nameCount returns the current number of hard links to an open file', async ({ disk }) => {
    const file = disk.create('a');
    expectEqual(file.linkCount(), 1, 'names of a new file');
    disk.link('a', 'b');
    const second = disk.open('b');
    expectEqual(file.linkCount(), 2, 'names after a link');
    disk.rename('a', 'c');
    expectEqual(second.linkCount(), 2, 'names after a rename, asked through the other one');
    disk.remove('b');
    expectEqual(file.linkCount(), 1, 'names after one was removed');
    writeAll(disk.create('new'), pseudoRandomBytes(10), 0);
    disk.rename('new', 'c');
    expectEqual(file.linkCount(), 0, 'names after the last one was taken by another file');
  }),
  diskCase('removing either of two hard links leaves the other readable', async ({ disk }) => {
    for (const [removed, left] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      writeAll(disk.create('a'), pseudoRandomBytes(100), 0);
      disk.link('a', 'b');
      disk.remove(removed);
      expectList(disk.list(''), [left], 'names');
      expectBytes(readAll(disk.open(left)), pseudoRandomBytes(100), 'the file');
      expectDiskErrorAt('missing', removed, () => disk.open(removed));
      disk.remove(left);
      expectList(disk.list(''), [], 'names after the last one went');
    }
  }),
  diskCase('replacing or renaming one hard link does not affect the others', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(100, 1), 0);
    disk.link('a', 'b');
    disk.link('b', 'c');
    writeAll(disk.create('new'), pseudoRandomBytes(50, 2), 0);
    disk.rename('new', 'a');
    disk.rename('b', 'moved');
    expectList(disk.list(''), ['a', 'c', 'moved'], 'names');
    expectBytes(readAll(disk.open('a')), pseudoRandomBytes(50, 2), 'the file in place of the first name');
    expectBytes(readAll(disk.open('moved')), pseudoRandomBytes(100, 1), 'under the name that moved');
    expectBytes(readAll(disk.open('c')), pseudoRandomBytes(100, 1), 'under the third name');
  }),
  diskCase('renaming a hard link onto another link to the same file does nothing', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(10), 0);
    disk.link('a', 'b');
    disk.rename('a', 'b');
    expectList(disk.list(''), ['a', 'b'], 'names');
    disk.remove('a');
    expectBytes(readAll(disk.open('b')), pseudoRandomBytes(10), 'the file');
  }),
  diskCase('link to an existing path fails with `exists`, and leaves that path unchanged', async ({ disk }) => {
    disk.makeDirectory('d');
    writeAll(disk.create('a'), pseudoRandomBytes(10, 1), 0);
    writeAll(disk.create('b'), pseudoRandomBytes(10, 2), 0);
    expectDiskErrorAt('exists', 'b', () => disk.link('a', 'b'));
    expectDiskErrorAt('exists', 'a', () => disk.link('a', 'a'));
    expectDiskErrorAt('exists', 'd', () => disk.link('a', 'd'));
    expectDiskErrorAt('exists', '', () => disk.link('a', ''));
    expectList(disk.list(''), ['a', 'b', 'd'], 'names');
    expectBytes(readAll(disk.open('b')), pseudoRandomBytes(10, 2), 'the file that was there');
  }),
  diskCase('link of a missing file or into a missing directory fails with `missing`', async ({ disk }) => {
    disk.create('a').close();
    expectDiskErrorAt('missing', 'no-file', () => disk.link('no-file', 'b'));
    expectDiskErrorAt('missing', 'no-file', () => disk.link('no-file', 'a'));
    expectDiskErrorAt('missing', 'no-file', () => disk.link('no-file', 'nowhere/b'));
    expectDiskErrorAt('missing', 'nowhere/b', () => disk.link('a', 'nowhere/b'));
    expectList(disk.list(''), ['a'], 'names');
  }),
  diskCase('link of a directory fails with `io`', async ({ disk }) => {
    disk.makeDirectory('d/e');
    expectDiskErrorAt('io', 'd', () => disk.link('d', 'other'));
    expectDiskErrorAt('io', '', () => disk.link('', 'other'));
    expectDiskErrorAt('io', 'd/e', () => disk.link('d/e', 'other'));
    expectList(disk.list(''), ['d'], 'names');
  }),
  diskCase('link works across nested directories, as checkpoints require', async ({ disk }) => {
    disk.makeDirectory('checkpoints/monday');
    const file = disk.create('table');
    writeAll(file, pseudoRandomBytes(5000), 0);
    file.syncNow();
    disk.syncDirectory('');
    disk.link('table', 'checkpoints/monday/table');
    disk.syncDirectory('checkpoints/monday');
    disk.syncDirectory('checkpoints');
    disk.remove('table');
    disk.syncDirectory('');
    expectList(disk.list(''), ['checkpoints'], 'the root');
    expectList(disk.list('checkpoints/monday'), ['table'], 'the checkpoint');
    expectBytes(readAll(disk.open('checkpoints/monday/table')), pseudoRandomBytes(5000), 'the file in the checkpoint');
    disk.link('checkpoints/monday/table', 'back');
    expectBytes(readAll(disk.open('back')), pseudoRandomBytes(5000), 'the file linked back');
  }),
  diskCase('an open file stays usable after all its hard links are removed', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(100), 0);
    disk.link('a', 'b');
    const held = disk.open('b');
    disk.remove('a');
    disk.remove('b');
    expectBytes(readAll(held), pseudoRandomBytes(100), 'the file');
    writeAll(held, pseudoRandomBytes(100, 2), 100);
    expectEqual(held.sizeBytes(), 200, 'its size after a write');
    expectList(disk.list(''), [], 'names');
  }),
];
