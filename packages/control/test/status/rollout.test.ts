/** Tests when a member may stop in a rolling restart, and when it counts as caught up. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { SurveyedPartition } from '../../src/status/replica-survey.ts';
import { rollingRestartStatus } from '../../src/status/rollout.ts';

function partition(up: number[], caughtUp: number[], counted: number[] = [1, 2, 3]): SurveyedPartition {
  return { counted, up, caughtUp, leader: caughtUp[0] };
}

const HEALTHY = partition([1, 2, 3], [1, 2, 3]);
const NO_MAJORITY = partition([1], []);

const CASES: readonly (readonly [name: string, held: SurveyedPartition[], needed: number, behind: number])[] = [
  ['a healthy member may stop', [HEALTHY], 0, 0],
  ['a member may not stop while another replica is down', [HEALTHY, partition([1, 2], [1, 2])], 1, 0],
  ['a member may not stop while another replica catches up', [partition([1, 2, 3], [1, 2])], 1, 0],
  ['a member may stop while its own replica catches up', [partition([1, 2, 3], [2, 3])], 0, 1],
  ['a member may not stop during an election', [partition([1, 2, 3], [])], 1, 1],
  [
    'a member may stop, but counts as behind, if none of its partitions has a majority',
    [NO_MAJORITY, NO_MAJORITY],
    0,
    2,
  ],
  ['a partition without a majority does not block a rolling restart', [HEALTHY, NO_MAJORITY], 0, 0],
  ['a member may stop at once if its partition has only two replicas', [partition([1, 2], [1, 2], [1, 2])], 0, 0],
  ['a member without replicas counts as caught up', [], 0, 0],
];

for (const [name, held, needed, behind] of CASES) {
  test(name, () => assert.deepEqual(rollingRestartStatus(held, [1], new Set()), { needed, behind }));
}

test("rollout status reports a node as needed for a majority while another replica's node is in maintenance", () => {
  assert.equal(rollingRestartStatus([HEALTHY], [1], new Set([2])).needed, 1);
});
