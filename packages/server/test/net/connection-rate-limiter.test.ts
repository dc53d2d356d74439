/**
 * Tests connection admission with a manual clock: the rate limit, the order of admission, and that no connection is
 * forgotten.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SimRandom } from '@torc/sim/random';
import { ConnectionRateLimiter, MAX_CONNECTION_ADMISSION_WAIT_MS } from '../../src/net/connection-rate-limiter.ts';

class Bench {
  readonly admitted: (readonly [name: string, atMs: number])[] = [];
  readonly refused: string[] = [];
  readonly admission: ConnectionRateLimiter<string>;
  #nowMs = 0;
  #timer: { readonly dueMs: number; readonly run: () => void } | undefined;

  constructor(perSecond: number) {
    const setTimer = (delayMs: number, run: () => void): { cancel(): void } => {
      this.#timer = { dueMs: this.#nowMs + delayMs, run };
      return { cancel: () => (this.#timer = undefined) };
    };
    this.admission = new ConnectionRateLimiter({
      clock: { monotonicMs: () => this.#nowMs, setTimer },
      perSecond,
      admit: (name) => this.admitted.push([name, this.#nowMs]),
      refuse: (name) => this.refused.push(name),
    });
  }

  /** Simulates a new connection. A name that begins with `k` stands for a known address. */
  arrive(name: string, hasRoom: boolean = true): void {
    this.admission.arrive(name, { isKnown: name.startsWith('k'), hasRoom });
  }

  pass(ms: number): void {
    const endMs = this.#nowMs + ms;
    for (let timer = this.#timer; timer !== undefined && timer.dueMs <= endMs; timer = this.#timer) {
      this.#timer = undefined;
      this.#nowMs = timer.dueMs;
      timer.run();
    }
    this.#nowMs = endMs;
  }
}

test('accepted connections never exceed the rate plus a burst, and each is accepted or refused once', () => {
  for (let seed = 0; seed < 20; seed += 1) {
    const random = new SimRandom(`admission ${seed}`);
    const perSecond = 1 + random.below(500);
    const bench = new Bench(perSecond);
    for (let i = 0; i < 400; i += 1) {
      bench.arrive(`${random.chance(0.5) ? 'k' : 's'}${i}`, random.chance(0.9));
      if (random.chance(0.05)) bench.pass(random.below(500));
    }
    bench.pass(2 * MAX_CONNECTION_ADMISSION_WAIT_MS);
    const ends = [...bench.admitted.map(([name]) => name), ...bench.refused];
    assert.deepEqual([ends.length, new Set(ends).size], [400, 400], `seed ${seed}`);
    for (const [from, [, fromMs]] of bench.admitted.entries()) {
      const maxAdmitted = (toMs: number): number =>
        ((toMs - fromMs) * perSecond) / 1000 + Math.max(1, perSecond / 50) + 1e-6;
      assert.ok(
        bench.admitted.slice(from).every(([, toMs], at) => at + 1 <= maxAdmitted(toMs)),
        `seed ${seed}`,
      );
    }
  }
});

test('connections from known addresses go first, but every eighth accepted one is from an unknown address', () => {
  const bench = new Bench(50);
  for (let i = 0; i < 100; i += 1) bench.arrive('s');
  for (let i = 0; i < 20; i += 1) bench.arrive('k');
  bench.pass(490);
  assert.equal(bench.admitted.map(([name]) => name).join(''), 'skkkkkkskkkkkkkskkkkkkkss');
});

test('when the queue is full, a known address displaces the newest unknown one, and unknown ones are refused', () => {
  const bench = new Bench(1);
  for (const name of ['s1', 's2', 's3']) bench.arrive(name);
  for (const name of ['s4', 'k1', 'k2', 'k3']) bench.arrive(name, false);
  assert.deepEqual(bench.refused, ['s4', 's3', 's2', 'k3']);
  assert.deepEqual(bench.admission.close(), ['k1', 'k2']);
});
