/**
 * Tests iterating over an SSTable's blocks: they cover the file exactly, and every key is within its block's key range.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { BlockValidator } from '../../src/inspect/block-validator.ts';
import { TableIntegrityCheck } from '../../src/inspect/table-check.ts';
import { readBlockSync } from '../../src/sstable/block-io.ts';
import { keyRangeOfBlock, keyRangeOfTable, listTableBlocks, type TableBlock } from '../../src/sstable/table-blocks.ts';
import {
  BLOCK_TYPE_DATA,
  BLOCK_TYPE_INDEX,
  TABLE_FOOTER_BYTES,
  TABLE_HEADER_BYTES,
} from '../../src/sstable/table-format.ts';
import type { Table } from '../../src/sstable/table.ts';
import {
  compareKeys,
  compressor,
  openTable,
  TABLE_PATH,
  randomEntries,
  SETTINGS,
  World,
  writeTable,
} from '../sstable/table-fixture.ts';

const LIMITS = { entries: 40, dataBytes: 1 << 20 };

function make(seed: number, count = 200): { world: World; table: Table; keys: Uint8Array[] } {
  const random = new SimRandom(seed);
  const world = new World({ seed });
  const entries = randomEntries(random, count);
  const settings = {
    ...SETTINGS,
    blockBytes: 300,
    codec: random.pick([0, 1] as const),
    filterBitsPerKey: random.pick([0, 10]),
  };
  writeTable(world.disk, entries, settings, LIMITS);
  return { world, table: openTable(world.disk), keys: entries.map(({ key }) => key) };
}

function keysIn(table: Table, block: TableBlock): Uint8Array[] {
  const strict = new BlockValidator();
  const keys: Uint8Array[] = [];
  const problem = strict.walk(readBlockSync(table.file, table, block, compressor), () => {
    keys.push(strict.keyBytes.slice(0, strict.keyEnd));
    return undefined;
  });
  assert.equal(problem, undefined);
  return keys;
}

test('the listed blocks cover the table file and its keys without gaps, and each offset maps to a key range', () => {
  for (let seed = 0; seed < 12; seed += 1) {
    const { table, keys } = make(seed);
    let endBytes = TABLE_HEADER_BYTES;
    let from = table.meta.firstKey;
    const found: Uint8Array[] = [];
    for (const block of listTableBlocks(table, compressor)) {
      assert.equal(block.offset, endBytes);
      endBytes += block.storedBytes;
      assert.deepEqual(keyRangeOfBlock(table, block.offset, compressor), block.range);
      assert.equal(keyRangeOfBlock(table, block.offset + 1, compressor) === undefined, block.partition >= 0);
      if (block.type !== BLOCK_TYPE_DATA) continue;
      assert.deepEqual(block.range.from, from);
      from = block.range.to as Uint8Array;
      const inside = keysIn(table, block);
      for (const key of inside) {
        assert.ok(compareKeys(key, block.range.from) >= 0 && compareKeys(key, from) < 0);
      }
      found.push(...inside);
    }
    assert.equal(endBytes, table.meta.fileBytes - TABLE_FOOTER_BYTES);
    assert.deepEqual(from, keyRangeOfTable(table).to);
    assert.deepEqual(found, keys);
    for (const offset of [0, 12, table.meta.fileBytes - TABLE_FOOTER_BYTES]) {
      assert.deepEqual(keyRangeOfBlock(table, offset, compressor), keyRangeOfTable(table));
    }
  }
});

test('a damaged index block is listed with the key range of its partition, and iteration continues', () => {
  const { world, table } = make(3);
  const before = [...listTableBlocks(table, compressor)];
  const indexes = before.filter(({ type }) => type === BLOCK_TYPE_INDEX);
  assert.ok(indexes.length > 2);
  const broken = indexes[1] as TableBlock;
  world.disk.flipBit(TABLE_PATH, broken.offset + 3, 2);
  const after = [...listTableBlocks(table, compressor)];
  const lost = before.filter(({ partition, type }) => partition === broken.partition && type === BLOCK_TYPE_DATA);
  assert.equal(after.length, before.length - lost.length);
  assert.deepEqual(
    after.filter(({ damage }) => damage !== undefined).map(({ offset, range }) => [offset, range]),
    [[broken.offset, broken.range]],
  );
  assert.deepEqual(keyRangeOfBlock(table, (lost[0] as TableBlock).offset, compressor), broken.range);
  assert.deepEqual(broken.range.from, (lost[0] as TableBlock).range.from);
  assert.deepEqual(broken.range.to, lost.at(-1)?.range.to);
});

test('a table check reports exactly the damaged blocks, each with its key range', () => {
  const { world, table } = make(5);
  const blocks = [...listTableBlocks(table, compressor)].filter(({ type }) => type === BLOCK_TYPE_DATA);
  const random = new SimRandom(9);
  const broken = blocks.filter(() => random.chance(0.2));
  for (const { offset, storedBytes } of broken) world.disk.flipBit(TABLE_PATH, offset + random.below(storedBytes), 1);
  const check = new TableIntegrityCheck(table, compressor, SETTINGS);
  for (const bytes of check.steps()) assert.ok(bytes > 0);
  assert.deepEqual(
    check.damaged.map(({ offset, range }) => ({ offset, range })),
    broken.map(({ offset, range }) => ({ offset, range })),
  );
  assert.ok(broken.length > 3 && broken.length < blocks.length);
  assert.equal(check.blocks, [...listTableBlocks(table, compressor)].length);
});
