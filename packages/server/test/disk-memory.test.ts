/**
 * Tests behaviour that the disk conformance suite does not cover: the capacity of the in-memory disk, and revoking
 * access with `FencedDisk`.
 */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { DiskError } from '@torc/base/errors';
import { FencedDisk } from '../src/ports/disk-fence.ts';
import { MemoryDisk } from '../src/ports/disk-memory.ts';

const PAGE = 16 * 1024;

function isDiskError(code: DiskError['code']): (error: unknown) => boolean {
  return (error) => error instanceof DiskError && error.code === code;
}

describe('the capacity of the in-memory disk', () => {
  const bytes = new Uint8Array(4 * PAGE).fill(1);

  it('a write is truncated to the free space, and the next one fails as disk full', () => {
    const disk = new MemoryDisk({ capacityBytes: 2 * PAGE });
    const file = disk.create('a');
    assert.equal(file.writeNow(bytes, 0, 4 * PAGE, 0), 2 * PAGE);
    assert.throws(() => file.writeNow(bytes, 0, 1, 2 * PAGE), isDiskError('full'));
    assert.equal(file.writeNow(bytes, 0, PAGE, 0), PAGE, 'what is there may be written over');
  });

  it('space is freed when a file has no links and is no longer open', () => {
    const disk = new MemoryDisk({ capacityBytes: 2 * PAGE });
    const file = disk.create('a');
    file.writeNow(bytes, 0, 2 * PAGE, 0);
    disk.link('a', 'b');
    disk.remove('a');
    const other = disk.create('c');
    assert.throws(() => other.writeNow(bytes, 0, 1, 0), isDiskError('full'));
    disk.remove('b');
    assert.throws(() => other.writeNow(bytes, 0, 1, 0), isDiskError('full'), 'it is held open');
    file.close();
    assert.equal(other.writeNow(bytes, 0, PAGE, 0), PAGE);
    other.truncate(0);
    assert.equal(other.writeNow(bytes, 0, 2 * PAGE, 0), 2 * PAGE);
  });

  it('truncated bytes read as zeros when the file grows again', () => {
    const file = new MemoryDisk().create('a');
    file.writeNow(bytes, 0, 100, 0);
    file.truncate(50);
    file.truncate(200);
    const into = new Uint8Array(200).fill(9);
    assert.equal(file.readNow(into, 0, 200, 0), 200);
    assert.deepEqual([into[49], into[50], into[199]], [1, 0, 0]);
  });
});

describe('a fenced disk', () => {
  it('after fence(), synchronous calls throw, asynchronous ones never settle, and earlier writes remain', async () => {
    const below = new MemoryDisk();
    const disk = new FencedDisk(below);
    const file = disk.create('a');
    file.writeNow(Uint8Array.of(1, 2, 3), 0, 3, 0);
    let settled = 0;
    const count = (): void => {
      settled += 1;
    };
    const late = file.writeLater(Uint8Array.of(9), 0, 1, 3);
    late.then(count, count);
    await disk.fence();
    for (const call of [
      () => disk.open('a'),
      () => disk.create('b'),
      () => disk.list(''),
      () => disk.remove('a'),
      () => disk.rename('a', 'b'),
      () => file.sizeBytes(),
      () => file.writeNow(Uint8Array.of(4), 0, 1, 0),
      () => file.syncNow(),
    ]) {
      assert.throws(call, isDiskError('io'));
    }
    file.syncLater().then(count, count);
    disk.syncDirectoryLater('').then(count, count);
    await new Promise((resolve) => {
      setImmediate(resolve);
    });
    assert.equal(settled, 0, 'who waited is gone');
    // The write was already in flight, so it was allowed to complete before the fence took full effect.
    const next = below.open('a');
    const into = new Uint8Array(4);
    assert.equal(next.readNow(into, 0, 4, 0), 4);
    assert.deepEqual([...into], [1, 2, 3, 9]);
  });
});
