/** Tests that the checkers detect a sample of the planted bugs. `npm run bugs` covers all of them. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PLANTED_BUGS } from '@torc/base/ports/probe';
import { detectPlantedBugs } from '../../src/bugs/detection.ts';

const BUGS = 5;
const MAX_RUNS = 100;

test(`the simulator detects each of the first ${BUGS} deliberately injected bugs within ${MAX_RUNS} runs`, async () => {
  const caught: string[] = [];
  for await (const { bug, runs, verdict } of detectPlantedBugs(PLANTED_BUGS, MAX_RUNS)) {
    assert.ok(runs > 0, `${bug}: ${verdict}`);
    assert.notEqual(verdict, '');
    caught.push(bug);
    if (caught.length === BUGS) break;
  }
  assert.deepEqual(caught, PLANTED_BUGS.slice(0, BUGS));
});

test('with a limit of zero simulation runs, every deliberately injected bug is reported as not detected', async () => {
  for await (const { runs, verdict } of detectPlantedBugs(PLANTED_BUGS, 0)) {
    assert.equal(runs, 0);
    assert.match(verdict, /not detected/);
  }
});
