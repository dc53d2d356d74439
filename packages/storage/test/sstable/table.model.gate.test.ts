/** Compares SSTable lookups, scans and seeks with sorted arrays, using block sources that evict blocks at random. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { CURSOR_AT_END, CURSOR_AT_ENTRY, CURSOR_NEEDS_DISK_READ, type CursorResultCode } from '../../src/cursor.ts';
import { INDEX_PARTITION_LIMITS } from '../../src/sstable/limits.ts';
import { TableCursor } from '../../src/sstable/table-cursor.ts';
import type { TableMeta, TableSettings } from '../../src/sstable/table-meta.ts';
import type { Table } from '../../src/sstable/table.ts';
import {
  compareKeys,
  type Entry,
  engineKey,
  find,
  EvictingBlockSource,
  loadBlock,
  TABLE_NUMBER,
  openTable,
  randomEntries,
  SETTINGS,
  writeTable,
  World,
} from './table-fixture.ts';

interface Shape {
  readonly count: number;
  readonly settings: TableSettings;
  readonly partitionEntries: number;
  readonly partitionBytes: number;
}

function randomShape(random: SimRandom): Shape {
  return {
    count: 1 + random.below(random.pick([3, 40, 300])),
    settings: {
      ...SETTINGS,
      blockBytes: random.pick([1, 100, 700, 4096]),
      filterBitsPerKey: random.pick([0, 2.5, 10]),
      codec: random.pick([0, 1] as const),
    },
    partitionEntries: random.pick([1, 7, 50, 16384]),
    partitionBytes: random.pick([300, 1 << 20]),
  };
}

/** Returns an existing key, or a slight variation of one. */
function probeKey(random: SimRandom, entries: readonly Entry[]): Uint8Array {
  const { key } = random.pick(entries);
  switch (random.below(6)) {
    case 0:
      return key.slice(0, Math.max(6, key.length - 1 - random.below(3)));
    case 1:
      return Uint8Array.from([...key, random.below(256)]);
    case 2: {
      const changed = key.slice();
      changed[random.below(key.length)] = random.below(256);
      return changed;
    }
    case 3:
      return engineKey(`absent ${random.below(1000)}`, random.pick([0, 1, 2, 0xffff]));
    default:
      return key;
  }
}

function lowerBound(entries: readonly Entry[], key: Uint8Array): number {
  let at = 0;
  while (at < entries.length && compareKeys((entries[at] as Entry).key, key) < 0) at += 1;
  return at;
}

/** Drives a cursor, loading blocks as needed, and tracks the index in the model at which the cursor should be. */
class Walk {
  readonly #cursor: TableCursor;
  readonly #table: Table;
  readonly #entries: readonly Entry[];
  readonly #source: EvictingBlockSource;
  readonly #random: SimRandom;
  #givesUp = true;
  at = -1;

  constructor(table: Table, entries: readonly Entry[], source: EvictingBlockSource, random: SimRandom) {
    this.#cursor = new TableCursor(table, source);
    this.#table = table;
    this.#entries = entries;
    this.#source = source;
    this.#random = random;
  }

