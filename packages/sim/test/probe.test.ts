/** Tests the probe: branch counts, seeded choices, and a separate random stream for each choice. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { PlantedBug } from '@torc/base/ports/probe';
import { SimCoverageAndFaultProbe } from '../src/probe.ts';
import { SimRandom } from '../src/random.ts';

function make(cruelty: number, planted: readonly PlantedBug[] = []): SimCoverageAndFaultProbe {
  return new SimCoverageAndFaultProbe({ random: new SimRandom(1), cruelty, planted });
}

test("the simulator's coverage probe counts how often each named code branch is reached", () => {
  const probe = make(0);
  for (const branch of ['a', 'b', 'a']) probe.reached(branch);
  assert.deepEqual(
    [...probe.counts],
    [
      ['a', 2],
      ['b', 1],
    ],
  );
});

test("the simulator's probe forces each rare code path at the given rate, independently of the others", () => {
  const answers = (probe: SimCoverageAndFaultProbe, choice: string): boolean[] =>
    Array.from({ length: 400 }, () => probe.cruel(choice));
  const baseline = answers(make(0.25), 'x');
  const yes = baseline.filter(Boolean).length;
  assert.ok(yes > 70 && yes < 130, String(yes));
  const probe = make(0.25);
  answers(probe, 'y');
  assert.deepEqual(answers(probe, 'x'), baseline);
  assert.ok(!answers(make(0), 'x').includes(true));
  assert.ok(!answers(make(1), 'x').includes(false));
});

test("the simulator's probe records which injectable bugs the code checked for, and rejects unknown names", () => {
  const probe = make(0, ['ack-before-sync']);
  assert.equal(probe.planted('ack-before-sync'), true);
  assert.equal(probe.planted('tail-not-rewritten'), false);
  assert.deepEqual([...probe.asked], ['ack-before-sync', 'tail-not-rewritten']);
  assert.throws(() => make(0, ['no-such-bug' as PlantedBug]), RangeError);
});
