/** More crash points and schedules than `flush-faults.extended.test.ts` has. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { enumerateFlushCrashes } from '@torc/sim/runs/crash-enumeration';
import { FLUSH_SCENARIOS, type FlushScenarioName, runFlushScenario } from '@torc/sim/workloads/flush-scenarios';

test('a flush survives every kind of data loss at every disk operation', async () => {
  for await (const { violations } of enumerateFlushCrashes(2, true)) assert.deepEqual(violations, []);
});

for (const name of Object.keys(FLUSH_SCENARIOS) as FlushScenarioName[]) {
  test(`no key is lost or revived when ${name}`, async () => {
    for (let seed = 0; seed < 8; seed += 1)
      assert.deepEqual(await runFlushScenario(name, seed, []), [], `seed ${seed}`);
  });
}
