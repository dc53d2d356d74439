/**
 * Tests compaction with many sorted runs and little disk space, where single tables are rewritten without their
 * superseded records. Reads must match a map, also for merged records, and after there is space for full compactions
 * again.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRecord } from '@torc/base/record/codec';
import { mergeRecords } from '@torc/base/record/merge';
import type { TorcRecord } from '@torc/base/record/record';
import { recordAfterWrite } from '@torc/base/record/write';
import { SimRandom } from '@torc/sim/random';
import type { Engine } from '../../src/engine.ts';
import { keyOf, put, readRecord, World } from '../support/world.ts';

const SEEDS = 8 * Number(process.env['TORC_ROUNDS'] ?? 1);
const KEYS = Array.from({ length: 150 }, (_, n) => `key ${n}`);

/** Disables compression, so that values take their full size on disk. */
const STORED = { codec: 0, bottomCodec: 0 } as const;

class Held {
  readonly #random: SimRandom;
  readonly #records = new Map<string, TorcRecord>();
  #stamp = 0;

  constructor(random: SimRandom) {
    this.#random = random;
  }

  write(engine: Engine): void {
    const random = this.#random;
    const name = random.pick(KEYS);
    const old = this.#records.get(name);
    const merges = random.chance(0.2);
    const value = new Uint8Array(random.below(1500)).fill(this.#stamp);
    const version = random.chance(0.3) ? { tombstone: true as const, value: new Uint8Array(0) } : { value };
    this.#stamp += 1;
    // A merged write simulates another replica that has seen none of this replica's writes.
    const dot = { actor: merges ? 2 : 1, stamp: this.#stamp };
    const record = recordAfterWrite(merges ? undefined : old, version, dot, { lineageFloor: merges ? this.#stamp : 0 });
    put(engine, keyOf(name), record, { merges });
    this.#records.set(name, merges && old !== undefined ? mergeRecords(old, record) : record);
  }

  check(engine: Engine): void {
    let values = 0;
    for (const name of KEYS) {
      const expected = this.#records.get(name);
      const shown = readRecord(engine, keyOf(name));
      assert.deepEqual(shown && encodeRecord(shown), expected && encodeRecord(expected), name);
      if (expected !== undefined && expected.siblings[0]?.tombstone !== true) values += 1;
    }
    assert.equal(engine.valueCount(0), values);
  }
}

test('compacting single tables on a nearly full disk frees space, and changes no value or key count', async () => {
  let shrunk = 0;
  for (let seed = 1; seed <= SEEDS; seed += 1) {
    const world = new World({ seed });
    const { scheduler, disk, probe } = world;
    const held = new Held(new SimRandom(seed));
    let engine = await world.open({ ...STORED, tierRuns: 1000 });
    for (let run = 0; run < 12; run += 1) {
      for (let n = 0; n < 50; n += 1) held.write(engine);
      await scheduler.settle(engine.flush());
    }
    const before = disk.usedBytes();
    disk.capacityBytes = before + 25_000;
    engine.parts.compactor.setDiskFull(true);
    await scheduler.settle(engine.compact());
    await scheduler.runFor(1000);
    assert.ok(disk.usedBytes() < before);
    held.check(engine);
    shrunk += probe.counts.get('table-shrunk') ?? 0;
    world.restart('dropped');
    world.disk.capacityBytes = Number.POSITIVE_INFINITY;
    engine = await world.open({ ...STORED, tierRuns: 2 });
    await scheduler.settle(engine.compact());
    held.check(engine);
  }
  assert.ok(shrunk > 2 * SEEDS, `${shrunk} tables shrank`);
});
