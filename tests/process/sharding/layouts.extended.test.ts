/** Layout changes in real processes. `layouts.nightly.test.ts` adds default settings, 2 GiB and a latency check. */
import { test } from 'node:test';
import { growAndUnshard } from './layout-scenario.ts';

test('no write is lost when nodes are killed while database 0 is sharded and unsharded', { timeout: 900_000 }, (t) =>
  growAndUnshard({
    sizeMib: 8,
    flags: ['--partitions', '128'],
    kills: true,
    report: (step) => t.diagnostic(JSON.stringify(step)),
  }),
);
