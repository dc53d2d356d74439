/**
 * Tests a block cache large enough to allocate from slabs: it uses few buffers, counts bytes accurately, and never lets
 * blocks overlap.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { BLOCK_OVERHEAD_BYTES, BlockCache } from '../../src/cache/block-cache.ts';
import { BUFFERS_PER_SLAB } from '../../src/cache/block-buffer-pool.ts';

const LIMIT = 2 * 2 ** 20;
const OFFSETS = 3000;

function blockOf(table: number, offset: number): Uint8Array {
  return new Uint8Array(200 + ((offset * 7 + table) % 120)).fill((table * 31 + offset) % 199);
}

function buffersOf(cache: BlockCache, tables: readonly number[]): Set<ArrayBufferLike> {
  const blocks = tables.flatMap((table) => Array.from({ length: OFFSETS }, (_, offset) => cache.get(table, offset)));
  return new Set(blocks.flatMap((block) => (block === undefined ? [] : [block.buffer])));
}

test('cached blocks are packed into shared slabs, and a scan of cold blocks does not evict hot ones', () => {
  const cache = new BlockCache(LIMIT);
  const fill = (table: number, blocks: number): void => {
    for (let offset = 0; offset < blocks; offset += 1) {
      cache.put(table, offset, blockOf(table, offset));
      if (offset % 10 === 0) cache.turnEnded();
    }
  };
  fill(1, 1000);
  assert.ok(buffersOf(cache, [1]).size < 1000 / BUFFERS_PER_SLAB + 8);
  for (const table of [2, 3, 4, 5]) fill(table, OFFSETS);
  for (let offset = 0; offset < 1000; offset += 1) assert.deepEqual(cache.get(1, offset), blockOf(1, offset));
  assert.ok(buffersOf(cache, [1, 4, 5]).size < cache.count / (BUFFERS_PER_SLAB / 2));
});

test('halving the limit of a slab-backed cache keeps more than a third of its blocks', () => {
  const cache = new BlockCache(LIMIT);
  for (let offset = 0; offset < OFFSETS; offset += 1) cache.put(1, offset, blockOf(1, offset));
  for (let offset = 0; offset < OFFSETS; offset += 2) cache.get(1, offset);
  const { count } = cache;
  cache.resize(LIMIT / 2);
  assert.ok(cache.count > count / 3, `${cache.count} of ${count}`);
});

test('under random operations the cache never returns a wrong block and accounts for all its buffers', async () => {
  const step = fc.record({
    kind: fc.constantFrom('put', 'put', 'put', 'turn', 'drop', 'resize'),
    table: fc.nat(2),
    from: fc.nat(OFFSETS - 1),
    count: fc.nat(1500),
  });
  await fc.assert(
    fc.property(fc.array(step, { minLength: 10, maxLength: 20 }), (script) => {
      const cache = new BlockCache(LIMIT, { poison: true });
      let read: (readonly [Uint8Array | undefined, Uint8Array])[] = [];
      for (const { kind, table, from, count } of script) {
        if (kind === 'drop') cache.dropTable(table);
        if (kind === 'resize') cache.resize((LIMIT * count) / 1024);
        for (let at = from; kind === 'put' && at < Math.min(from + count, OFFSETS); at += 1) {
          const block = blockOf(table, at);
          read.push([cache.get(table, at) ?? cache.put(table, at, block), block]);
        }
        for (const [got, block] of read) assert.ok(got === undefined || Buffer.compare(got, block) === 0);
        if (kind === 'turn') cache.turnEnded();
        if (kind === 'turn') read = [];
        const inUse = [...buffersOf(cache, [0, 1, 2])].reduce((sum, { byteLength }) => sum + byteLength, 0);
        assert.ok(inUse + BLOCK_OVERHEAD_BYTES * cache.count <= cache.bytes && cache.bytes <= cache.limitBytes);
      }
      cache.resize(0);
      assert.deepEqual([cache.bytes, cache.count], [0, 0]);
    }),
    { numRuns: 15 },
  );
});
