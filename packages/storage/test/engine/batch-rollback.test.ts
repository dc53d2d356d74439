/**
 * Tests that records overwritten by a refused batch are restored exactly from the log, however old, and across
 * restarts.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { logSegmentFileName } from '../../src/commit-log/names.ts';
import type { Engine } from '../../src/engine.ts';
import { RecordingListener, keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const OPTIONS = { segmentBytes: 2000 };
const BRANCH = 'replaced-records-read-from-log';
const KEYS = Array.from({ length: 40 }, (_, n) => `key ${n}`);

class Story {
  readonly world = new World();
  readonly events = new RecordingListener();
  readonly random: SimRandom;
  readonly values = new Map<string, string>();
  engine!: Engine;
  #stamp = 0;

  constructor(seed: number) {
    this.random = new SimRandom(seed);
  }

  async open(): Promise<void> {
    this.engine = await this.world.open(OPTIONS, this.events);
  }

  /**
   * Writes `count` random keys, mostly with values of unchanged length. `keeps` says whether the writes should survive.
   */
  put(count: number, keeps: boolean): void {
    for (let i = 0; i < count; i += 1) {
      const key = this.random.pick(KEYS);
      this.#stamp += 1;
      const value = `${this.#stamp}`.padEnd(this.random.below(8) === 0 ? 60 : 40, '.');
      put(this.engine, keyOf(key), recordOf(this.#stamp, value));
      if (keeps) this.values.set(key, value);
    }
  }

  /** Writes a batch that a full disk refuses. */
  async refused(): Promise<void> {
    const { disk } = this.world;
    disk.capacityBytes = disk.usedBytes() + this.random.below(300);
    this.put(20, false);
    await this.world.turn();
    assert.match(this.events.lines.at(-1) as string, /^refused/);
    disk.capacityBytes = Number.POSITIVE_INFINITY;
  }

  check(what: string): void {
    for (const key of KEYS) assert.equal(readValue(this.engine, key), this.values.get(key), `${key} ${what}`);
  }
}

test('rolling back a batch refused on a full disk restores the previous value of every key, however old', async () => {
  let restored = 0;
  for (let seed = 1; seed <= 60; seed += 1) {
    const story = new Story(seed);
    await story.open();
    for (let round = 0; round < 3; round += 1) {
      for (let batch = story.random.below(40); batch >= 0; batch -= 1) {
        story.put(1 + story.random.below(6), true);
        await story.world.turn();
      }
      if (story.random.below(3) === 0) await story.world.scheduler.settle(story.engine.flush());
      await story.refused();
      story.check(`after a refusal, seed ${seed}`);
      await story.world.scheduler.runFor(1500);
      restored += story.world.probe.counts.get(BRANCH) ?? 0;
      if (story.random.below(2) === 0) continue;
      story.world.restart(story.random.below(2) === 0 ? 'dropped' : 'kept');
      await story.open();
      story.check(`after a restart, seed ${seed}`);
    }
  }
  assert.ok(restored > 60, `${restored} times from the log`);
});

test('on a full disk, only the first rollback rereads the log; later ones use old records kept in memory', async () => {
  const world = new World();
  const events = new RecordingListener();
  const engine = await world.open(OPTIONS, events);
  for (const key of KEYS) {
    put(engine, keyOf(key), recordOf(1));
    await world.turn();
  }
  // Write tombstones, which are still admitted on a full disk. They overwrite the earlier tombstones in place.
  for (let round = 0; round < 4; round += 1) {
    world.disk.capacityBytes = world.disk.usedBytes();
    for (const key of KEYS) put(engine, keyOf(key), recordOf(100 + round));
    await world.turn();
    assert.match(events.lines.at(-1) as string, /^refused/);
    assert.equal(world.probe.counts.get(BRANCH), 1, `refusal ${round}`);
  }
});

test('the engine stops if a refused batch cannot be undone because the log is corrupt', async () => {
  const story = new Story(1);
  await story.open();
  for (const key of KEYS) {
    put(story.engine, keyOf(key), recordOf(1, '.'.repeat(40)));
    await story.world.turn();
  }
  const { disk } = story.world;
  const file = disk.open(logSegmentFileName(1));
  const byte = new Uint8Array(1);
  file.readNow(byte, 0, 1, 400);
  byte[0] = (byte[0] as number) ^ 1;
  file.writeNow(byte, 0, 1, 400);
  file.close();
  disk.capacityBytes = disk.usedBytes();
  for (const key of KEYS) put(story.engine, keyOf(key), recordOf(2, 'x'.repeat(40)));
  await story.world.turn();
  assert.equal(story.events.lines.at(-1), 'stopped');
});
