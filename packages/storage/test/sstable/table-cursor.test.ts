/** Tests the SSTable cursor: which blocks it retains, how often it requests blocks, and edge cases of key search. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRecord, RECORD_HEADER_BYTES } from '@torc/base/record/codec';
import { SimRandom } from '@torc/sim/random';
import { CURSOR_AT_END, CURSOR_AT_ENTRY, CURSOR_NEEDS_DISK_READ } from '../../src/cursor.ts';
import { keyText } from '../../src/inspect/key-text.ts';
import { TableIntegrityCheck } from '../../src/inspect/table-check.ts';
import { compareKeys } from '../../src/key.ts';
import type { BlockSource } from '../../src/sstable/block-source.ts';
import {
  encodeStub,
  isStubEnoughForListing,
  separatorWithStub,
  withStubsOutside,
} from '../../src/sstable/block-stub.ts';
import { TableCursor } from '../../src/sstable/table-cursor.ts';
import {
  compressor,
  type Entry,
  engineKey,
  find,
  EvictingBlockSource,
  loadBlock,
  openTable,
  randomEntries,
  recordOf,
  SETTINGS,
  sortedUnique,
  World,
  writeTable,
} from './table-fixture.ts';

const LIMITS = { entries: 30, dataBytes: 1 << 20 };
const SMALL_BLOCKS = { ...SETTINGS, blockBytes: 500 };

test('a table cursor is at its end before its first seek and after its last entry, until the next seek', () => {
  const world = new World();
  const entries = randomEntries(new SimRandom(1), 20);
  writeTable(world.disk, entries);
  const table = openTable(world.disk);
  const cursor = new TableCursor(table, { peek: (_owner, handle) => loadBlock(table, { owner: table, handle }) });
  assert.equal(cursor.next(), CURSOR_AT_END);
  const { key } = entries.at(-1) as Entry;
  assert.equal(cursor.seek(key, 0, key.length), CURSOR_AT_ENTRY);
  assert.deepEqual([cursor.next(), cursor.next()], [CURSOR_AT_END, CURSOR_AT_END]);
  assert.equal(cursor.seek(key, 0, 0), CURSOR_AT_ENTRY);
  assert.equal(cursor.next(), CURSOR_AT_ENTRY);
});

test('a scan without a cache loads each data block and index block once', () => {
  const world = new World();
  const entries = randomEntries(new SimRandom(2), 200);
  const meta = writeTable(world.disk, entries, SMALL_BLOCKS, LIMITS);
  const table = openTable(world.disk);
  const cursor = new TableCursor(table, { peek: () => undefined });
  const edge = new Uint8Array(7);
  let loads = 0;
  let seen = 0;
  let code = cursor.seek(edge, 0, 7);
  while (code !== CURSOR_AT_END) {
    if (code === CURSOR_NEEDS_DISK_READ) {
      loads += 1;
      cursor.provide(loadBlock(table, cursor.wants));
      if (seen === 0) code = cursor.seek(edge, 0, 7);
    } else seen += 1;
    if (seen > 0) code = cursor.next();
  }
  assert.equal(seen, entries.length);
  assert.equal(loads, meta.blocks + table.partitions);
});

test('a table scan fetches the index block once, not once per data block', () => {
  const world = new World();
  const meta = writeTable(world.disk, randomEntries(new SimRandom(2), 200), { ...SETTINGS, blockBytes: 300 });
  const table = openTable(world.disk);
  let peeks = 0;
  const cursor = new TableCursor(table, {
    peek(_owner, handle) {
      peeks += 1;
      return loadBlock(table, { owner: table, handle });
    },
  });
  cursor.seek(table.meta.firstKey, 0, table.meta.firstKey.length);
  while (cursor.next() === CURSOR_AT_ENTRY);
  assert.ok(meta.blocks > 20);
  assert.equal(peeks, meta.blocks + 2);
});

test('a scan is unaffected when the block source overwrites blocks that it returned earlier', () => {
  const world = new World();
  const entries = randomEntries(new SimRandom(3), 200);
  writeTable(world.disk, entries, SMALL_BLOCKS, LIMITS);
  const table = openTable(world.disk);
  let given: Uint8Array[] = [];
  const cursor = new TableCursor(table, {
    peek(_owner, handle) {
      const block = loadBlock(table, { owner: table, handle });
      given.push(block);
      return block;
    },
  });
  const first = (entries[0] as Entry).key;
  let code = cursor.seek(first, 0, first.length);
  for (const { key, record } of entries) {
    for (const block of given) block.fill(0xee);
    given = [];
    assert.equal(code, CURSOR_AT_ENTRY);
    assert.deepEqual(cursor.keyBytes.slice(cursor.keyStart, cursor.keyEnd), key);
    assert.deepEqual(cursor.recordBytes.slice(cursor.recordStart, cursor.recordEnd), record);
    code = cursor.next();
  }
  assert.equal(code, CURSOR_AT_END);
});

test('a lookup of the absent key abc does not match the prefix-compressed key acc, which has the same suffix', () => {
  const { record } = randomEntries(new SimRandom(4), 1)[0] as Entry;
  const entries = sortedUnique(['aba', 'ac', 'acc', 'b'].map((name) => ({ key: engineKey(`{t}${name}`), record })));
  const world = new World();
  writeTable(world.disk, entries, { ...SETTINGS, filterBitsPerKey: 0 });
  const table = openTable(world.disk);
  const source = new EvictingBlockSource(new SimRandom(1), 0);
  for (const name of ['abc', 'abab', 'ab', 'acb', 'a', 'accc']) {
    assert.equal(find(table, source, engineKey(`{t}${name}`)), undefined, name);
  }
  for (const { key } of entries) assert.ok(find(table, source, key));
});

test('stubs replace large records, except where they would mislead a reader', () => {
  const recordWith = (length: number): Uint8Array => encodeRecord(recordOf(5, 'x'.repeat(length), 77)).slice();
  const [medium, large] = [recordWith(600), recordWith(3000)];
  const siblings = [...recordOf(6).siblings, ...recordOf(5, 'x'.repeat(3000)).siblings];
  const withSiblings = encodeRecord({ vector: [{ actor: 1, since: 5, upto: 6 }], siblings }).slice();
  const imitation = separatorWithStub(engineKey('{t}f'), encodeStub(engineKey('other'), large, 0) as Uint8Array, 0, 0);
  const entries = [
    { key: engineKey('{t}a'), record: recordWith(1) },
    { key: engineKey('{t}b'), record: large, hasStub: true },
    { key: engineKey('{t}c'), record: large },
    { key: engineKey('{t}c\0'), record: large, hasStub: true },
    { key: engineKey('{t}d long'), record: withSiblings, hasStub: true },
    { key: engineKey('{t}e'.padEnd(2000)), record: large },
    { key: imitation, record: medium },
    { key: engineKey('{t}g long'), record: large, hasStub: true },
    { key: engineKey('{t}h'.padEnd(12, '\0')), record: large },
  ];
  const world = new World();
  writeTable(world.disk, entries, SMALL_BLOCKS, { ...LIMITS, entries: 4 });
  const table = openTable(world.disk);
  const whole: BlockSource = { peek: (owner, handle) => loadBlock(table, { owner, handle }) };
  const range = { from: engineKey('{t}b'), to: engineKey('{t}d long') };
  const readers: [source: BlockSource, mayGetStub: (key: Uint8Array, record: Uint8Array) => boolean][] = [
    [whole, () => false],
    [{ ...whole, acceptsStub: isStubEnoughForListing }, (_key, record) => record !== withSiblings],
    [withStubsOutside([range], whole), (key) => compareKeys(key, range.to) >= 0],
  ];
  for (const [source, mayGetStub] of readers) {
    const cursor = new TableCursor(table, source);
    for (const [first, { key: sought }] of entries.entries()) {
      cursor.seek(sought, 0, sought.length);
      for (const { key, record, hasStub } of entries.slice(first)) {
        assert.deepEqual(cursor.keyBytes.slice(0, cursor.keyEnd), key);
        const expected = hasStub === true && mayGetStub(key, record) ? record.slice(0, RECORD_HEADER_BYTES) : record;
        assert.deepEqual(cursor.recordBytes.slice(cursor.recordStart, cursor.recordEnd), expected);
        cursor.next();
      }
    }
  }
  const check = new TableIntegrityCheck(table, compressor, SETTINGS);
  Array.from(check.steps());
  assert.deepEqual([check.damaged, check.disagreements()], [[], []]);
});

test('a separator with a stub is displayed as a position', () => {
  const key = engineKey('large');
  const stub = encodeStub(key, encodeRecord(recordOf(5, 'x')), 0) as Uint8Array;
  assert.match(keyText(separatorWithStub(key.subarray(0, 4), stub, 0, 0)), /^0:@[0-9a-f]{4}0000$/);
});

test('a large block without a stub is read once for repeated seeks, and not for a seek beyond its key', () => {
  const random = new SimRandom(3);
  const value = Buffer.from(Array.from({ length: 1_100_000 }, () => random.below(128))).toString();
  const [before, large, beyond] = [engineKey('{t}a'), engineKey('{t}b'.padEnd(2000)), engineKey('{t}c')];
  const world = new World();
  writeTable(world.disk, [
    { key: large, record: encodeRecord(recordOf(5, value)).slice() },
    { key: engineKey('{t}z long'), record: encodeRecord(recordOf(5, 'x')).slice() },
  ]);
  const table = openTable(world.disk);
  let largeReads = 0;
  const cursor = new TableCursor(table, {
    peek(owner, handle) {
      largeReads += Number(handle.storedBytes > value.length / 2);
      return loadBlock(table, { owner, handle });
    },
  });
  for (const key of [beyond, before, before, large]) assert.equal(cursor.seek(key, 0, key.length), CURSOR_AT_ENTRY);
  assert.equal(largeReads, 1);
  assert.equal(
    Buffer.from(cursor.recordBytes.subarray(cursor.recordEnd - value.length, cursor.recordEnd)).toString(),
    value,
  );
});
