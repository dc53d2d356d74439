/** A cursor sorts only the parts of a memtable that it enters, only their new keys, and in slices. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asciiBytes } from '@torc/base/bytes';
import { CURSOR_AT_ENTRY, type CursorResultCode, CURSOR_NEEDS_DISK_READ } from '../../src/cursor.ts';
import { readBucketFromKeyPrefix, EngineKey, KEY_PREFIX_BYTES } from '../../src/key.ts';
import { ChunkPool } from '../../src/memtable/chunk-pool.ts';
import { MemtableCursor } from '../../src/memtable/memtable-cursor.ts';
import { Memtable } from '../../src/memtable/memtable.ts';
import type { LazilySortedKeys } from '../../src/memtable/lazily-sorted-keys.ts';

const FIRST = new Uint8Array(0);

function write(memtable: Memtable, bucket: number, name: string, batch = 1): LazilySortedKeys {
  const key = new EngineKey().pointAt(bucket, asciiBytes(name), 0, name.length);
  const found = memtable.find(key);
  memtable.publish(memtable.stage(key, found, 40, batch, false), key, found, batch);
  return memtable.orderedKeys.at(bucket, key.position);
}

function tagged(count: number): { memtable: Memtable; names: string[]; part: LazilySortedKeys } {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const names = Array.from({ length: count }, (_, n) => `{tag}${(n * 7919) % 100_003}`);
  const [part] = names.map((name) => write(memtable, 1, name));
  return { memtable, names: names.sort(), part: part as LazilySortedKeys };
}

/** Returns the keys from the start. `paused` is called whenever the cursor has paused. */
function namesOf(cursor: MemtableCursor, paused: () => void = () => assert.fail('the cursor paused')): string[] {
  const settle = (move: () => CursorResultCode): boolean => {
    for (let code = move(); ; code = move()) {
      if (code !== CURSOR_NEEDS_DISK_READ) return code === CURSOR_AT_ENTRY;
      paused();
    }
  };
  const names = [];
  for (let more = settle(() => cursor.seek(FIRST, 0, 0)); more; more = settle(() => cursor.next())) {
    names.push(String.fromCharCode(...cursor.keyBytes.subarray(cursor.keyStart + KEY_PREFIX_BYTES, cursor.keyEnd)));
  }
  return names;
}

test('a seek into an empty bucket does not sort the keys of a large bucket', () => {
  const memtable = new Memtable(1, 2, new ChunkPool());
  const parts = Array.from({ length: 3000 }, (_, n) => write(memtable, 0, `key ${n}`));
  write(memtable, 9, 'foo');
  const cursor = new MemtableCursor(memtable);
  assert.equal(cursor.seek(Uint8Array.of(0, 1), 0, 2), CURSOR_AT_ENTRY);
  assert.equal(readBucketFromKeyPrefix(cursor.keyBytes, cursor.keyStart), 9);
  assert.ok(parts.every(({ sorted }) => sorted.length === 0));
});

test('a memtable seek sorts only the keys added since the previous seek, and an overwrite causes no re-sort', () => {
  const { memtable, names, part } = tagged(10_000);
  assert.deepEqual(namesOf(new MemtableCursor(memtable)), names);
  const before = part.comparisons;
  write(memtable, 1, names[5] as string);
  namesOf(new MemtableCursor(memtable));
  assert.equal(part.comparisons, before);
  const added = ['{tag}', '{tag}5x', '{tag}z'];
  for (const name of added) write(memtable, 1, name);
  assert.deepEqual(namesOf(new MemtableCursor(memtable)), [...names, ...added].sort());
  assert.ok(part.comparisons - before < 100, `${part.comparisons - before} comparisons`);
});

for (const earlier of [[], ['earlier']]) {
  test(`a cursor sorts 12,000 keys in bounded steps during writes (${earlier.length} keys sort before them)`, () => {
    const { memtable, names, part } = tagged(12_000);
    for (const name of earlier) write(memtable, 0, name);
    let [pauses, before] = [0, 0];
    const found = namesOf(new MemtableCursor(memtable, 1, true), () => {
      assert.ok(part.comparisons - before < 22_000 && pauses < 30, `${part.comparisons - before} comparisons`);
      [pauses, before] = [pauses + 1, part.comparisons];
      for (let n = 0; n < 1500; n += 1) write(memtable, 1, `{tag}later ${pauses} ${n}`, 2);
    });
    assert.deepEqual(found, [...earlier, ...names]);
    assert.ok(pauses > 2);
  });
}

test('a cursor returns a key once if its write was undone while the memtable was being sorted, then redone', () => {
  const { memtable, names } = tagged(6000);
  write(memtable, 1, '{tag}z', 2);
  assert.equal(new MemtableCursor(memtable, -1, true).seek(FIRST, 0, 0), CURSOR_NEEDS_DISK_READ);
  memtable.undoBatch(2);
  write(memtable, 1, '{tag}y', 3);
  write(memtable, 1, '{tag}z', 3);
  assert.deepEqual(namesOf(new MemtableCursor(memtable)), [...names, '{tag}y', '{tag}z']);
});
