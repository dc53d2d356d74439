/** Compares catch-up with a rebuild in both layouts, for small and large values. */
import { test } from 'node:test';
import { assertCatchUpBeatsRebuild } from './catch-up-time.ts';

for (const layout of ['unsharded', 'sharded'] as const) {
  for (const [count, valueBytes] of [
    [8000, 200],
    [32_000, 1000],
    [160, 50_000],
  ] as const) {
    test(`${layout}: catching up on ${count} values of ${valueBytes} bytes is no slower than a rebuild`, () =>
      assertCatchUpBeatsRebuild({ layout, count, valueBytes }));
  }
}
