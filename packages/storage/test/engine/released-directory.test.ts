/**
 * Tests data directories written by release ec3adf9, after a clean stop and after a kill. They must open with all data,
 * also after the current release has written to them. In the fixture of the killed node, the log's preallocated zeros
 * are trimmed to 3 KiB.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Engine } from '../../src/engine.ts';
import { STATE_VERSION_VECTOR_ACTOR_ID, STATE_BOOT_COUNT } from '../../src/state-variable-ids.ts';
import { worldFromFixture } from '../support/directory.ts';
import { keyOf, put, recordOf, readRecord, readValue } from '../support/world.ts';

/** The fixture's SSTable has `BIG_KEYS` keys with values of `BIG_BYTES` bytes. */
const BIG_KEYS = 27;
const BIG_BYTES = 40_000;
const TIMED_UNTIL_MS = 4_000_000_000_000;

function check(engine: Engine): void {
  const values = Object.fromEntries(
    ['early', 'changed', 'deleted', 'counted', 'timed', 'gone', 'last'].map((key) => [key, readValue(engine, key)]),
  );
  assert.deepEqual(values, {
    early: '1',
    changed: 'new',
    deleted: undefined,
    counted: '42',
    timed: '1',
    gone: undefined,
    last: '1',
  });
  assert.equal(readRecord(engine, keyOf('timed'))?.siblings[0]?.expiresAtMs, TIMED_UNTIL_MS);
  assert.equal(readValue(engine, keyOf('other', 1)), 'bucket');
  for (let n = 1; n <= BIG_KEYS; n += 1) {
    assert.equal(readValue(engine, `big:${n}`), 'x'.repeat(BIG_BYTES), `big:${n}`);
  }
  assert.deepEqual([engine.valueCount(0), engine.valueCount(1)], [BIG_KEYS + 5, 1]);
  assert.deepEqual([engine.state(STATE_VERSION_VECTOR_ACTOR_ID), engine.state(STATE_BOOT_COUNT)], [1, 1]);
}

for (const how of ['stopped', 'killed']) {
  test(`a data directory of an earlier release (ec3adf9, ${how}) opens with all data and accepts writes`, async () => {
    const world = worldFromFixture(`ec3adf9/${how}`);
    const first = await world.open();
    check(first);
    assert.deepEqual([first.recovery.tables, first.recovery.cutBytes, first.recovery.gaps], [1, 0, []]);
    await world.scheduler.settle(first.close());
    world.restart('dropped');
    const second = await world.open();
    check(second);
    await world.scheduler.settle(second.flush());
    await world.scheduler.settle(second.compact());
    put(second, keyOf('written', 3), recordOf(1, 'later'));
    second.commitNow();
    world.restart('dropped');
    const third = await world.open();
    check(third);
    assert.equal(readValue(third, keyOf('written', 3)), 'later');
  });
}
