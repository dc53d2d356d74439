/**
 * Tests that the most recently flushed memtable, which stays in memory, gives the same results as the SSTables. It
 * serves permanent values, but never tombstones or expiring values, which a compaction may have purged.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DamageError } from '@torc/base/errors';
import { discardDamagedRanges, markKeyRangeDamaged } from '../../src/maintenance/damage.ts';
import type { Engine } from '../../src/engine.ts';
import {
  RECORD_FROM_ACTIVE_MEMTABLE,
  RECORD_FROM_FLUSHED_MEMTABLE,
  RECORD_FROM_TABLES,
  RecordView,
} from '../../src/read/record-view.ts';
import { tableName, tableNumbers } from '../../src/sstable/names.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const HOUR_MS = 3_600_000;

function from(engine: Engine, name: string): number {
  const view = new RecordView();
  engine.withLoaded(() => engine.readForWrite(keyOf(name), view));
  return view.from;
}

async function flushed(): Promise<{ world: World; engine: Engine }> {
  const world = new World({ seed: 1 });
  const engine = await world.open();
  put(engine, keyOf('lives'), recordOf(1, 'old'));
  put(engine, keyOf('expires'), recordOf(2, 'v', world.clock.wallMs() + HOUR_MS));
  put(engine, keyOf('deleted'), recordOf(3));
  await world.scheduler.settle(engine.flush());
  return { world, engine };
}

test('after a flush, values without a TTL are still read from the memtable, and other keys from tables', async () => {
  const { engine } = await flushed();
  assert.equal(engine.isInMemory, false);
  assert.deepEqual(
    ['lives', 'expires', 'deleted'].map((name) => from(engine, name)),
    [RECORD_FROM_FLUSHED_MEMTABLE, RECORD_FROM_TABLES, RECORD_FROM_TABLES],
  );
  assert.equal(readValue(engine, 'lives'), 'old');
});

test('overwriting a key of the last flushed memtable returns the new value, before and after a flush', async () => {
  const { world, engine } = await flushed();
  put(engine, keyOf('lives'), recordOf(4, 'new'));
  assert.equal(from(engine, 'lives'), RECORD_FROM_ACTIVE_MEMTABLE);
  await world.scheduler.settle(engine.flush());
  assert.deepEqual([from(engine, 'lives'), readValue(engine, 'lives')], [RECORD_FROM_FLUSHED_MEMTABLE, 'new']);
  assert.equal(from(engine, 'expires'), RECORD_FROM_TABLES);
});

test('the last flushed memtable does not serve keys of a dropped range', async () => {
  const { world, engine } = await flushed();
  await world.scheduler.settle(engine.dropRanges([{ range: { from: new Uint8Array(0) }, isDue: () => true }]));
  assert.equal(
    engine.withLoaded(() => readValue(engine, 'lives')),
    undefined,
  );
});

test('once a corrupt key range is discarded, its keys are not read from the last flushed memtable', async () => {
  const { world, engine } = await flushed();
  world.disk.flipBit(tableName(tableNumbers(world.names())[0] as number), 100, 3);
  let damage: unknown;
  try {
    from(engine, 'expires');
  } catch (error) {
    damage = error;
  }
  assert.ok(damage instanceof DamageError);
  await world.scheduler.settle(markKeyRangeDamaged(engine, damage));
  assert.equal(readValue(engine, 'lives'), 'old', 'the memory has it still');
  await world.scheduler.settle(discardDamagedRanges(engine, () => true));
  assert.equal(
    engine.withLoaded(() => readValue(engine, 'lives')),
    undefined,
  );
});

test('the last flushed memtable is no longer kept for reads once two newer ones await flushing', async () => {
  const { engine } = await flushed();
  const { memtables } = engine.parts;
  assert.notEqual(memtables.lastFlushed, undefined);
  const at = { logFloor: 1, state: new Map(), counts: new Map() };
  memtables.freeze(at);
  assert.notEqual(memtables.lastFlushed, undefined, 'one active, one frozen, one kept');
  memtables.freeze(at);
  assert.equal(memtables.lastFlushed, undefined);
});
