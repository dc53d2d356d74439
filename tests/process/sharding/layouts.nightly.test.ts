/** Layout changes of a database of 2 GiB in real processes. The latency limit needs a quiet machine. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { growAndUnshard, type StepReport } from './layout-scenario.ts';

const SIZE_MIB = 2048;
const LIMIT = { timeout: 3_600_000 };

test('no request fails or waits over a second while 2 GiB are sharded and unsharded', LIMIT, async (t) => {
  const steps: StepReport[] = [];
  await growAndUnshard({ sizeMib: SIZE_MIB, kills: false, report: (step) => steps.push(step) });
  t.diagnostic(JSON.stringify(steps));
  assert.deepEqual(
    steps.filter(({ slowestMs, retried }) => slowestMs > 1000 || Object.keys(retried).length > 0),
    [],
  );
});

test('no write is lost when a node is killed while 2 GiB are sharded and unsharded', LIMIT, (t) =>
  growAndUnshard({ sizeMib: SIZE_MIB, kills: true, report: (step) => t.diagnostic(JSON.stringify(step)) }),
);
