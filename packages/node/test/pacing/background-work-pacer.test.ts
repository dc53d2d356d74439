/** Tests the pacer in simulated time, with 1 ms slices of work and a foreground that commits a batch every 10 ms. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { SimClock } from '@torc/sim/clock';
import { Scheduler } from '@torc/sim/scheduler';
import { BackgroundWorkPacer, BACKGROUND_SLICE_MS } from '../../src/pacing/background-work-pacer.ts';
import { BACKGROUND_WORK_SHARE_BOUNDS, type BackgroundWorkKind } from '../../src/pacing/shares.ts';
import { sleep } from '../../src/time/sleep.ts';

class World {
  readonly scheduler = new Scheduler();
  readonly clock = new SimClock(this.scheduler);
  readonly pacer = new BackgroundWorkPacer(this.clock, NO_OP_PROBE);
  /** The foreground's commit latency, or `undefined` if there are no clients. */
  commitMs: number | undefined;

  constructor() {
    this.#commit(1);
  }

  /** Runs slices of work forever. */
  async work(kind: BackgroundWorkKind): Promise<void> {
    for (;;) {
      await this.pacer.slice(kind);
      const beganMs = this.clock.monotonicMs();
      this.clock.block(BACKGROUND_SLICE_MS);
      this.pacer.worked(kind, beganMs);
      // Wait on a timer, because only that lets the scheduler's time catch up after `clock.block`.
      await sleep(this.clock, 0);
    }
  }

  /** Allows two seconds to adapt, then asserts the share of time that this kind of work gets. */
  async assertShare(kind: BackgroundWorkKind, expected: number): Promise<void> {
    const workedMs = (): number => this.pacer.figures.kinds.find((one) => one.kind === kind)?.workedMs ?? 0;
    await this.scheduler.runFor(2500);
    const beforeMs = workedMs();
    await this.scheduler.runFor(1000);
    const share = (workedMs() - beforeMs) / 1000;
    assert.ok(Math.abs(share - expected) <= expected / 10, `${kind} has ${share}, not ${expected}`);
  }

  #commit(batch: number): void {
    if (this.commitMs !== undefined) this.pacer.committing(batch);
    this.clock.setTimer(this.commitMs ?? 0, () => {
      this.pacer.committed(batch);
      this.clock.setTimer(10, () => this.#commit(batch + 1));
    });
  }
}

test('background work is throttled while commits are slow, recovers after, and is unthrottled when idle', async () => {
  const world = new World();
  world.commitMs = 5;
  await world.scheduler.runFor(1000);
  void world.work('catch-up');
  await world.assertShare('catch-up', BACKGROUND_WORK_SHARE_BOUNDS['catch-up'].ceiling);
  world.commitMs = 15;
  await world.assertShare('catch-up', BACKGROUND_WORK_SHARE_BOUNDS['catch-up'].floor);
  assert.equal(world.pacer.rateShare('compaction'), BACKGROUND_WORK_SHARE_BOUNDS.compaction.floor);
  world.commitMs = 5;
  await world.assertShare('catch-up', BACKGROUND_WORK_SHARE_BOUNDS['catch-up'].ceiling);
  world.commitMs = undefined;
  await world.assertShare('catch-up', 1);
});

test('lower-priority background work keeps its minimum share while higher-priority work runs', async () => {
  const world = new World();
  world.commitMs = 20;
  void world.work('repair');
  void world.work('hints');
  await world.assertShare('hints', BACKGROUND_WORK_SHARE_BOUNDS.hints.ceiling);
  await world.assertShare('repair', BACKGROUND_WORK_SHARE_BOUNDS.repair.floor);
});

test('background work that has used up its time share is declined by attempt(), and no retry timer is set', () => {
  const clock = new SimClock(new Scheduler());
  clock.setTimer = (): never => assert.fail('a timer');
  const pacer = new BackgroundWorkPacer(clock, NO_OP_PROBE);
  const attempt = (kind: BackgroundWorkKind): boolean => pacer.attempt(kind, () => clock.block(2));
  pacer.served(0);
  assert.deepEqual([attempt('catch-up'), attempt('catch-up'), attempt('hints')], [true, false, true]);
  clock.block(2 / BACKGROUND_WORK_SHARE_BOUNDS['catch-up'].floor);
  assert.ok(attempt('catch-up'));
});

test('the p99 latency of a window excludes its slowest 1% of samples', () => {
  const clock = new SimClock(new Scheduler());
  const pacer = new BackgroundWorkPacer(clock, NO_OP_PROBE);
  for (let n = 0; n < 300; n += 1) pacer.served(-((n * 7) % 300));
  clock.block(1000);
  assert.equal(pacer.figures.p99Ms, 296);
});

test('compaction gets its minimum share during the first 30 s of a steady load', async () => {
  const world = new World();
  world.commitMs = 0;
  const serve = (): void => {
    world.pacer.served(world.clock.monotonicMs());
    world.clock.setTimer(5, serve);
  };
  serve();
  await world.scheduler.runFor(25_000);
  assert.equal(world.pacer.rateShare('compaction'), BACKGROUND_WORK_SHARE_BOUNDS.compaction.floor);
  await world.scheduler.runFor(7000);
  assert.equal(world.pacer.rateShare('compaction'), 1);
});

test('the latency caused by work on other nodes does not become the baseline while that work is reported', async () => {
  const world = new World();
  world.commitMs = 5;
  await world.scheduler.runFor(1000);
  world.pacer.noteMoves();
  assert.equal(world.pacer.moveAllowance, 1);
  world.commitMs = 15;
  for (let polls = 0; polls < 20; polls += 1) {
    await world.scheduler.runFor(500);
    world.pacer.noteMoves();
  }
  assert.ok(world.pacer.moveAllowance < 0.01);
  world.commitMs = undefined;
  await world.scheduler.runFor(1000);
  world.pacer.noteMoves();
  assert.equal(world.pacer.moveAllowance, 1);
});

for (const method of ['slice', 'attempt']) {
  test(`catch-up that calls ${method}() keeps its minimum share while clients' turns take 100 ms`, async () => {
    const world = new World();
    const { clock, pacer } = world;
    const work = (): void => clock.compute(BACKGROUND_SLICE_MS);
    const turn = (): void => {
      const beganMs = clock.monotonicMs();
      clock.compute(100);
      pacer.served(beganMs);
      while (method === 'attempt' && pacer.attempt('catch-up', work));
      clock.setTimer(0, turn);
    };
    const runSlices = async (): Promise<void> => {
      for (const slices = pacer.slicesOf('catch-up'); ; await slices.next()) {
        work();
        slices.end();
      }
    };
    turn();
    if (method === 'slice') void runSlices();
    await world.scheduler.runFor(10_000);
    const share = (pacer.figures.kinds.find(({ kind }) => kind === 'catch-up')?.workedMs ?? 0) / 10_000;
    assert.ok(share > 0.08 && share < 0.12, `the share is ${share}`);
  });
}
