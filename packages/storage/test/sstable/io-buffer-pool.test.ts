/** Tests the pool of large I/O buffers: table writers and readers return their buffer, and it is reused. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { encodeRecord } from '@torc/base/record/codec';
import { SimRandom } from '@torc/sim/random';
import { CURSOR_AT_END } from '../../src/cursor.ts';
import { ReadAhead } from '../../src/jobs/read-ahead.ts';
import { IO_BUFFER_BYTES, IoBufferPool } from '../../src/sstable/io-buffer-pool.ts';
import { TableCursor } from '../../src/sstable/table-cursor.ts';
import { TableWriter } from '../../src/sstable/table-writer.ts';
import {
  compressor,
  engineKey,
  TABLE_FILE,
  openTable,
  TABLE_PATH,
  randomEntries,
  recordOf,
  SETTINGS,
  World,
} from './table-fixture.ts';

const NO_KEY = new Uint8Array(0);
const ENTRIES = randomEntries(new SimRandom(7), 3000, 400);

/** Writes a table. If `largeBytes` is positive, the last record has a value of that size. */
function write(bufferPool: IoBufferPool, world: World, end: 'finish' | 'abandon', largeBytes = 0): void {
  const writer = new TableWriter({ disk: world.disk, compressor, bufferPool }, TABLE_FILE, { ...SETTINGS, codec: 0 });
  assert.equal(bufferPool.spares, 0, 'the one piece is in use');
  for (const { key, record } of ENTRIES) writer.add(key, 0, key.length, record, 0, record.length);
  if (largeBytes > 0) {
    const key = engineKey('large', 65_535);
    const record = recordOf(1, new Uint8Array(largeBytes));
    const bytes = encodeRecord(record);
    writer.add(key, 0, key.length, bytes, 0, bytes.length);
  }
  writer[end]();
  writer.abandon();
  assert.equal(bufferPool.spares, 1);
}

function fileOf(world: World): Uint8Array {
  const file = world.disk.open(TABLE_PATH);
  const bytes = new Uint8Array(file.sizeBytes());
  file.readNow(bytes, 0, bytes.length, 0);
  file.close();
  return bytes;
}

test('a table written through a reused buffer is identical to one written through a fresh buffer', () => {
  const fresh = new World();
  write(new IoBufferPool(), fresh, 'finish');
  const bufferPool = new IoBufferPool();
  bufferPool.give(new Uint8Array(IO_BUFFER_BYTES).fill(0xdb));
  write(bufferPool, new World(), 'abandon');
  const world = new World();
  write(bufferPool, world, 'finish');
  assert.deepEqual(fileOf(world), fileOf(fresh));
});

test('a writer returns its pooled buffer after writing a block that is larger than the buffer', () => {
  const bufferPool = new IoBufferPool();
  const world = new World();
  write(bufferPool, world, 'finish', 3 * IO_BUFFER_BYTES);
  assert.ok(fileOf(world).length > IO_BUFFER_BYTES);
});

test('a read-ahead reader takes a pooled buffer when a scan starts and returns it on release, for every scan', () => {
  const bufferPool = new IoBufferPool();
  const world = new World();
  write(bufferPool, world, 'finish');
  const table = openTable(world.disk);
  const reader = new ReadAhead(table, compressor, NO_OP_PROBE, bufferPool);
  assert.equal(bufferPool.spares, 1);
  for (let round = 0; round < 2; round += 1) {
    const cursor = new TableCursor(table, reader);
    let count = 0;
    for (let code = cursor.seek(NO_KEY, 0, 0); code !== CURSOR_AT_END; code = cursor.next()) count += 1;
    assert.equal(count, ENTRIES.length);
    assert.equal(bufferPool.spares, 0);
    reader.release();
    reader.release();
    assert.equal(bufferPool.spares, 1);
  }
  table.close();
});

test('the pool keeps at most 8 buffers, and rejects a duplicate or a buffer of the wrong size', () => {
  const bufferPool = new IoBufferPool();
  const taken = Array.from({ length: 20 }, () => bufferPool.take());
  assert.equal(new Set(taken).size, 20);
  assert.throws(() => bufferPool.give(new Uint8Array(IO_BUFFER_BYTES - 1)), /whole and only once/);
  for (const piece of taken) bufferPool.give(piece);
  assert.equal(bufferPool.spares, 8);
  assert.throws(() => bufferPool.give(taken[0] as Uint8Array), /whole and only once/);
});