  step(): void {
    const kind = this.#random.below(10);
    const key = probeKey(this.#random, this.#entries);
    if (kind < 2) this.#go(() => this.#cursor.seek(key, 0, key.length), lowerBound(this.#entries, key));
    else this.#go(() => this.#cursor.next(), this.at < 0 ? -1 : this.at + 1);
  }

  /** Iterates over the whole table. */
  all(): void {
    this.#givesUp = false;
    const first = engineKey(new Uint8Array(0), 0).fill(0);
    this.#go(() => this.#cursor.seek(first, 0, first.length), 0);
    for (let i = 1; i <= this.#entries.length; i += 1) this.#go(() => this.#cursor.next(), i);
  }

  #go(call: () => CursorResultCode, to: number): void {
    let code = call();
    for (let loads = 0; code === CURSOR_NEEDS_DISK_READ; loads += 1) {
      assert.ok(loads < 4, 'each block is wanted once');
      const block = loadBlock(this.#table, this.#cursor.wants);
      if (this.#random.chance(0.5)) this.#source.blocks.set(this.#cursor.wants?.handle.offset ?? 0, block);
      // Occasionally abandon the call. The cursor has not moved, so `next` must return the entry after the current one.
      if (this.at >= 0 && this.#givesUp && this.#random.chance(0.1)) {
        this.#go(() => this.#cursor.next(), this.at + 1);
        return;
      }
      this.#cursor.provide(block);
      code = call();
    }
    const expected = this.#entries[to];
    this.at = expected === undefined ? -1 : to;
    assert.equal(code, expected === undefined ? CURSOR_AT_END : CURSOR_AT_ENTRY);
    if (expected !== undefined) this.#same(expected);
  }

  #same(expected: Entry): void {
    const { keyBytes, keyStart, keyEnd, recordBytes, recordStart, recordEnd } = this.#cursor;
    assert.deepEqual(keyBytes.slice(keyStart, keyEnd), expected.key);
    assert.deepEqual(recordBytes.slice(recordStart, recordEnd), expected.record);
  }
}

function checkMeta(meta: TableMeta, entries: readonly Entry[]): void {
  assert.equal(meta.number, TABLE_NUMBER);
  assert.equal(meta.entries, entries.length);
  assert.deepEqual(meta.firstKey, entries[0]?.key);
  assert.deepEqual(meta.lastKey, entries.at(-1)?.key);
  assert.equal(
    meta.recordBytes,
    entries.reduce((sum, { record }) => sum + record.length, 0),
  );
}

test('lookups, seeks and scans of random tables match a sorted array', () => {
  for (let seed = 0; seed < 120; seed += 1) {
    const random = new SimRandom(seed);
    const shape = randomShape(random);
    const entries = randomEntries(random, shape.count);
    const world = new World({ seed, faults: { shortWrites: 0.3 } });
    const limits = { entries: shape.partitionEntries, dataBytes: shape.partitionBytes };
    const meta = writeTable(world.disk, entries, shape.settings, limits);
    checkMeta(meta, entries);
    const table = openTable(world.disk);
    assert.deepEqual(table.meta, meta);
    const source = new EvictingBlockSource(random, random.pick([0, 0.3]));
    for (let n = 0; n < 60; n += 1) {
      const key = probeKey(random, entries);
      const expected = entries.find((entry) => compareKeys(entry.key, key) === 0);
      const found = find(table, source, key);
      assert.deepEqual(found?.recordBytes.slice(found.recordStart, found.recordEnd), expected?.record, `seed ${seed}`);
    }
    for (const chance of [0, 0.3, 1]) {
      const walk = new Walk(table, entries, new EvictingBlockSource(random, chance), random);
      for (let n = 0; n < 60; n += 1) walk.step();
    }
    new Walk(table, entries, new EvictingBlockSource(random, 1), random).all();
    table.close();
  }
});

test('a large table is split into index partitions of 4,096 entries, each with its own filter', () => {
  const entries = randomEntries(new SimRandom(5), 60_000, 4);
  const world = new World();
  const meta = writeTable(world.disk, entries);
  const table = openTable(world.disk);
  assert.equal(table.partitions, Math.ceil(entries.length / INDEX_PARTITION_LIMITS.entries));
  assert.ok(table.partitions > 2);
  assert.ok(table.pinnedBytes < 1000, 'only the top index stays in memory');
  const perKey = (meta.filterBytes * 8) / entries.length;
  assert.ok(perKey > 10 && perKey < 10.1);
  const source = new EvictingBlockSource(new SimRandom(1), 0);
  for (let i = 0; i < entries.length; i += 499) assert.ok(find(table, source, (entries[i] as Entry).key));
  assert.ok(source.blocks.size < meta.blocks);
});

test('a new index partition starts when the data blocks of the current one reach the size limit', () => {
  const random = new SimRandom(6);
  const entries = randomEntries(random, 400, 100_000);
  const world = new World();
  const meta = writeTable(world.disk, entries);
  const table = openTable(world.disk);
  const wanted = meta.recordBytes / INDEX_PARTITION_LIMITS.dataBytes;
  assert.ok(
    table.partitions > 1 && Math.abs(table.partitions - wanted) <= 1 + wanted / 20,
    `${table.partitions} of ${wanted}`,
  );
});
