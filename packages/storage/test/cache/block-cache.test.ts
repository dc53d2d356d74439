/** Tests the block cache when it is full: eviction order, dropping a table's blocks, and buffer reuse. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BLOCK_OVERHEAD_BYTES, BlockCache, MAX_BLOCKS_FREED_PER_LOOP_TURN } from '../../src/cache/block-cache.ts';
import { BlockBufferPool, bufferSizeForBlock } from '../../src/cache/block-buffer-pool.ts';

const BLOCK = new Uint8Array(1024);
const CHARGE = 1024 + BLOCK_OVERHEAD_BYTES;

/** A cache for about `blocks` blocks of 1 KiB: a sixteenth of the limit is for spare buffers. */
function cacheFor(blocks: number): BlockCache {
  const limit = Math.ceil((blocks * CHARGE * 16) / 15) + 16;
  return new BlockCache(limit);
}

function present(cache: BlockCache, table: number, blocks: number): number[] {
  const found: number[] = [];
  for (let n = 0; n < blocks; n += 1) if (cache.get(table, n) !== undefined) found.push(n);
  return found;
}

test('a long scan of cold blocks does not evict blocks that had a cache hit', () => {
  const cache = cacheFor(100);
  for (let n = 0; n < 60; n += 1) cache.put(1, n, BLOCK);
  assert.equal(present(cache, 1, 60).length, 60);
  for (let n = 0; n < 10_000; n += 1) cache.put(2, n, BLOCK);
  assert.equal(present(cache, 1, 60).length, 60);
  assert.equal(cache.evictions, 10_060 - 100);
});

test('blocks that were never hit are evicted in FIFO order, while an older block that was hit stays cached', () => {
  const cache = cacheFor(10);
  for (let n = 0; n < 10; n += 1) cache.put(1, n, BLOCK);
  cache.get(1, 3);
  for (let n = 10; n < 15; n += 1) cache.put(1, n, BLOCK);
  assert.deepEqual(present(cache, 1, 15), [3, 6, 7, 8, 9, 10, 11, 12, 13, 14]);
});

