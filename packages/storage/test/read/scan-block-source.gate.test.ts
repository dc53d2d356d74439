/** Scans several sorted runs through read-ahead windows. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError, DiskError } from '@torc/base/errors';
import { SimRandom } from '@torc/sim/random';
import { CURSOR_AT_END, CURSOR_NEEDS_DISK_READ } from '../../src/cursor.ts';
import type { Engine } from '../../src/engine.ts';
import { ScanBlockSource } from '../../src/read/scan-block-source.ts';
import { keyOf, put, recordOf, World } from '../support/world.ts';

const RUNS = 2;
const KEYS_A_RUN = 600;

async function stored(): Promise<{ world: World; engine: Engine }> {
  const world = new World();
  const engine = await world.open({ blockBytes: 4096, memtableBytes: 1 << 24, tableBytes: 1 << 24 });
  const random = new SimRandom('values');
  for (let n = 0; n < RUNS * KEYS_A_RUN; n += 1) {
    const value = Array.from({ length: 1000 }, () => String.fromCharCode(33 + random.below(90))).join('');
    put(engine, keyOf(`key ${n}`), recordOf(n + 1, value));
    if ((n + 1) % KEYS_A_RUN === 0) await world.scheduler.settle(engine.flush());
  }
  return { world, engine };
}

/** Returns all records, and the number of windows that were read. */
async function scan(
  engine: Engine,
  readsAhead: boolean,
  options = {},
): Promise<{ records: string[]; windows: number }> {
  const blocks = readsAhead ? new ScanBlockSource(engine.parts.blocks, engine.parts.compressor, options) : undefined;
  const snapshot = engine.snapshots.take();
  const cursor = snapshot.cursor(undefined, blocks);
  const records: string[] = [];
  let windows = 0;
  for (;;) {
    const code = records.length === 0 ? cursor.seek(new Uint8Array(0), 0, 0) : cursor.next();
    if (code === CURSOR_AT_END) break;
    if (code !== CURSOR_NEEDS_DISK_READ) {
      records.push(Buffer.from(cursor.recordBytes.subarray(cursor.recordStart, cursor.recordEnd)).toString('latin1'));
    } else if (cursor.wants !== undefined && (await blocks?.load(cursor.wants)) === true) windows += 1;
    else await engine.provide(cursor);
  }
  snapshot.close();
  return { records, windows };
}

/** Runs `change` on the result of every read that is larger than a block. */
function onWindows({ parts }: Engine, change: (window: Uint8Array) => void): void {
  for (const { table } of parts.versionSet.current.runs.flatMap(({ tables }) => tables)) {
    const read = table.file.readLater.bind(table.file);
    table.file.readLater = async (into, start, length, position) => {
      const count = await read(into, start, length, position);
      if (length > 65_536) change(into);
      return count;
    };
  }
}

test('a scan with read-ahead returns the same records using a few large reads', async () => {
  const { world, engine } = await stored();
  const { records, windows } = await world.scheduler.settle(scan(engine, true));
  assert.equal(records.length, RUNS * KEYS_A_RUN);
  assert.deepEqual(records, (await world.scheduler.settle(scan(engine, false))).records);
  assert.ok(windows >= 2 * RUNS && windows <= 5 * RUNS, `${windows} windows`);
});

test('a scan that prefers inline reads uses windows only while it may not block', async (t) => {
  const { world, engine } = await stored();
  for (const mayBlock of [true, false]) {
    t.mock.getter(engine.parts.blocks, 'mayBlock', () => mayBlock);
    const { records, windows } = await world.scheduler.settle(scan(engine, true, { prefersInline: true }));
    assert.deepEqual([records.length, windows === 0], [RUNS * KEYS_A_RUN, mayBlock]);
  }
});

test('if a read-ahead window cannot be read, its blocks are read one by one', async () => {
  const { world, engine } = await stored();
  onWindows(engine, () => {
    throw new DiskError('io', 'table', 'a bad sector');
  });
  const { records, windows } = await world.scheduler.settle(scan(engine, true));
  assert.deepEqual([records.length, windows], [RUNS * KEYS_A_RUN, 0]);
});

test('a damaged block in a read-ahead window is reported', async () => {
  const { world, engine } = await stored();
  const reported: DamageError[] = [];
  engine.parts.blocks.onDamage = (error) => reported.push(error);
  onWindows(engine, (window) => window.fill(0, 10_000, 10_010));
  await assert.rejects(world.scheduler.settle(scan(engine, true)), DamageError);
  assert.equal(reported.length, 1);
});
