/**
 * The disk conformance tests for the asynchronous methods, such as `syncLater`. These methods must behave like their
 * blocking counterparts, however many calls run concurrently.
 */
import { type DiskFixture, defineDiskTestCase, readAll, writeAll, writeAllAsync } from './disk-fixture.ts';
import { type ConformanceCase, expect, expectBytesEqual, expectEqual, pseudoRandomBytes } from './suite.ts';

export const ASYNC_FILE_CASES: readonly ConformanceCase<DiskFixture>[] = [
  defineDiskTestCase("synchronous and asynchronous calls see each other's writes", async (fixture) => {
    const file = fixture.disk.create('a');
    await writeAllAsync(fixture, file, pseudoRandomBytes(3000), 0);
    expectBytesEqual(readAll(file), pseudoRandomBytes(3000), 'written later, read now');
    writeAll(file, pseudoRandomBytes(100, 2), 1000);
    const into = new Uint8Array(3000);
    expectEqual(await fixture.settle(file.readLater(into, 0, 3000, 0)), 3000, 'bytes read later');
    const wanted = pseudoRandomBytes(3000);
    wanted.set(pseudoRandomBytes(100, 2), 1000);
    expectBytesEqual(into, wanted, 'written now, read later');
    await fixture.settle(file.syncLater());
    expectBytesEqual(readAll(file), wanted, 'after a sync');
  }),
  defineDiskTestCase(
    'readLater returns fewer bytes than requested only at the end of the file',
    async ({ disk, settle }) => {
      const file = disk.create('a');
      writeAll(file, pseudoRandomBytes(100), 0);
      const into = new Uint8Array(200).fill(0xcc);
      expectEqual(await settle(file.readLater(into, 10, 150, 50)), 50, 'over the end');
      expectBytesEqual(into.subarray(10, 60), pseudoRandomBytes(100).subarray(50), 'the bytes');
      expectBytesEqual(into.slice(0, 10), new Uint8Array(10).fill(0xcc), 'before the range');
      expectEqual(await settle(file.readLater(into, 0, 10, 100)), 0, 'behind the end');
    },
  ),
  defineDiskTestCase('concurrent asynchronous writes, syncs and reads all complete correctly', async (fixture) => {
    const file = fixture.disk.create('a');
    const works: Promise<void>[] = [];
    for (let i = 0; i < 40; i++) works.push(continueLater(file, pseudoRandomBytes(700, i + 1), i * 700));
    for (let i = 0; i < 5; i++) works.push(file.syncLater());
    await fixture.settle(Promise.all(works));
    const bytes = readAll(file);
    expectEqual(bytes.length, 40 * 700, 'size');
    for (let i = 0; i < 40; i++)
      expectBytesEqual(bytes.subarray(i * 700, i * 700 + 700), pseudoRandomBytes(700, i + 1), `write ${i}`);
    const reads = Array.from({ length: 40 }, async (_, i) => {
      const into = new Uint8Array(700);
      expectEqual(await file.readLater(into, 0, 700, i * 700), 700, `read ${i}`);
      expectBytesEqual(into, pseudoRandomBytes(700, i + 1), `read ${i}`);
    });
    await fixture.settle(Promise.all(reads));
  }),
  defineDiskTestCase('1 MiB written asynchronously is read back intact', async (fixture) => {
    const file = fixture.disk.create('a');
    await writeAllAsync(fixture, file, pseudoRandomBytes(1 << 20), 0);
    await fixture.settle(file.syncLater());
    const into = new Uint8Array(1 << 20);
    expectEqual(await fixture.settle(file.readLater(into, 0, 1 << 20, 0)), 1 << 20, 'bytes read');
    expectBytesEqual(into, pseudoRandomBytes(1 << 20), 'the bytes');
  }),
  defineDiskTestCase('closing a file lets its pending asynchronous calls complete', async ({ disk, settle }) => {
    const file = disk.create('a');
    writeAll(file, pseudoRandomBytes(5000), 0);
    const into = new Uint8Array(5000);
    const works = [file.syncLater(), file.readLater(into, 0, 5000, 0)] as const;
    file.close();
    expectEqual((await settle(Promise.all(works)))[1], 5000, 'bytes read');
    expectBytesEqual(into, pseudoRandomBytes(5000), 'the bytes');
  }),
  defineDiskTestCase('syncLater does not settle synchronously', async ({ disk, settle }) => {
    const file = disk.create('a');
    let settled = false;
    const work = file.syncLater().then(() => {
      settled = true;
    });
    expect(!settled, 'settled at once');
    await settle(work);
    expect(settled, 'settled in the end');
  }),
  defineDiskTestCase('changing a buffer after writeLater has settled does not change the file', async (fixture) => {
    const file = fixture.disk.create('a');
    const buffer = pseudoRandomBytes(5000);
    await writeAllAsync(fixture, file, buffer, 0);
    buffer.fill(0xee);
    await fixture.settle(file.syncLater());
    expectBytesEqual(readAll(file), pseudoRandomBytes(5000), 'the file');
  }),
];

async function continueLater(
  file: ReturnType<DiskFixture['disk']['open']>,
  bytes: Uint8Array,
  at: number,
): Promise<void> {
  let done = 0;
  while (done < bytes.length) done += await file.writeLater(bytes, done, bytes.length - done, at + done);
}
