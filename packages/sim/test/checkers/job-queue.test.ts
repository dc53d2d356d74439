/** Tests that the job queue checker accepts valid histories, and reports each kind of loss and repetition. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JobQueueChecker } from '../../src/checkers/job-queue.ts';

interface Case {
  readonly name: string;
  readonly events?: (checker: JobQueueChecker) => void;
  readonly waiting?: readonly string[];
  readonly inProgress?: readonly string[];
  readonly violation?: RegExp;
}

function finish(checker: JobQueueChecker): void {
  checker.moved('a', 'applied');
  checker.removed('a', 'applied');
}

/** In every case, the push of `a` was acknowledged, that of `u` is unknown, and that of `r` was rejected. */
const CASES: readonly Case[] = [
  { name: 'accepts elements that are still in the queue', waiting: ['a', 'u'] },
  { name: 'accepts an element that was popped', events: (checker) => checker.popped('a', 'applied') },
  { name: 'accepts a loss after a pop of unknown outcome', events: (checker) => checker.popped(undefined, 'unknown') },
  {
    name: 'accepts an element in progress after a move of unknown outcome',
    events: (checker) => checker.moved(undefined, 'unknown'),
    inProgress: ['a'],
  },
  { name: 'accepts a job that was moved and then removed', events: finish },
  { name: 'reports an acknowledged element that disappears', violation: /\[a\] were lost/ },
  {
    name: 'reports an element that disappears after a rejected pop',
    events: (checker) => checker.popped(undefined, 'rejected'),
    violation: /lost/,
  },
  {
    name: 'reports an element that disappears after a move of unknown outcome',
    events: (checker) => checker.moved(undefined, 'unknown'),
    violation: /lost/,
  },
  {
    name: 'reports an element that is lost in a move',
    events: (checker) => checker.moved('a', 'applied'),
    violation: /lost in a move/,
  },
  {
    name: 'reports a popped element that is still in the queue',
    events: (checker) => checker.popped('a', 'applied'),
    waiting: ['a'],
    violation: /twice/,
  },
  {
    name: 'reports a move that ran twice',
    events: (checker) => checker.moved('a', 'applied'),
    inProgress: ['a', 'u'],
    violation: /\[u\] were moved/,
  },
  { name: 'reports a rejected push that took effect', waiting: ['a', 'r'], violation: /r was never pushed/ },
  { name: 'reports a removed job that reappears', events: finish, inProgress: ['a'], violation: /came back/ },
];

for (const { name, events, waiting = [], inProgress = [], violation = /^$/ } of CASES) {
  test(name, () => {
    const checker = new JobQueueChecker();
    checker.pushed('a', 'applied');
    checker.pushed('u', 'unknown');
    checker.pushed('r', 'rejected');
    events?.(checker);
    assert.match(checker.check(waiting, inProgress).join('\n'), violation);
  });
}
