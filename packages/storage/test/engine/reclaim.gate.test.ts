/** Tests that the disk space of deleted values is reclaimed without further writes, and immediately on request. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeRecord } from '@torc/base/record/codec';
import type { CompactionStatus } from '../../src/background/manual-compaction.ts';
import { KEY_COUNT_DECREMENT } from '../../src/commit-log/entry.ts';
import type { Engine } from '../../src/engine.ts';
import { RecordView } from '../../src/read/record-view.ts';
import { sumTableMeta } from '../../src/version/version.ts';
import { keyOf, put, recordOf, readValue, World } from '../support/world.ts';

const KIB = 1024;
const MINUTE_MS = 60_000;
const LARGE = 'x'.repeat(2 * KIB);

/** The default sizes, divided by 64. */
const SIZES = {
  memtableBytes: 1024 * KIB,
  segmentBytes: 512 * KIB,
  logBytes: 8192 * KIB,
  tableBytes: 1024 * KIB,
  aheadBytes: 8 * KIB,
  reserveBytes: KIB,
  codec: 0,
  bottomCodec: 0,
} as const;

class Store {
  readonly world = new World();
  engine!: Engine;
  /** Prevents tombstones from being purged, as in a cluster during the tombstone grace period. */
  keepsTombstones = false;
  #stamp = 0;

