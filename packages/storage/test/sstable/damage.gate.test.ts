/** Tests that reading a corrupt SSTable gives the correct result or a `DamageError`, and never hangs. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { writeU32 } from '@torc/base/bytes';
import { DamageError } from '@torc/base/errors';
import type { Compressor } from '@torc/base/ports/compressor';
import { SimRandom } from '@torc/sim/random';
import { BoundedCursor } from '../../src/read/bounded-cursor.ts';
import { CURSOR_AT_END, CURSOR_NEEDS_DISK_READ } from '../../src/cursor.ts';
import { checkBlock } from '../../src/sstable/block-io.ts';
import type { BlockHandle, TableIdentity, BlockSource } from '../../src/sstable/block-source.ts';
import { MAX_RAW_BLOCK_BYTES } from '../../src/sstable/limits.ts';
import { listTableBlocks } from '../../src/sstable/table-blocks.ts';
import { TableCursor } from '../../src/sstable/table-cursor.ts';
import {
  BLOCK_TYPE_DATA,
  BLOCK_TYPE_INDEX,
  BLOCK_TRAILER_BYTES,
  checksumSeedForOffset,
  writeBlockTrailer,
} from '../../src/sstable/table-format.ts';
import { TableLookup } from '../../src/sstable/table-lookup.ts';
import type { TableSettings } from '../../src/sstable/table-meta.ts';
import { Table } from '../../src/sstable/table.ts';
import { overlapsKeyInterval } from '../../src/version/key-ranges.ts';
import {
  compressor,
  engineKey,
  type Entry,
  find,
  EvictingBlockSource,
  hashOf,
  loadBlock,
  openTable,
  TABLE_PATH,
  randomEntries,
  SETTINGS,
  writeTable,
  World,
} from './table-fixture.ts';

interface Shape {
  readonly entries: number;
  readonly settings: Partial<TableSettings>;
  readonly partitionEntries: number;
}

const SHAPES: readonly Shape[] = [
  { entries: 1, settings: {}, partitionEntries: 100 },
  { entries: 20, settings: { blockBytes: 1000 }, partitionEntries: 100 },
  { entries: 24, settings: { blockBytes: 300 }, partitionEntries: 9 },
  { entries: 30, settings: { blockBytes: 600, codec: 1 }, partitionEntries: 12 },
  { entries: 20, settings: { blockBytes: 600, filterBitsPerKey: 0 }, partitionEntries: 100 },
];

interface Bench {
  readonly world: World;
  readonly entries: readonly Entry[];
  readonly fileBytes: number;
}

function bench({ entries: count, settings, partitionEntries }: Shape, seed: number): Bench {
  const world = new World({ seed });
  const entries = randomEntries(new SimRandom(seed), count);
  const limits = { entries: partitionEntries, dataBytes: 1 << 20 };
  const meta = writeTable(world.disk, entries, { ...SETTINGS, ...settings }, limits);
  return { world, entries, fileBytes: meta.fileBytes };
}

/** Returns the result of `look`, or `'damaged'` if it throws a `DamageError`. */
function damagedOr<T>(look: () => T): T | 'damaged' {
  try {
    return look();
  } catch (error) {
    if (!(error instanceof DamageError)) throw error;
    assert.equal(error.path, TABLE_PATH);
    return 'damaged';
  }
}

/** Looks up each entry's key. Returns the record in hex, `absent` or `damaged` for each. */
function lookups(table: Table, entries: readonly Entry[]): string[] {
  const source = new EvictingBlockSource(new SimRandom(1), 0);
  return entries.map(({ key }) =>
    damagedOr(() => {
      const found = find(table, source, key);
      return found === undefined ? 'absent' : hex(found.recordBytes.subarray(found.recordStart, found.recordEnd));
    }),
  );
}

/** Iterates over the table until its end or the first corrupt block. */
function walk(table: Table, source: BlockSource, max: number): string[] {
  const cursor = new TableCursor(table, source);
  const edge = new Uint8Array(7);
  const lines: string[] = [];
  const end = damagedOr(() => {
    let code = drive(cursor, table, () => cursor.seek(edge, 0, edge.length));
    while (code !== 0) {
      assert.ok(lines.length <= max, 'a walk comes to an end');
      lines.push(hex(cursor.recordBytes.subarray(cursor.recordStart, cursor.recordEnd)));
      code = drive(cursor, table, () => cursor.next());
    }
    return 'end';
  });
  return [...lines, end];
}