test('when the protected LRU segment overflows, its least recently used blocks are evicted first', () => {
  const cache = cacheFor(10);
  for (let n = 0; n < 10; n += 1) cache.put(1, n, BLOCK);
  // The protected segment holds eight blocks, so blocks 0 and 1 are demoted to the probation segment.
  for (let n = 0; n < 10; n += 1) cache.get(1, n);
  cache.put(1, 10, BLOCK);
  cache.put(1, 11, BLOCK);
  assert.deepEqual(present(cache, 1, 12), [2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
});

test('a block is cached only if it takes at most an eighth of the cache limit', () => {
  const limit = 8 * CHARGE;
  const cache = new BlockCache(limit);
  assert.ok(cache.put(1, 0, BLOCK) !== undefined);
  assert.equal(cache.put(1, 0, new Uint8Array(1025)), undefined);
  assert.equal(cache.get(1, 0), undefined, 'the block of that name has left all the same');
  const none = new BlockCache(0);
  assert.equal(none.put(1, 0, new Uint8Array(0)), undefined);
  assert.equal(none.bytes, 0);
});

test('dropping a table removes all of its cached blocks and no others', () => {
  const cache = cacheFor(200);
  for (let n = 0; n < 100; n += 1) {
    cache.put(1, n, BLOCK);
    cache.put(0xffffffff, n, BLOCK);
  }
  present(cache, 1, 50);
  cache.dropTable(1);
  cache.dropTable(5);
  assert.equal(cache.count, 100);
  assert.equal(present(cache, 1, 100).length, 0);
  assert.equal(present(cache, 0xffffffff, 100).length, 100);
  assert.equal(cache.evictions, 0);
});

test('deleting tables frees a bounded number of cached blocks at once, and later inserts free the rest', () => {
  const cache = cacheFor(4 * MAX_BLOCKS_FREED_PER_LOOP_TURN);
  for (const table of [1, 2, 3]) for (let n = 0; n < MAX_BLOCKS_FREED_PER_LOOP_TURN; n += 1) cache.put(table, n, BLOCK);
  cache.dropTable(1);
  cache.dropTable(2);
  assert.equal(cache.count, 2 * MAX_BLOCKS_FREED_PER_LOOP_TURN);
  for (let n = 0; n < MAX_BLOCKS_FREED_PER_LOOP_TURN; n += 1) cache.put(4, n, BLOCK);
  assert.equal(cache.count, 2 * MAX_BLOCKS_FREED_PER_LOOP_TURN);
  for (const table of [3, 4])
    assert.equal(present(cache, table, MAX_BLOCKS_FREED_PER_LOOP_TURN).length, MAX_BLOCKS_FREED_PER_LOOP_TURN);
});

test('the cache frees the blocks of deleted tables before it evicts any block of a live table', () => {
  const cache = cacheFor(4 * MAX_BLOCKS_FREED_PER_LOOP_TURN);
  for (let n = 0; n < MAX_BLOCKS_FREED_PER_LOOP_TURN; n += 1) cache.put(1, n, BLOCK);
  for (let n = 0; n < 3 * MAX_BLOCKS_FREED_PER_LOOP_TURN; n += 1) cache.put(2, n, BLOCK);
  cache.dropTable(2);
  for (let n = 0; n < 3 * MAX_BLOCKS_FREED_PER_LOOP_TURN; n += 1) cache.put(3, n, BLOCK);
  assert.equal(cache.evictions, 0);
  assert.equal(present(cache, 1, MAX_BLOCKS_FREED_PER_LOOP_TURN).length, MAX_BLOCKS_FREED_PER_LOOP_TURN);
});

test('lowering the limit evicts blocks immediately, cold blocks first', () => {
  const cache = cacheFor(100);
  for (let n = 0; n < 100; n += 1) cache.put(1, n, BLOCK);
  for (let n = 0; n < 20; n += 1) cache.get(1, n);
  cache.resize(50 * CHARGE);
  assert.ok(cache.bytes <= 50 * CHARGE);
  assert.ok(cache.count >= 45);
  assert.equal(present(cache, 1, 20).length, 20);
});

test('the buffer of an evicted block is reused only after the event-loop turn ends', () => {
  const cache = cacheFor(64);
  const buffers = new Set<ArrayBufferLike>();
  let n = 0;
  const turn = (puts: number): number => {
    const before = buffers.size;
    for (let i = 0; i < puts; i += 1) buffers.add((cache.put(1, n++, BLOCK) as Uint8Array).buffer);
    cache.turnEnded();
    return buffers.size - before;
  };
  turn(64);
  assert.equal(turn(4), 4, 'none waits yet');
  assert.equal(turn(4), 0, 'those of the turn before');
});

test('a full buffer pool frees idle buffers of other sizes to make room for a buffer of a new size', () => {
  const memory = new BlockBufferPool(false, () => assert.fail('so small a limit has no slabs'));
  memory.resize(10_000);
  for (let n = 0; n < 9; n += 1) memory.retire(memory.take(1024));
  memory.turnEnded();
  assert.equal(memory.bytes, 9 * 1024);
  const large = memory.take(2048);
  memory.retire(large);
  assert.equal(memory.bytes, 7 * 1024 + 2048, 'no more of them than are in the way');
  memory.turnEnded();
  assert.equal(memory.take(2040).buffer, large.buffer);
});

test('when its limit is lowered, the buffer pool frees idle buffers round-robin across size classes', () => {
  const memory = new BlockBufferPool(false, () => assert.fail('so small a limit has no slabs'));
  memory.resize(12_000);
  const lengths = [1024, 1024, 1024, 1024, 2048, 2048, 2048];
  for (const block of lengths.map((length) => memory.take(length))) memory.retire(block);
  memory.turnEnded();
  memory.resize(6000);
  assert.equal(memory.bytes, 4 * 1024);
  // Two spare buffers of 1 KiB and one of 2 KiB are left.
  const before = memory.bytes;
  for (const length of [1024, 2048]) memory.take(length);
  assert.equal(memory.bytes, before - 3 * 1024);
});

test('after a burst of evictions the buffer pool grows, so that repeated bursts allocate nothing', () => {
  const cache = cacheFor(256);
  const buffers = new Set<ArrayBufferLike>();
  let n = 0;
  const turn = (puts: number): number => {
    const before = buffers.size;
    for (let i = 0; i < puts; i += 1) buffers.add((cache.put(1, n++, BLOCK) as Uint8Array).buffer);
    cache.turnEnded();
    assert.ok(cache.bytes <= cache.limitBytes);
    return buffers.size - before;
  };
  turn(256);
  // 50 blocks are about three sixteenths of the cache, and less than a third of it.
  turn(50);
  turn(50);
  for (let i = 0; i < 20; i += 1) assert.equal(turn(50), 0);
  const many = cache.count;
  assert.ok(many < 235, `${many} blocks: room for 50 buffers was taken from them`);
  for (let i = 0; i < 600; i += 1) turn(1);
  assert.ok(cache.count >= 255, `${cache.count} blocks: short turns give the room back`);
});

test('a cache buffer is at most 1/16 larger than its block, with a minimum of 256 bytes', () => {
  for (let length = 0; length < 70_000; length += 1) {
    const size = bufferSizeForBlock(length);
    assert.ok(size >= length && (length < 256 ? size === 256 : size <= length * (1 + 1 / 16)), `${length}: ${size}`);
    assert.equal(bufferSizeForBlock(size), size);
  }
});