  async open(sizes = {}): Promise<this> {
    this.engine = await this.world.open({ ...SIZES, ...sizes });
    this.engine.setPurgeRule(() => ({ horizon: this.keepsTombstones ? 0 : this.#stamp, wallMs: 0 }));
    return this;
  }

  get diskBytes(): number {
    return this.world.disk.inspect().reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }

  /** Writes or deletes the keys `prefix 0` to `prefix count-1`. */
  async write(prefix: string, count: number, value?: string): Promise<void> {
    for (let n = 0; n < count; n += 1) {
      this.#stamp += 1;
      put(this.engine, keyOf(`${prefix} ${n}`), recordOf(this.#stamp, value));
      if (n % 50 === 49 || n === count - 1) await this.wait(5);
    }
  }

  /** Deletes keys as a follower does: without reading the old values, so the engine does not learn their sizes. */
  deleteAsFollower(prefix: string, count: number): void {
    const { engine } = this;
    const view = new RecordView();
    for (let n = 0; n < count; n += 1) {
      this.#stamp += 1;
      const [key, bytes] = [keyOf(`${prefix} ${n}`), encodeRecord(recordOf(this.#stamp))];
      view.assume(engine.memtable.find(key), bytes.length);
      const ref = engine.writer.stage(key, view, bytes.length, false);
      engine.memtable.bytesOf(ref).set(bytes, engine.memtable.recordAt(ref));
      engine.writer.publish(ref, key, view, KEY_COUNT_DECREMENT);
    }
  }

  wait(ms: number): Promise<void> {
    return this.world.scheduler.runFor(ms);
  }

  flush(): Promise<void> {
    return this.world.scheduler.settle(this.engine.flush());
  }

  async compact(): Promise<CompactionStatus> {
    const { manualCompaction } = this.engine;
    manualCompaction.start();
    while (manualCompaction.status().state === 'running') await this.wait(10);
    return manualCompaction.status();
  }

  requireAtMost(bytes: number): void {
    assert.ok(this.diskBytes <= bytes, JSON.stringify(this.world.disk.inspect()));
  }
}

for (const [where, count] of [
  ['in the log only', 300],
  ['in tables and the log', 1200],
] as const) {
  for (const restarts of [false, true]) {
    test(`deleted values ${where} are freed within a minute${restarts ? ' of a restart' : ''}`, async () => {
      const store = await new Store().open();
      await store.write('large', count, LARGE);
      await store.write('large', count);
      if (restarts) {
        store.world.restart('dropped');
        await store.open();
      }
      assert.ok(store.diskBytes > count * LARGE.length);
      await store.wait(MINUTE_MS);
      store.requireAtMost(100 * KIB);
      assert.equal(readValue(store.engine, 'large 7'), undefined);
    });
  }
}

test('a few deleted large values among many small ones are freed, although their tombstones stay', async () => {
  const store = await new Store().open();
  store.keepsTombstones = true;
  await store.write('small', 4000, 'v');
  await store.write('large', 100, LARGE.repeat(16));
  await store.flush();
  await store.write('large', 100);
  await store.wait(MINUTE_MS);
  store.requireAtMost(500 * KIB);
  const tables = store.engine.parts.versionSet.current.runs.flatMap((run) => run.tables);
  assert.equal(
    sumTableMeta(tables, (meta) => meta.tombstones),
    100,
  );
  assert.equal(readValue(store.engine, 'small 7'), 'v');
});

test('large values that are overwritten by small ones are freed', async () => {
  const store = await new Store().open();
  await store.write('key', 1200, LARGE);
  await store.write('key', 1200, 'v');
  await store.wait(MINUTE_MS);
  store.requireAtMost(200 * KIB);
});

test('the log space of one repeatedly overwritten key is freed', async () => {
  const store = await new Store().open();
  for (let round = 0; round < 100; round += 1) await store.write('hot', 1, LARGE.repeat(16));
  await store.wait(MINUTE_MS);
  store.requireAtMost(100 * KIB);
});

test('an idle engine without garbage rewrites nothing, and stops its periodic checks', async () => {
  const store = await new Store().open();
  await store.write('large', 1200, LARGE);
  await store.wait(100);
  const { flusher, compactor } = store.engine.parts;
  const before = [flusher.flushedBytes, compactor.steps];
  await store.world.scheduler.runUntilIdle();
  assert.deepEqual([flusher.flushedBytes, compactor.steps], before);
});

test('with a steady load of short-lived values, the SSTables of a follower stay below 1.8x the live data', async () => {
  const store = await new Store().open();
  store.keepsTombstones = true;
  const value = LARGE.repeat(5);
  await store.write('lasting', 5000, 'v'.repeat(600));
  let peakBytes = 0;
  for (let second = 0; second < 150; second += 1) {
    await store.write(`second ${second}`, 8, value);
    if (second >= 15) store.deleteAsFollower(`second ${second - 15}`, 8);
    await store.wait(995);
    peakBytes = Math.max(peakBytes, store.engine.parts.versionSet.liveBytes);
  }
  const liveBytes = 5000 * 670 + 15 * 8 * value.length;
  assert.ok(peakBytes < 1.8 * liveBytes, `${peakBytes} bytes of tables for ${liveBytes} live ones`);
});

test('a manual compaction frees garbage that is too little to trigger an automatic one', async () => {
  const store = await new Store().open();
  await store.write('large', 1200, LARGE);
  await store.wait(MINUTE_MS);
  await store.write('large', 120);
  await store.wait(MINUTE_MS);
  assert.ok(store.diskBytes > 1200 * LARGE.length);
  const { state, bytesBefore, bytes, remainingBytes } = await store.compact();
  assert.deepEqual([state, remainingBytes], ['done', 0]);
  assert.ok(bytesBefore - bytes >= 120 * LARGE.length, `from ${bytesBefore} to ${bytes} bytes`);
  assert.equal(readValue(store.engine, 'large 120'), LARGE);
});

test('a manual compaction drops bottom-level tombstones only once they are older than the GC horizon', async () => {
  const store = await new Store().open();
  store.keepsTombstones = true;
  await store.write('key', 100, 'v');
  await store.write('key', 10);
  const entries = (): number | undefined =>
    store.engine.parts.versionSet.current.runs[0]?.tables[0]?.placed.meta.entries;
  await store.compact();
  assert.equal(entries(), 100);
  store.keepsTombstones = false;
  await store.compact();
  assert.equal(entries(), 90);
});

test('a manual compaction reports no-space on a full disk, and damaged for a corrupt table', async () => {
  const store = await new Store().open();
  await store.write('large', 1200, LARGE);
  await store.wait(MINUTE_MS);
  const { disk } = store.world;
  disk.capacityBytes = disk.usedBytes() + 1200 * KIB;
  assert.equal((await store.compact()).state, 'no-space');
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  disk.flipBit(store.world.names().find((name) => name.startsWith('table-')) as string, 1000, 0);
  assert.equal((await store.compact()).state, 'damaged');
});

test('log data replayed at startup counts towards the log size limit, so restarts do not grow the log', async () => {
  const world = new World();
  for (let start = 1; start <= 8; start += 1) {
    const engine = await world.open({ logBytes: 100 * KIB });
    put(engine, keyOf('hot'), recordOf(start, LARGE.repeat(30)));
    await world.scheduler.runFor(100);
    const logs = world.disk.inspect().filter(({ path }) => path.startsWith('log-'));
    assert.ok(logs.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) < 200 * KIB, `start ${start}`);
    world.restart('dropped');
  }
});

test('a compaction leaves no more space for the log than the log can use before a flush', async () => {
  const store = await new Store().open({ logBytes: 64 * KIB });
  await store.write('large', 10, LARGE);
  await store.wait(MINUTE_MS);
  const { disk } = store.world;
  disk.capacityBytes = disk.usedBytes() + SIZES.segmentBytes - KIB;
  assert.equal((await store.compact()).state, 'done');
});
