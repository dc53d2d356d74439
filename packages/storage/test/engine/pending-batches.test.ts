/**
 * Tests that a read of a replicated record waits for other replicas to confirm it, even if it is locally durable or
 * flushed.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Engine } from '../../src/engine.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { keyOf, put, recordOf, World } from '../support/world.ts';

function pendingOf(engine: Engine, key: string): number {
  const view = new RecordView();
  assert.ok(engine.withLoaded(() => engine.read(keyOf(key), view)));
  return view.pendingBatch;
}

test('a key stays marked as uncommitted, even after a flush, until its last write is replicated', async () => {
  const world = new World();
  const engine = await world.open();
  const agreed = { agreedBatch: engine.durableBatch };
  engine.pending.waitFor(agreed);
  put(engine, keyOf('a'), recordOf(1, 'v'));
  const first = engine.openBatch;
  await world.turn();
  assert.ok(engine.durableBatch >= first);
  assert.equal(pendingOf(engine, 'a'), first);
  await world.scheduler.settle(engine.flush());
  assert.ok(pendingOf(engine, 'a') >= first, 'it is in a table, and no more agreed on than before');
  put(engine, keyOf('b'), recordOf(2, 'v'));
  agreed.agreedBatch = engine.openBatch - 1;
  assert.equal(pendingOf(engine, 'a'), 0);
  assert.equal(pendingOf(engine, 'b'), engine.openBatch);
});

test('a write made from a pre-commit hook becomes part of the batch being committed', async () => {
  const world = new World();
  const engine = await world.open();
  const told: number[] = [];
  engine.beforeBatch(() => {
    told.push(engine.openBatch);
    put(engine, keyOf('mark'), recordOf(told.length, `${engine.openBatch}`));
    // `setState` makes a value durable immediately. Calling it here must not invoke this callback again.
    if (told.length === 2) engine.setState(200, 1);
  });
  put(engine, keyOf('a'), recordOf(1, 'v'));
  const first = engine.openBatch;
  engine.commitNow();
  assert.deepEqual(told, [first]);
  assert.equal(engine.openBatch, first + 1);
  put(engine, keyOf('a'), recordOf(2, 'w'));
  await world.turn();
  assert.deepEqual(told, [first, first + 1]);
  world.restart('dropped');
  const again = await world.open();
  const view = new RecordView();
  assert.ok(again.read(keyOf('mark'), view));
  assert.equal(String.fromCharCode(view.bytes[view.end - 1] as number), String(first + 1).at(-1));
});
