/**
 * Tests the SSTable writer and reader under disk errors. Also tests the writer's input checks, write sizes, syncs and
 * file names.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DiskError } from '@torc/base/errors';
import type { Disk, DiskFile } from '@torc/base/ports/disk';
import type { OperationKind } from '@torc/sim/disk/faults';
import { SimRandom } from '@torc/sim/random';
import { readBlockAsync } from '../../src/sstable/block-io.ts';
import { MIN_TABLE_FILE_WRITE_BYTES } from '../../src/sstable/limits.ts';
import { tableName, tableNumbers } from '../../src/sstable/names.ts';
import type { BlockRequest } from '../../src/cursor.ts';
import { TableLookup } from '../../src/sstable/table-lookup.ts';
import { TableWriter } from '../../src/sstable/table-writer.ts';
import {
  compressor,
  engineKey,
  type Entry,
  TABLE_FILE,
  find,
  EvictingBlockSource,
  hashOf,
  openTable,
  TABLE_PATH,
  randomEntries,
  SETTINGS,
  writeTable,
  World,
} from './table-fixture.ts';

const ENTRIES = randomEntries(new SimRandom(3), 2000, 600);

function write(world: World): 'written' | 'failed' {
  let writer: TableWriter | undefined;
  try {
    writer = new TableWriter({ disk: world.disk, compressor }, TABLE_FILE, SETTINGS);
    for (const { key, record } of ENTRIES) writer.add(key, 0, key.length, record, 0, record.length);
    writer.finish();
    return 'written';
  } catch (error) {
    if (!(error instanceof DiskError)) throw error;
    writer?.abandon();
    return 'failed';
  }
}

test('a disk error in any create, write or sync call fails the table writer and leaves no file', () => {
  for (const kind of ['create', 'write', 'sync'] as const satisfies readonly OperationKind[]) {
    let failures = 0;
    for (let nth = 1; ; nth += 1) {
      const world = new World();
      world.disk.faults.failNth(kind, nth, kind === 'write' ? 'full' : 'io');
      if (write(world) === 'written') break;
      failures += 1;
      assert.deepEqual(world.names(), [], `${kind} ${nth}`);
    }
    assert.ok(failures >= (kind === 'write' ? 2 : 1), `${kind} failed ${failures} times`);
  }
});

test('a finished table survives a power failure intact, despite short writes', () => {
  const world = new World({ faults: { shortWrites: 1 } });
  assert.equal(write(world), 'written');
  world.disk.syncDirectory('');
  world.disk = world.disk.restart('dropped');
  const table = openTable(world.disk);
  const source = new EvictingBlockSource(new SimRandom(1), 0);
  for (const { key, record } of ENTRIES) {
    const found = find(table, source, key);
    assert.deepEqual(found?.recordBytes.slice(found.recordStart, found.recordEnd), record);
  }
});

test('an I/O error while reading a table throws a DiskError, not a DamageError', async () => {
  const world = new World();
  writeTable(world.disk, ENTRIES.slice(0, 10));
  for (const [kind, times] of [
    ['open', 1],
    ['size', 1],
    ['read', 4],
  ] as const) {
    for (let nth = 1; nth <= times; nth += 1) {
      world.disk.faults.failNth(kind, nth);
      assert.throws(() => openTable(world.disk), DiskError);
    }
  }
  const table = openTable(world.disk);
  const { key } = ENTRIES[4] as Entry;
  const lookup = new TableLookup().pointAt(key, 0, key.length, hashOf(key));
  table.find(lookup, { peek: () => undefined });
  const { handle } = lookup.wants as BlockRequest;
  world.disk.faults.failNth('read');
  await assert.rejects(world.scheduler.settle(readBlockAsync(table.file, table, handle, compressor)), DiskError);
  assert.ok((await world.scheduler.settle(readBlockAsync(table.file, table, handle, compressor))).length > 0);
});

test('the table writer writes at least 256 KiB at a time, except at the end', () => {
  const world = new World();
  const lengths: number[] = [];
  const counting: Pick<Disk, 'create'> = {
    create(path: string): DiskFile {
      const file = world.disk.create(path);
      const writeNow = file.writeNow.bind(file);
      file.writeNow = (from, start, length, position) => {
        lengths.push(length);
        return writeNow(from, start, length, position);
      };
      return file;
    },
  };
  const meta = writeTable(counting as Disk, ENTRIES);
  assert.ok(lengths.length > 1);
  for (const length of lengths.slice(0, -1)) assert.ok(length >= MIN_TABLE_FILE_WRITE_BYTES);
  assert.equal(
    lengths.reduce((sum, length) => sum + length, 0),
    meta.fileBytes,
  );
});

test('the table writer rejects unsorted keys, invalid entry sizes and an empty table', () => {
  const world = new World();
  const writer = new TableWriter({ disk: world.disk, compressor }, TABLE_FILE, SETTINGS);
  assert.throws(() => writer.finish(), { name: 'InvariantError' });
  const { record } = ENTRIES[0] as Entry;
  const add = (key: Uint8Array, bytes = record): void => writer.add(key, 0, key.length, bytes, 0, bytes.length);
  add(engineKey('b', 1));
  for (const key of [engineKey('b', 1), engineKey('b', 0), engineKey('b', 1).slice(0, 6), new Uint8Array(5)]) {
    assert.throws(() => add(key), { name: 'InvariantError' });
  }
  assert.throws(() => add(engineKey('b', 2), new Uint8Array(31)), { name: 'InvariantError' });
  assert.throws(() => add(new Uint8Array(64 * 1024 + 17).fill(255)), { name: 'InvariantError' });
  writer.abandon();
  assert.deepEqual(world.names(), []);
  const senseless = new TableWriter({ disk: world.disk, compressor }, TABLE_FILE, SETTINGS);
  senseless.add(engineKey('b'), 0, 7, new Uint8Array(40).fill(255), 0, 40);
  assert.throws(() => senseless.finish(), { name: 'InvariantError' }, 'stamps that no reader would take');
});

test('keys of the maximum size and records larger than the write buffer can be read back', () => {
  const world = new World();
  const long = new Uint8Array(64 * 1024 + 16).fill(0x61);
  const longer = long.slice().fill(0x62, long.length - 1);
  const { record } = ENTRIES[0] as Entry;
  const big = new Uint8Array(3 * 1024 * 1024).fill(7);
  big.set(record);
  const entries = [long, longer].map((key, i) => ({ key, record: i === 0 ? big : record }));
  writeTable(world.disk, [{ key: engineKey('first'), record }, ...entries]);
  const table = openTable(world.disk);
  for (const { key, record } of entries) {
    const found = find(table, new EvictingBlockSource(new SimRandom(1), 0), key);
    assert.equal(found?.recordEnd, (found?.recordStart ?? 0) + record.length);
  }
});

test('table metadata records the tombstone count and the timestamp and expiry ranges of the records', () => {
  const world = new World();
  const meta = writeTable(world.disk, ENTRIES);
  const flags = ENTRIES.filter(({ record }) => ((record[1] as number) & 1) === 1).length;
  const view = (record: Uint8Array, at: number): number =>
    Number(new DataView(record.buffer, record.byteOffset).getBigUint64(at, true));
  const stamps = ENTRIES.map(({ record }) => view(record, 16));
  const expiries = ENTRIES.map(({ record }) => view(record, 24)).filter((ms) => ms > 0);
  assert.deepEqual(
    [meta.parts, meta.tombstones, meta.lowStamp, meta.highStamp, meta.expiring, meta.lowExpiryMs, meta.highExpiryMs],
    [0, flags, Math.min(...stamps), Math.max(...stamps), expiries.length, Math.min(...expiries), Math.max(...expiries)],
  );
  assert.equal(meta.fileBytes, world.disk.inspect().find(({ path }) => path === TABLE_PATH)?.sizeBytes);
});

test('table file names encode their number, and malformed names are ignored', () => {
  assert.equal(tableName(12), 'table-0000000012');
  const names = [tableName(12), tableName(3), `${tableName(4)}.tmp`, 'table-', 'table-00000000x1', 'table-0000000000'];
  assert.deepEqual(tableNumbers(names), [3, 12]);
});
