/**
 * Fills a small disk until writes are refused, and then deletes every second value. Writes must resume and keep
 * working. Compactions must not use the space that writes need, or start without enough space to finish.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Refusal } from '@torc/base/errors';
import { winningSiblingIsTombstone } from '@torc/base/record/encoded-record';
import type { Engine } from '../../src/engine.ts';
import type { EngineOptions } from '../../src/options.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { keyOf, put, recordOf, World } from '../support/world.ts';

/** A scaled megabyte. The test models a 420 MB disk with 200 kB values, at one eighth of that size. */
const MB = 128 * 1024;
const VALUE = new Uint8Array(24_000).fill(7);

const SETTINGS = {
  reserveBytes: 64 * MB,
  segmentBytes: 32 * MB,
  tableBytes: 64 * MB,
  codec: 0,
  bottomCodec: 0,
} as const;

class SmallDisk {
  readonly world = new World();
  readonly held = new Set<number>();
  #engine!: Engine;
  #stamp = 0;
  next = 0;

  async open(memtableBytes: number, logBytes: number, more: Partial<EngineOptions> = {}): Promise<void> {
    this.#engine = await this.world.open({ ...SETTINGS, memtableBytes, logBytes, ...more });
    this.#engine.setPurgeRule(() => ({ horizon: this.#stamp, wallMs: 0 }));
    this.world.disk.capacityBytes = this.world.disk.usedBytes() + (420 - 64) * MB;
  }

  get runs(): number {
    return this.#engine.parts.versionSet.current.runs.length;
  }

  get steps(): number {
    return this.#engine.parts.compactor.steps;
  }

  /** Writes or deletes key `n`, and returns whether the write was acknowledged. */
  async write(n: number, value?: Uint8Array): Promise<boolean> {
    this.#stamp += 1;
    const batch = this.#engine.openBatch;
    try {
      put(this.#engine, keyOf(`key ${n}`), recordOf(this.#stamp, value));
    } catch (error) {
      if (!(error instanceof Refusal && error.code === 'disk-full')) throw error;
      return false;
    }
    await this.world.scheduler.runFor(1);
    if (this.#engine.durableBatch < batch) return false;
    if (value === undefined) this.held.delete(n);
    else this.held.add(n);
    return true;
  }

  /** Writes new values until they are refused for some seconds. */
  async fill(): Promise<void> {
    for (let refused = 0; refused < 8;) {
      if (await this.write(this.next, VALUE)) refused = 0;
      else {
        refused += 1;
        await this.world.scheduler.runFor(500);
      }
      this.next += 1;
    }
  }

  check(): void {
    const view = new RecordView();
    for (let n = 0; n < this.next; n += 1) {
      const found = this.#engine.withLoaded(() => this.#engine.read(keyOf(`key ${n}`), view));
      assert.equal(found && !winningSiblingIsTombstone(view.bytes, view.start), this.held.has(n), `key ${n}`);
    }
  }
}

for (const [memtableMb, logMb] of [
  [16, 64],
  [64, 512],
] as const) {
  test(`writes resume on a full disk after half the values are deleted (${memtableMb} MB memtables)`, async () => {
    const disk = new SmallDisk();
    await disk.open(memtableMb * MB, logMb * MB);
    await disk.fill();
    const filled = disk.held.size;
    assert.ok(filled * VALUE.length > 220 * MB, `only ${filled} values fit`);
    for (let n = 0; n < disk.next; n += 2) assert.ok(await disk.write(n), 'a delete is taken');
    await disk.world.scheduler.runFor(20_000);
    for (let more = filled / 5; more > 0; more -= 1) {
      assert.ok(await disk.write(disk.next, VALUE), `refused again, ${more} before the end`);
      disk.next += 1;
    }
    disk.check();
    const failed = disk.world.probe.counts.get('compaction-failed') ?? 0;
    assert.ok(failed <= 3, `${failed} compactions that could not end`);
  });
}

test('deletes make a full disk writable again even if it filled up before any compaction ran', async () => {
  const disk = new SmallDisk();
  // Require so many sorted runs for a compaction that none starts before the disk is full.
  await disk.open(8 * MB, 64 * MB, { tierRuns: 1000 });
  await disk.fill();
  const { runs } = disk;
  const filled = disk.held.size;
  assert.ok(runs > 30, `only ${runs} runs`);
  const before = disk.steps;
  for (let n = 0; n < disk.next; n += 2) assert.ok(await disk.write(n), 'a delete is taken');
  await disk.world.scheduler.runFor(20_000);
  for (let more = filled / 3; more > 0; more -= 1) {
    assert.ok(await disk.write(disk.next, VALUE), `refused again, ${more} before the end`);
    disk.next += 1;
  }
  await disk.world.scheduler.runFor(20_000);
  const steps = disk.steps - before;
  assert.ok(steps <= 4 * runs, `${steps} steps for ${runs} runs`);
  await disk.world.scheduler.runFor(60_000);
  assert.equal(disk.steps - before, steps, 'steps come to an end');
  disk.check();
});
