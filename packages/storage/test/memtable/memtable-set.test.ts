/**
 * Tests that a frozen memtable never changes, and that its memory is released once it is flushed and has no readers.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CHUNK_BYTES, ChunkPool } from '../../src/memtable/chunk-pool.ts';
import { MemtableSet } from '../../src/memtable/memtable-set.ts';
import { keyOf } from '../support/world.ts';

const AT = { logFloor: 1, state: new Map<number, number>(), counts: new Map<number, number>() };

function write(set: MemtableSet, key: string, byte: number): void {
  const { memtable } = set.active;
  const found = memtable.find(keyOf(key));
  const ref = memtable.stage(keyOf(key), found, 8, byte, true);
  memtable.bytesOf(ref).fill(byte, memtable.recordAt(ref), memtable.recordAt(ref) + 8);
  memtable.publish(ref, keyOf(key), found, byte);
}

test('writes after a freeze go to a new memtable, and the frozen one does not change', () => {
  const set = new MemtableSet(1, 2, new ChunkPool());
  write(set, 'a', 1);
  const first = set.freeze(AT);
  write(set, 'a', 2);
  write(set, 'b', 3);
  const second = set.freeze(AT);
  assert.deepEqual(set.frozen, [second, first], 'newest first');
  const { memtable } = first;
  const ref = memtable.find(keyOf('a'));
  assert.equal(memtable.bytesOf(ref)[memtable.recordAt(ref)], 1);
  assert.deepEqual([memtable.count, second.memtable.count, set.active.memtable.count], [1, 2, 0]);
  assert.equal(set.usedBytes, memtable.usedBytes + second.memtable.usedBytes);
  assert.throws(() => set.flushed(second, 1), { name: 'InvariantError' }, 'oldest first');
});

test('a flushed memtable is freed only when it is no longer kept for lookups and no reader has it pinned', () => {
  for (const letGoFirst of [true, false]) {
    const pool = new ChunkPool(CHUNK_BYTES);
    const set = new MemtableSet(1, 2, pool);
    write(set, 'a', 1);
    const held = set.freeze(AT);
    const chunk = held.memtable.arena.chunks[0];
    held.pin();
    held.pin();
    held.unpin();
    set.flushed(held, 1);
    if (letGoFirst) set.releaseLastFlushed();
    else held.unpin();
    assert.ok(held.memtable.heldBytes > 0);
    if (letGoFirst) held.unpin();
    else set.releaseLastFlushed();
    assert.equal(held.memtable.heldBytes, 0);
    assert.equal(pool.take(), chunk);
    assert.throws(() => held.unpin(), { name: 'InvariantError' });
  }
});
