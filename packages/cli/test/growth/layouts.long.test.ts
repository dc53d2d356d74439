/** Layout changes in real processes. `layouts.deep.test.ts` repeats them with 2 GiB, and checks latencies. */
import { test } from 'node:test';
import { growAndUnshard } from './layout-scenario.ts';

test('database 0 is sharded by growth and unsharded again, with a kill in each step', { timeout: 900_000 }, (t) =>
  growAndUnshard({ sizeMib: 8, kills: true, report: (step) => t.diagnostic(JSON.stringify(step)) }),
);
