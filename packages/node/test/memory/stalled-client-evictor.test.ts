/** Tests how long each kind of client may go without progress while its stage is full. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import { type MemoryClient, StalledClientEvictor } from '../../src/memory/stalled-client-evictor.ts';

const never = (): number => 0;

/** Returns the time of the client's eviction, or Infinity. `hasStalled` adds a new stalled client at every check. */
function evictionMsOf(progressAt: (nowMs: number) => number, { isCoarse = false, hasStalled = false } = {}): number {
  let [nowMs, evictedAtMs] = [0, Number.POSITIVE_INFINITY];
  let timer = { delayMs: 0, callback: (): void => {} };
  const clock = {
    monotonicMs: () => nowMs,
    setTimer: (delayMs: number, callback: () => void) => void (timer = { delayMs, callback }),
  };
  const stage = { evictions: 0, admittedBytes: 0, excessBytes: 0, isFull: true, waiterCount: 1 };
  const evictor = new StalledClientEvictor(clock as unknown as Clock, { ...stage, oldestGrowing: undefined });
  const add = (progressBytes: () => number, isProgressCoarse: () => boolean, onEvicted = (): void => {}): void => {
    const evict = (): true => {
      evictor.delete(client);
      onEvicted();
      return true;
    };
    const client: MemoryClient = { session: { noEvict: false }, progressBytes, isProgressCoarse, evict };
    evictor.add(client);
  };
  add(
    () => progressAt(nowMs),
    () => isCoarse,
    () => (evictedAtMs = nowMs),
  );
  evictor.watch();
  while (nowMs < 30_000) {
    if (hasStalled) add(never, () => false);
    nowMs += timer.delayMs;
    timer.callback();
  }
  return evictedAtMs;
}

const burstsEvery =
  (intervalMs: number) =>
  (nowMs: number): number =>
    65_536 * Math.floor(nowMs / intervalMs);

test('a client that never reads is evicted after 2 s, or 8 s if its progress would be hidden', () => {
  assert.deepEqual([evictionMsOf(never), evictionMsOf(never, { isCoarse: true })], [2125, 8125]);
  assert.equal(evictionMsOf(burstsEvery(5000), { isCoarse: true }), Number.POSITIVE_INFINITY);
});

test('evictions of stalled clients do not shorten the timeout of a steady one', () => {
  assert.equal(evictionMsOf(burstsEvery(600), { hasStalled: true }), Number.POSITIVE_INFINITY);
});

test('a steady client that stops is evicted after 10 s', () => {
  assert.equal(
    evictionMsOf((nowMs) => burstsEvery(500)(Math.min(nowMs, 3000))),
    13_000,
  );
});