function drive(cursor: TableCursor, table: Table, call: () => number): number {
  let code = call();
  for (let loads = 0; code === CURSOR_NEEDS_DISK_READ; loads += 1) {
    assert.ok(loads < 4, 'a call comes to an end');
    cursor.provide(loadBlock(table, cursor.wants));
    code = call();
  }
  return code;
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

function requirePrefix(lines: readonly string[], whole: readonly string[], what: string): boolean {
  if (lines.at(-1) !== 'damaged') {
    assert.deepEqual(lines, whole, what);
    return false;
  }
  assert.deepEqual(lines.slice(0, -1), whole.slice(0, lines.length - 1), what);
  return true;
}

test('any flipped byte of a table is detected on reading, and never yields a wrong result', () => {
  for (const [seed, shape] of SHAPES.entries()) {
    const { world, entries, fileBytes } = bench(shape, seed);
    const records = entries.map(({ record }) => hex(record));
    const forwards = [...records, 'end'];
    for (let offset = 0; offset < fileBytes; offset += 1) {
      const what = `shape ${seed}, byte ${offset}`;
      world.disk.flipBit(TABLE_PATH, offset, offset % 8);
      const table = damagedOr(() => openTable(world.disk));
      if (table !== 'damaged') {
        let noticed = false;
        for (const [i, answer] of lookups(table, entries).entries()) {
          if (answer === 'damaged') noticed = true;
          else assert.equal(answer, records[i], what);
        }
        const never = new EvictingBlockSource(new SimRandom(1), 1);
        requirePrefix(walk(table, never, entries.length), forwards, what);
        assert.ok(noticed, what);
        table.close();
      }
      world.disk.flipBit(TABLE_PATH, offset, offset % 8);
    }
    assert.deepEqual(lookups(openTable(world.disk), entries), records, 'undamaged, it answers');
  }
});

test('a table that is truncated or has trailing bytes is reported as damaged', () => {
  const { world, fileBytes } = bench(SHAPES[2] as Shape, 2);
  const file = world.disk.open(TABLE_PATH);
  file.writeNow(Uint8Array.of(0), 0, 1, fileBytes);
  assert.equal(
    damagedOr(() => openTable(world.disk)),
    'damaged',
  );
  for (let size = fileBytes - 1; size >= 0; size -= 1) {
    file.truncate(size);
    assert.equal(
      damagedOr(() => openTable(world.disk)),
      'damaged',
      `${size} bytes`,
    );
  }
});

/** A block source that corrupts a few bytes of each block after its checksum has been verified. */
class CorruptSource implements BlockSource {
  readonly #table: Table;
  readonly #random: SimRandom;

  constructor(table: Table, random: SimRandom) {
    this.#table = table;
    this.#random = random;
  }

  peek(_owner: TableIdentity, handle: BlockHandle): Uint8Array {
    const block = loadBlock(this.#table, { owner: this.#table, handle }).slice();
    for (let n = this.#random.below(3); n > 0; n -= 1) {
      // Half of the changes hit the last 12 bytes, which hold the fields needed to parse the rest of the block.
      const at = this.#random.chance(0.5)
        ? block.length - 1 - this.#random.below(12)
        : this.#random.below(block.length);
      if (at >= 0) block[at] = this.#random.below(256);
    }
    return block;
  }
}

/** `TORC_ROUNDS` multiplies the number of seeds. */
const SEEDS = 50 * Number(process.env['TORC_ROUNDS'] ?? 1);

test('malformed blocks with valid checksums never cause a crash or a hang', () => {
  let damaged = 0;
  for (let seed = 0; seed < SEEDS; seed += 1) {
    const { world, entries } = bench(SHAPES[seed % SHAPES.length] as Shape, seed);
    const table = openTable(world.disk);
    const source = new CorruptSource(table, new SimRandom(seed));
    const lookup = new TableLookup();
    for (const { key } of entries) {
      const code = damagedOr(() => table.find(lookup.pointAt(key, 0, key.length, hashOf(key)), source));
      if (code === 'damaged') damaged += 1;
    }
    // An entry takes at least three bytes, which bounds the number of entries that even a corrupt table can yield.
    if (walk(table, source, 100_000).at(-1) === 'damaged') damaged += 1;
  }
  assert.ok(damaged > 150);
});

test('a block from another table or another offset fails its checksum', () => {
  const { world } = bench(SHAPES[2] as Shape, 2);
  const table = openTable(world.disk);
  const lookup = new TableLookup();
  const key = table.meta.lastKey;
  assert.equal(
    table.find(lookup.pointAt(key, 0, key.length, hashOf(key)), { peek: () => undefined }),
    CURSOR_NEEDS_DISK_READ,
  );
  const { handle } = lookup.wants as { handle: BlockHandle };
  const bytes = new Uint8Array(handle.storedBytes);
  table.file.readNow(bytes, 0, bytes.length, handle.offset);
  const check = (owner: TableIdentity, at: BlockHandle): unknown =>
    damagedOr(() => checkBlock(bytes, 0, bytes.length, owner, at, compressor).length > 0);
  assert.equal(check(table, handle), true);
  assert.equal(check({ number: 7, path: TABLE_PATH, seed: table.seed ^ 1 }, handle), 'damaged');
  assert.equal(check(table, { ...handle, offset: handle.offset + 1 }), 'damaged');
  assert.equal(check(table, { ...handle, offset: handle.offset + 2 ** 32 }), 'damaged');
  assert.equal(check(table, { ...handle, storedBytes: handle.storedBytes - 1 }), 'damaged');
  assert.equal(
    damagedOr(() => Table.open(world.disk, TABLE_PATH, 8, compressor)),
    'damaged',
    'a table under the number of another',
  );
});

function fail(): never {
  throw new Error('asked');
}

test('a block trailer with a valid checksum but invalid fields is reported as damage', () => {
  const owner = { number: 7, path: TABLE_PATH, seed: 5 };
  const sealed = (codec: number, type: number, rawBytes: number, unpack: Compressor = compressor): unknown => {
    const bytes = new Uint8Array(20 + BLOCK_TRAILER_BYTES);
    writeBlockTrailer(bytes, 0, 20, { codec, type, rawBytes }, checksumSeedForOffset(owner.seed, 64));
    const handle = { offset: 64, storedBytes: bytes.length, type: BLOCK_TYPE_DATA };
    return damagedOr(() => checkBlock(bytes, 0, bytes.length, owner, handle, unpack).length);
  };
  assert.equal(sealed(0, BLOCK_TYPE_DATA, 20), 20);
  assert.equal(sealed(0, BLOCK_TYPE_DATA, 21), 'damaged');
  const never: Compressor = { codecs: [0, 1], compress: fail, decompress: fail };
  assert.throws(() => sealed(1, BLOCK_TYPE_DATA, MAX_RAW_BLOCK_BYTES, never), { message: 'asked' });
  assert.equal(sealed(1, BLOCK_TYPE_DATA, MAX_RAW_BLOCK_BYTES + 1, never), 'damaged');
  assert.equal(sealed(1, BLOCK_TYPE_DATA, 4000), 'damaged', 'it does not decompress');
  assert.equal(sealed(9, BLOCK_TYPE_DATA, 20), 'damaged', 'a codec that is not known');
  assert.equal(sealed(0, 0, 20), 'damaged');
  assert.equal(sealed(0, 6, 20), 'damaged');
  assert.equal(sealed(0, 3, 20), 'damaged', 'an index where data belong');
  const reserved = new Uint8Array(20 + BLOCK_TRAILER_BYTES);
  writeBlockTrailer(
    reserved,
    0,
    20,
    { codec: 0, type: BLOCK_TYPE_DATA, rawBytes: 20 },
    checksumSeedForOffset(owner.seed, 64),
  );
  writeU32(reserved, 20, 0x10000 | (BLOCK_TYPE_DATA << 8));
  const handle = { offset: 64, storedBytes: reserved.length };
  assert.throws(() => checkBlock(reserved, 0, reserved.length, owner, handle, compressor), DamageError);
});

test('a key outside the key range of a table is absent without a disk read', () => {
  const { world, entries } = bench(SHAPES[1] as Shape, 1);
  const table = openTable(world.disk);
  const lookup = new TableLookup();
  for (const key of [engineKey('', 0).fill(0), engineKey('z', 0xffff)]) {
    assert.equal(table.find(lookup.pointAt(key, 0, key.length, hashOf(key)), { peek: () => undefined }), 0);
    assert.equal(lookup.filterVerdict, 'none');
  }
  const { key } = entries[3] as Entry;
  const found = find(table, new EvictingBlockSource(new SimRandom(1), 0), key);
  assert.equal(found?.filterVerdict, 'maybe');
});

test('a cursor skips blocks in a dropped key range without reading them', () => {
  for (const [seed, shape] of SHAPES.entries()) {
    const { world, entries } = bench(shape, seed + 100);
    const table = openTable(world.disk);
    for (const { offset, range, type } of listTableBlocks(table, compressor)) {
      if (type !== BLOCK_TYPE_DATA && type !== BLOCK_TYPE_INDEX) continue;
      const read: number[] = [];
      const source: BlockSource = {
        peek(_owner, handle) {
          read.push(handle.offset);
          if (handle.offset === offset) throw new DamageError(TABLE_PATH, handle.offset, 'it is damaged');
          return loadBlock(table, { owner: table, handle });
        },
      };
      const outside = entries
        .filter(({ key }) => !overlapsKeyInterval(range, key, key))
        .map(({ record }) => hex(record));
      const holes = [range];
      const cursor = new BoundedCursor(new TableCursor(table, source, holes), { from: new Uint8Array(0) }, holes);
      const edge = new Uint8Array(7);
      const lines: string[] = [];
      let code = cursor.seek(edge, 0, 7);
      for (; code !== CURSOR_AT_END; code = cursor.next()) {
        lines.push(hex(cursor.recordBytes.subarray(cursor.recordStart, cursor.recordEnd)));
      }
      assert.deepEqual(lines, outside, `${seed} ${offset}`);
      assert.ok(!read.includes(offset));
      // Without the dropped key range, the cursor reads the corrupt block and reports it.
      assert.equal(walk(table, source, entries.length).at(-1), 'damaged');
    }
  }
});
