/** Compares the heavy-hitters sketch with exact counts. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { heaviestItems, HeavyHitters } from '../../src/heat/heavy-hitters.ts';

test('the sketch has bounded size, never overestimates, and errs by at most total / (capacity + 1)', async () => {
  const step = fc.tuple(fc.oneof(fc.nat(3), fc.nat(200)), fc.integer({ min: 1, max: 50 }));
  const holds = (capacity: number, stream: readonly (readonly [number, number])[]): void => {
    const sketch = new HeavyHitters(capacity);
    const exact = new Map<string, number>();
    for (const [item, weight] of stream) {
      sketch.add(String(item), weight);
      exact.set(String(item), (exact.get(String(item)) ?? 0) + weight);
      assert.ok([...sketch].length <= 2 * capacity);
    }
    const total = stream.reduce((sum, [, weight]) => sum + weight, 0);
    const told = new Map([...sketch].map(({ item, weight }) => [item, weight]));
    for (const [item, weight] of exact) {
      const lacking = weight - (told.get(item) ?? 0);
      assert.ok(lacking >= 0 && lacking <= total / (capacity + 1), `${item} lacks ${lacking} of ${weight}`);
    }
  };
  const streams = fc.array(step, { maxLength: 400, size: 'max' });
  await fc.assert(fc.property(fc.integer({ min: 1, max: 20 }), streams, holds), { seed: 1, numRuns: 200 });
});

test('a key that becomes hot late is found among 100,000 keys that occur once', () => {
  const sketch = new HeavyHitters(64);
  for (let n = 0; n < 100_000; n += 1) sketch.add(n > 50_000 && n % 20 === 0 ? 'hot' : `cold ${n}`, 1);
  const [first, second] = heaviestItems(sketch, 2);
  assert.deepEqual([first, second?.weight], [{ item: 'hot', weight: 2499 }, 1]);
});
