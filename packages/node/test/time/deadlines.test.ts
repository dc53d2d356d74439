/** Tests in virtual time that deadlines never fire early, are never missed, and never fire after being cancelled. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimClock } from '@torc/sim/clock';
import { SimRandom } from '@torc/sim/random';
import { Scheduler } from '@torc/sim/scheduler';
import { Deadline, Deadlines } from '../../src/time/deadlines.ts';

class Noted extends Deadline {
  expiredAtMs = -1;
  readonly #now: () => number;
  readonly #then: (() => void) | undefined;

  constructor(now: () => number, then?: () => void) {
    super();
    this.#now = now;
    this.#then = then;
  }

  override expired(): void {
    assert.equal(this.expiredAtMs, -1, 'once');
    this.expiredAtMs = this.#now();
    this.#then?.();
  }
}

function setting(): { clock: SimClock; deadlines: Deadlines; pass: (ms: number) => Promise<void> } {
  const scheduler = new Scheduler();
  const clock = new SimClock(scheduler);
  const pass = (ms: number): Promise<void> =>
    scheduler.settle(
      new Promise((resolve) => {
        clock.setTimer(ms, resolve);
      }),
    );
  return { clock, deadlines: new Deadlines(clock), pass };
}

test('each deadline that is not cancelled fires on time, at most one tick late', async () => {
  const { clock, deadlines, pass } = setting();
  const random = new SimRandom(7);
  const all = Array.from({ length: 500 }, () => ({
    atMs: clock.monotonicMs() + random.below(3000) / 3,
    isCancelled: random.below(2) === 0,
    deadline: new Noted(() => clock.monotonicMs()),
  }));
  for (const { deadline, atMs } of all) deadlines.set(deadline, atMs);
  for (const { deadline, isCancelled } of all) if (isCancelled) deadlines.cancel(deadline);
  await pass(2000);
  for (const { deadline, atMs, isCancelled } of all) {
    if (isCancelled) assert.equal(deadline.expiredAtMs, -1);
    else
      assert.ok(deadline.expiredAtMs >= atMs && deadline.expiredAtMs <= atMs + 17, `${deadline.expiredAtMs} ${atMs}`);
  }
});

test("a deadline's callback may cancel another deadline of the same tick, and set new ones", async () => {
  const { clock, deadlines, pass } = setting();
  const now = (): number => clock.monotonicMs();
  const later = new Noted(now);
  const victims: Noted[] = [];
  const killer = (): Noted =>
    new Noted(now, () => {
      for (const victim of victims) deadlines.cancel(victim);
      deadlines.set(later, now() + 40);
    });
  victims.push(killer(), killer());
  for (const victim of victims) deadlines.set(victim, now() + 10);
  await pass(200);
  assert.equal(victims.filter(({ expiredAtMs }) => expiredAtMs >= 0).length, 1);
  assert.ok(later.expiredAtMs >= 50);
});

test('a deadline set after a later one fires on time, and a deadline cancelled twice never fires', async () => {
  const { clock, deadlines, pass } = setting();
  const [late, early] = [new Noted(() => clock.monotonicMs()), new Noted(() => clock.monotonicMs())];
  deadlines.set(late, clock.monotonicMs() + 1000);
  deadlines.set(early, clock.monotonicMs() + 20);
  await pass(50);
  assert.ok(early.expiredAtMs >= 20);
  deadlines.cancel(late);
  deadlines.cancel(late);
  await pass(2000);
  assert.equal(late.expiredAtMs, -1);
});
