/** Runs seeded random scenarios on the engine (see `support/engine-scenario.ts`). Set `STORY` to run a single seed. */
import assert from 'node:assert/strict';
import { env } from 'node:process';
import { test } from 'node:test';
import { EngineScenario } from '../support/engine-scenario.ts';

const SEEDS = 300;
/** Rare code paths that the scenarios must reach to be meaningful. */
const BRANCHES = [
  'older-segment-written-over',
  'batch-refused-by-full-disk',
  'replaced-records-read-from-log',
  'reserve-spent-to-start',
  'disk-has-room-again',
  'compacted-into-the-bottom',
];

for (const syncEveryMs of [0, 100]) {
  test(`random faults lose no write and leave no call pending (syncEveryMs ${syncEveryMs})`, async () => {
    const reached = new Set<string>();
    const only = env.STORY === undefined ? undefined : Number(env.STORY);
    for (let seed = only ?? 1; seed <= (only ?? SEEDS); seed += 1) {
      const story = new EngineScenario(seed, syncEveryMs);
      await story.run(400);
      for (const name of story.reached.keys()) reached.add(name);
    }
    if (only === undefined) for (const name of BRANCHES) assert.ok(reached.has(name), `never reached: ${name}`);
  });
}
