/** A cursor sorts only the parts of a memtable in which it finds something. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { AT_ENTRY } from '../../src/cursor.ts';
import { bucketAt, EngineKey } from '../../src/key.ts';
import { ChunkPool } from '../../src/memtable/chunk-pool.ts';
import { MemtableCursor, MemtableOrder } from '../../src/memtable/memtable-cursor.ts';
import { Memtable } from '../../src/memtable/memtable.ts';

test('a seek into an empty bucket does not sort the parts of a large one', (t) => {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const write = (bucket: number, name: string): void => {
    const key = new EngineKey().aim(bucket, asciiBytes(name), 0, name.length);
    memtable.publish(memtable.stage(key, 0, 8, 1, false), key, 0, 1);
  };
  for (let n = 0; n < 3000; n += 1) write(0, `key ${n}`);
  write(9, 'foo');
  const sorted = t.mock.method(memtable, 'partRefs');
  const cursor = new MemtableCursor(memtable, new MemtableOrder(memtable));
  assert.equal(cursor.seek(Uint8Array.of(0, 1), 0, 2), AT_ENTRY);
  assert.equal(bucketAt(cursor.keyBytes, cursor.keyStart), 9);
  assert.equal(sorted.mock.callCount(), 1);
});
