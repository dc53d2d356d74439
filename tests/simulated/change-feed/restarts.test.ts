/** The feed of a standalone node across restarts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { composeNode } from '@torc/node/compose';
import { type FeedCursor, pageOf } from '@torc/node/feed/feed-page';
import type { TorcNode } from '@torc/node/node';
import { DEFAULT_NODE_OPTIONS } from '@torc/node/options';
import { SimClock } from '@torc/sim/clock';
import { SimDisk } from '@torc/sim/disk/disk';
import { SimCoverageAndFaultProbe } from '@torc/sim/probe';
import { SimRandom } from '@torc/sim/random';
import { createEnginePorts } from '@torc/sim/runs/engine-setup';
import { Scheduler } from '@torc/sim/scheduler';
import type { EngineOptions } from '@torc/storage/options';

const SILENT = { durable(): void {}, refused(): void {}, stopped(): void {} };
const SMALL = { ...DEFAULT_NODE_OPTIONS.engine, reserveBytes: 0, aheadBytes: 0, memtableBytes: 1 << 20 };
const PERIODIC = { syncEveryMs: 1000 };

class Machine {
  readonly scheduler = new Scheduler();
  readonly #random = new SimRandom(1);
  #clock = new SimClock(this.scheduler, { wallStartMs: 1_800_000_000_000 });
  #disk = new SimDisk({ clock: this.#clock, random: this.#random.fork('disk') });
  #starts = 0;

  get disk(): SimDisk {
    return this.#disk;
  }

  /** Kills the previous process, if it still runs. */
  start(engine: Partial<EngineOptions>): Promise<TorcNode> {
    this.#clock.kill();
    const clock = (this.#clock = new SimClock(this.scheduler, { wallStartMs: this.#clock.wallMs() }));
    const disk = (this.#disk = this.#disk.restartProcess({ clock }));
    const random = this.#random.fork(`start ${(this.#starts += 1)}`);
    const ports = createEnginePorts({
      clock,
      disk,
      random,
      probe: new SimCoverageAndFaultProbe({ random, cruelty: 0 }),
    });
    return this.scheduler.settle(
      composeNode(ports, SILENT, { ...DEFAULT_NODE_OPTIONS, engine: { ...SMALL, ...engine } }),
    );
  }

  async read(node: TorcNode, cursor?: FeedCursor): Promise<FeedCursor | string> {
    const query = { after: cursor?.places, prefix: new Uint8Array(0), maxKeys: 1, maxBytes: 1 };
    const page = pageOf(0, cursor, [await this.scheduler.settle(node.feeds.readAll(0, query))]);
    return typeof page === 'string' ? page : page.cursor;
  }
}

for (const [title, first, isClosed, next, isValid] of [
  ['a crash', {}, false, {}, true],
  ['a crash and a first start with --sync-every', {}, false, PERIODIC, true],
  ['a clean stop with --sync-every', PERIODIC, true, PERIODIC, true],
  ['a crash with --sync-every, although the next start lacks the flag', PERIODIC, false, {}, false],
  ['a start with --salvage', {}, true, { salvage: true }, false],
] as const) {
  test(`a cursor is ${isValid ? 'valid' : 'refused'} after ${title}`, async () => {
    const machine = new Machine();
    const { scheduler } = machine;
    let node = await machine.start(first);
    await scheduler.settle(node.feeds.editAll(0, { action: 'start', keepSeconds: 3600 }));
    const cursor = (await machine.read(node)) as FeedCursor;
    if (isClosed) await scheduler.settle(node.close());
    // Nobody reads during this run, and its stop leaves no sign of a loss.
    await scheduler.settle((await machine.start(next)).close());

    node = await machine.start({});
    assert.deepEqual(await machine.read(node, cursor), isValid ? cursor : 'restarted');
    const fresh = (await machine.read(node)) as FeedCursor;
    await scheduler.settle(node.close());
    assert.deepEqual(await machine.read(await machine.start({}), fresh), fresh);
  });
}

test('trimming ends although a head and the filter of its table are damaged', async () => {
  const machine = new Machine();
  const { scheduler } = machine;
  let node = await machine.start({});
  await scheduler.settle(node.feeds.editAll(0, { action: 'start', keepSeconds: 3600 }));
  await scheduler.settle(node.flush());
  await scheduler.settle(node.close());
  const table = machine.disk.inspect().find(({ path }) => path.startsWith('table-')) ?? assert.fail();
  // The filter has 1,280 bytes, and only the indexes and properties follow it.
  for (const offset of [100, table.sizeBytes - 1200]) machine.disk.flipBit(table.path, offset, 0);
  node = await machine.start({});
  await scheduler.settle(node.feeds.editAll(0, { action: 'stop', keepSeconds: 0 }));
  const limit = node.engine.publishedRecords + 1024;
  assert.equal(await scheduler.runUntil(() => node.engine.publishedRecords > limit, 60_000), false);
});
