/** Disk suite cases for hard links, which are two equivalent names of one file. */
import { type DiskFixture, defineDiskTestCase, readAll, expectDiskErrorWithPath, writeAll } from './disk-fixture.ts';
import { type ConformanceCase, expectBytesEqual, expectEqual, expectListsEqual, pseudoRandomBytes } from './suite.ts';

export const HARD_LINK_CASES: readonly ConformanceCase<DiskFixture>[] = [
  defineDiskTestCase('link gives a file a second name, and both show the same bytes', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(9000), 0);
    disk.link('a', 'b');
    expectListsEqual(disk.list(''), ['a', 'b'], 'names');
    expectBytesEqual(readAll(disk.open('a')), pseudoRandomBytes(9000), 'under the first name');
    expectBytesEqual(readAll(disk.open('b')), pseudoRandomBytes(9000), 'under the second');
    expectEqual(disk.open('b').path, 'b', 'path of the file opened under its second name');
  }),
  defineDiskTestCase('writes and truncations through one hard link are visible through the other', async ({ disk }) => {
    const first = disk.create('a');
    writeAll(first, pseudoRandomBytes(1000), 0);
    disk.link('a', 'b');
    const second = disk.open('b');
    writeAll(second, pseudoRandomBytes(10, 2), 500);
    second.syncNow();
    const wanted = pseudoRandomBytes(1000);
    wanted.set(pseudoRandomBytes(10, 2), 500);
    expectBytesEqual(readAll(first), wanted, 'written through the second, read through the first');
    first.truncate(505);
    expectBytesEqual(
      readAll(disk.open('b')),
      wanted.subarray(0, 505),
      'cut through the first, read through the second',
    );
  }),
  defineDiskTestCase('nameCount returns the current number of hard links to an open file', async ({ disk }) => {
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
  defineDiskTestCase('removing either of two hard links leaves the other readable', async ({ disk }) => {
    for (const [removed, left] of [
      ['a', 'b'],
      ['b', 'a'],
    ] as const) {
      writeAll(disk.create('a'), pseudoRandomBytes(100), 0);
      disk.link('a', 'b');
      disk.remove(removed);
      expectListsEqual(disk.list(''), [left], 'names');
      expectBytesEqual(readAll(disk.open(left)), pseudoRandomBytes(100), 'the file');
      expectDiskErrorWithPath('missing', removed, () => disk.open(removed));
      disk.remove(left);
      expectListsEqual(disk.list(''), [], 'names after the last one went');
    }
  }),
  defineDiskTestCase('replacing or renaming one hard link does not affect the others', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(100, 1), 0);
    disk.link('a', 'b');
    disk.link('b', 'c');
    writeAll(disk.create('new'), pseudoRandomBytes(50, 2), 0);
    disk.rename('new', 'a');
    disk.rename('b', 'moved');
    expectListsEqual(disk.list(''), ['a', 'c', 'moved'], 'names');
    expectBytesEqual(readAll(disk.open('a')), pseudoRandomBytes(50, 2), 'the file in place of the first name');
    expectBytesEqual(readAll(disk.open('moved')), pseudoRandomBytes(100, 1), 'under the name that moved');
    expectBytesEqual(readAll(disk.open('c')), pseudoRandomBytes(100, 1), 'under the third name');
  }),
  defineDiskTestCase('renaming a hard link onto another link to the same file does nothing', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(10), 0);
    disk.link('a', 'b');
    disk.rename('a', 'b');
    expectListsEqual(disk.list(''), ['a', 'b'], 'names');
    disk.remove('a');
    expectBytesEqual(readAll(disk.open('b')), pseudoRandomBytes(10), 'the file');
  }),
  defineDiskTestCase(
    'link to an existing path fails with `exists`, and leaves that path unchanged',
    async ({ disk }) => {
      disk.makeDirectory('d');
      writeAll(disk.create('a'), pseudoRandomBytes(10, 1), 0);
      writeAll(disk.create('b'), pseudoRandomBytes(10, 2), 0);
      expectDiskErrorWithPath('exists', 'b', () => disk.link('a', 'b'));
      expectDiskErrorWithPath('exists', 'a', () => disk.link('a', 'a'));
      expectDiskErrorWithPath('exists', 'd', () => disk.link('a', 'd'));
      expectDiskErrorWithPath('exists', '', () => disk.link('a', ''));
      expectListsEqual(disk.list(''), ['a', 'b', 'd'], 'names');
      expectBytesEqual(readAll(disk.open('b')), pseudoRandomBytes(10, 2), 'the file that was there');
    },
  ),
  defineDiskTestCase('link of a missing file or into a missing directory fails with `missing`', async ({ disk }) => {
    disk.create('a').close();
    expectDiskErrorWithPath('missing', 'no-file', () => disk.link('no-file', 'b'));
    expectDiskErrorWithPath('missing', 'no-file', () => disk.link('no-file', 'a'));
    expectDiskErrorWithPath('missing', 'no-file', () => disk.link('no-file', 'nowhere/b'));
    expectDiskErrorWithPath('missing', 'nowhere/b', () => disk.link('a', 'nowhere/b'));
    expectListsEqual(disk.list(''), ['a'], 'names');
  }),
  defineDiskTestCase('link of a directory fails with `io`', async ({ disk }) => {
    disk.makeDirectory('d/e');
    expectDiskErrorWithPath('io', 'd', () => disk.link('d', 'other'));
    expectDiskErrorWithPath('io', '', () => disk.link('', 'other'));
    expectDiskErrorWithPath('io', 'd/e', () => disk.link('d/e', 'other'));
    expectListsEqual(disk.list(''), ['d'], 'names');
  }),
  defineDiskTestCase('link works across nested directories, as checkpoints require', async ({ disk }) => {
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
    expectListsEqual(disk.list(''), ['checkpoints'], 'the root');
    expectListsEqual(disk.list('checkpoints/monday'), ['table'], 'the checkpoint');
    expectBytesEqual(
      readAll(disk.open('checkpoints/monday/table')),
      pseudoRandomBytes(5000),
      'the file in the checkpoint',
    );
    disk.link('checkpoints/monday/table', 'back');
    expectBytesEqual(readAll(disk.open('back')), pseudoRandomBytes(5000), 'the file linked back');
  }),
  defineDiskTestCase('an open file stays usable after all its hard links are removed', async ({ disk }) => {
    writeAll(disk.create('a'), pseudoRandomBytes(100), 0);
    disk.link('a', 'b');
    const held = disk.open('b');
    disk.remove('a');
    disk.remove('b');
    expectBytesEqual(readAll(held), pseudoRandomBytes(100), 'the file');
    writeAll(held, pseudoRandomBytes(100, 2), 100);
    expectEqual(held.sizeBytes(), 200, 'its size after a write');
    expectListsEqual(disk.list(''), [], 'names');
  }),
];
