/** Tests batch numbers above 2^31, which a month of steady writes can reach. Memtables store only their low 32 bits. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LogFile } from '../../src/commit-log/log-file.ts';
import { logSegmentFileName } from '../../src/commit-log/names.ts';
import type { Engine } from '../../src/engine.ts';
import { KEY_PREFIX_BYTES } from '../../src/key.ts';
import { CURSOR_AT_ENTRY } from '../../src/cursor.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

/** Creates a data directory whose next batch number is `firstBatch`. */
function worldAt(firstBatch: number): World {
  const world = new World();
  const file = LogFile.create(world.ports(), logSegmentFileName(1), {
    kind: 'log',
    number: 1,
    previousBytes: 0,
    firstBatch,
  });
  file.publish();
  file.close();
  return world;
}

/** Returns the contents of a new snapshot as `key=value` strings. */
function walk(engine: Engine): string[] {
  const snapshot = engine.snapshots.take();
  const cursor = snapshot.cursor();
  const found: string[] = [];
  for (let code = cursor.seek(new Uint8Array(0), 0, 0); code === CURSOR_AT_ENTRY; code = cursor.next()) {
    const key = cursor.keyBytes.subarray(cursor.keyStart + KEY_PREFIX_BYTES, cursor.keyEnd);
    const value = cursor.recordBytes.subarray(cursor.recordEnd - 3, cursor.recordEnd);
    found.push(`${String.fromCharCode(...key)}=${String.fromCharCode(...value)}`);
  }
  snapshot.close();
  return found.sort();
}

for (const firstBatch of [1, 2 ** 31 + 5, 2 ** 32 - 2, 2 ** 32 + 5, 2 ** 32 + 2 ** 31 + 5]) {
  test(`a snapshot sees the records recovered from the log when log batch numbers start at ${firstBatch}`, async () => {
    const world = worldAt(firstBatch);
    const engine = await world.open();
    assert.equal(engine.openBatch, firstBatch);
    for (const key of ['a', 'b']) {
      put(engine, keyOf(key), recordOf(1, 'old'));
      engine.commitNow();
    }
    assert.deepEqual(walk(engine), ['a=old', 'b=old']);
    world.restart('dropped');
    const again = await world.open();
    assert.equal(readValue(again, 'a'), 'old');
    assert.deepEqual(walk(again), ['a=old', 'b=old'], 'after the restart');
    const snapshot = again.snapshots.take();
    put(again, keyOf('a'), recordOf(2, 'new'));
    again.commitNow();
    const cursor = snapshot.cursor();
    for (let code = cursor.seek(new Uint8Array(0), 0, 0); code === CURSOR_AT_ENTRY; code = cursor.next()) {
      const value = cursor.recordBytes.subarray(cursor.recordEnd - 3, cursor.recordEnd);
      assert.equal(
        String.fromCharCode(...value),
        'old',
        'what was recovered and is written over stays in an open snapshot',
      );
    }
    snapshot.close();
    assert.deepEqual(walk(again), ['a=new', 'b=old']);
  });
}
