/** Disk suite cases for blocking calls on a single file: positions, lengths and buffers. */
import { InvariantError } from '@torc/base/assert';
import { type DiskFixture, defineDiskTestCase, readAll, writeAll } from './disk-fixture.ts';
import { type ConformanceCase, expectBytesEqual, expectEqual, expectThrows, pseudoRandomBytes } from './suite.ts';

export const DISK_FILE_CASES: readonly ConformanceCase<DiskFixture>[] = [
  defineDiskTestCase('a new file is empty and knows its path', async ({ disk }) => {
    disk.makeDirectory('d');
    const file = disk.create('d/a');
    expectEqual(file.path, 'd/a', 'path');
    expectEqual(file.sizeBytes(), 0, 'size');
    expectEqual(file.readNow(new Uint8Array(10), 0, 10, 0), 0, 'bytes read');
    expectEqual(disk.open('d/a').path, 'd/a', 'path of the opened file');
  }),
  defineDiskTestCase('written bytes can be read through the same handle and through another', async ({ disk }) => {
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(1000), 0);
    expectBytesEqual(readAll(file), pseudoRandomBytes(1000), 'through the same');
    expectBytesEqual(readAll(disk.open('a')), pseudoRandomBytes(1000), 'through another');
    writeAll(disk.open('a'), pseudoRandomBytes(10, 2), 500);
    const wanted = pseudoRandomBytes(1000);
    wanted.set(pseudoRandomBytes(10, 2), 500);
    expectBytesEqual(readAll(file), wanted, 'after a write through another');
  }),
  defineDiskTestCase('an empty file can be synced, closed and opened', async ({ disk }) => {
    const file = disk.create('a');
    file.syncNow();
    file.close();
    expectEqual(disk.open('a').sizeBytes(), 0, 'size');
  }),
  defineDiskTestCase('a read returns fewer bytes than requested only at the end of the file', async ({ disk }) => {
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(100), 0);
    const into = new Uint8Array(200);
    expectEqual(file.readNow(into, 0, 100, 0), 100, 'to the end');
    expectEqual(file.readNow(into, 0, 200, 0), 100, 'over the end');
    expectEqual(file.readNow(into, 0, 10, 95), 5, 'at the end');
    expectEqual(file.readNow(into, 0, 10, 100), 0, 'behind the end');
    expectEqual(file.readNow(into, 0, 10, 5000), 0, 'far behind the end');
  }),
  defineDiskTestCase('a read fills only the given range of the buffer', async ({ disk }) => {
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(100), 0);
    const into = new Uint8Array(50).fill(0xcc);
    expectEqual(file.readNow(into, 10, 20, 30), 20, 'bytes read');
    expectBytesEqual(into.subarray(10, 30), pseudoRandomBytes(100).subarray(30, 50), 'the range');
    expectBytesEqual(into.slice(0, 10), new Uint8Array(10).fill(0xcc), 'before it');
    expectBytesEqual(into.slice(30), new Uint8Array(20).fill(0xcc), 'behind it');
  }),
  defineDiskTestCase('a write uses only the given range of the buffer', async ({ disk }) => {
    const file = disk.create('a');
    const arena = pseudoRandomBytes(300);
    const view = arena.subarray(100, 200);
    let done = 0;
    while (done < 50) done += file.writeNow(view, 25 + done, 50 - done, done);
    expectBytesEqual(readAll(file), pseudoRandomBytes(300).subarray(125, 175), 'the file');
  }),
  defineDiskTestCase('overwriting part of a file leaves the rest unchanged', async ({ disk }) => {
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(5000), 0);
    writeAll(file, pseudoRandomBytes(1000, 2), 700);
    const wanted = pseudoRandomBytes(5000);
    wanted.set(pseudoRandomBytes(1000, 2), 700);
    expectBytesEqual(readAll(file), wanted, 'the file');
  }),
  defineDiskTestCase('a write beyond the end of the file fills the gap with zeros', async ({ disk }) => {
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(10), 0);
    writeAll(file, pseudoRandomBytes(10, 2), 10_000);
    const wanted = new Uint8Array(10_010);
    wanted.set(pseudoRandomBytes(10), 0);
    wanted.set(pseudoRandomBytes(10, 2), 10_000);
    expectBytesEqual(readAll(file), wanted, 'the file');
  }),
  defineDiskTestCase('truncated bytes read as zeros when the file grows again', async ({ disk }) => {
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(10_000), 0);
    file.truncate(700);
    expectBytesEqual(readAll(file), pseudoRandomBytes(10_000).subarray(0, 700), 'after cutting');
    file.truncate(9000);
    const wanted = new Uint8Array(9000);
    wanted.set(pseudoRandomBytes(10_000).subarray(0, 700), 0);
    expectBytesEqual(readAll(file), wanted, 'after growing again');
    file.truncate(0);
    expectEqual(file.sizeBytes(), 0, 'size after truncating to nothing');
    writeAll(file, pseudoRandomBytes(5), 600);
    expectBytesEqual(readAll(file).subarray(0, 600), new Uint8Array(600), 'zeros below a later write');
  }),
  defineDiskTestCase('1 MiB written to a file is read back intact', async ({ disk }) => {
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(1 << 20), 3);
    file.syncNow();
    const bytes = readAll(disk.open('a'));
    expectEqual(bytes.length, (1 << 20) + 3, 'size');
    expectBytesEqual(bytes.subarray(3), pseudoRandomBytes(1 << 20), 'the bytes');
  }),
  defineDiskTestCase('300 small consecutive writes are all read back', async ({ disk }) => {
    const file = disk.create('a');
    for (let i = 0; i < 300; i++) {
      writeAll(file, pseudoRandomBytes(37, i + 1), i * 37);
      if (i % 50 === 0) file.syncNow();
    }
    const bytes = readAll(file);
    for (let i = 0; i < 300; i++)
      expectBytesEqual(bytes.subarray(i * 37, i * 37 + 37), pseudoRandomBytes(37, i + 1), `write ${i}`);
  }),
  defineDiskTestCase('changing a buffer after a read or write does not change the file', async ({ disk }) => {
    const file = disk.create('a');
    const buffer = pseudoRandomBytes(5000);
    writeAll(file, buffer, 0);
    buffer.fill(0xee);
    expectBytesEqual(readAll(file), pseudoRandomBytes(5000), 'after changing the written buffer');
    file.syncNow();
    const into = readAll(file);
    into.fill(0xdd);
    expectBytesEqual(readAll(file), pseudoRandomBytes(5000), 'after changing the read buffer');
  }),
  defineDiskTestCase('an open handle still works after its file is renamed', async ({ disk }) => {
    const file = disk.create('a');
    disk.rename('a', 'b');
    writeAll(file, pseudoRandomBytes(10), 0);
    file.syncNow();
    expectBytesEqual(readAll(disk.open('b')), pseudoRandomBytes(10), 'the file under its new name');
  }),
  defineDiskTestCase('an invalid range or a call after close throws InvariantError', async ({ disk }) => {
    const file = disk.create('a');
    const buffer = new Uint8Array(10);
    for (const call of [
      () => file.writeNow(buffer, 0, 0, 0),
      () => file.writeNow(buffer, 5, 6, 0),
      () => file.writeNow(buffer, -1, 2, 0),
      () => file.writeNow(buffer, 0, 1, -1),
      () => file.readNow(buffer, 0, 11, 0),
      () => file.readNow(buffer, 0, 1, 0.5),
      () => file.truncate(-1),
    ]) {
      expectThrows(InvariantError, call, call.toString());
    }
    file.close();
    file.close();
    for (const call of [
      () => file.writeNow(buffer, 0, 1, 0),
      () => file.readNow(buffer, 0, 1, 0),
      () => file.syncNow(),
      () => file.truncate(0),
      () => file.sizeBytes(),
    ]) {
      expectThrows(InvariantError, call, `after close: ${call.toString()}`);
    }
    expectEqual(disk.open('a').sizeBytes(), 0, 'size');
  }),
];
