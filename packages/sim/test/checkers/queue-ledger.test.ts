/** Tests that the job queue checker accepts valid histories, and reports each kind of loss and repetition. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { QueueLedger } from '../../src/checkers/queue-ledger.ts';

interface Case {
  readonly name: string;
  readonly events?: (ledger: QueueLedger) => void;
  readonly waiting?: readonly string[];
  readonly inProgress?: readonly string[];
  readonly violation?: RegExp;
}

function finish(ledger: QueueLedger): void {
  ledger.moved('a', 'applied');
  ledger.removed('a', 'applied');
}

/** In every case, the push of `a` was acknowledged, that of `u` is unknown, and that of `r` was rejected. */
const CASES: readonly Case[] = [
  { name: 'accepts elements that are still in the queue', waiting: ['a', 'u'] },
  { name: 'accepts an element that was popped', events: (ledger) => ledger.popped('a', 'applied') },
  { name: 'accepts a loss after a pop of unknown outcome', events: (ledger) => ledger.popped(undefined, 'unknown') },
  {
    name: 'accepts an element in progress after a move of unknown outcome',
    events: (ledger) => ledger.moved(undefined, 'unknown'),
    inProgress: ['a'],
  },
  { name: 'accepts a job that was moved and then removed', events: finish },
  { name: 'reports an acknowledged element that disappears', violation: /\[a\] were lost/ },
  {
    name: 'reports an element that disappears after a rejected pop',
    events: (ledger) => ledger.popped(undefined, 'rejected'),
    violation: /lost/,
  },
  {
    name: 'reports an element that disappears after a move of unknown outcome',
    events: (ledger) => ledger.moved(undefined, 'unknown'),
    violation: /lost/,
  },
  { name: 'reports an element that is lost in a move', events: (ledger) => ledger.moved('a', 'applied'), violation: /lost in a move/ },
  {
    name: 'reports a popped element that is still in the queue',
    events: (ledger) => ledger.popped('a', 'applied'),
    waiting: ['a'],
    violation: /twice/,
  },
  {
    name: 'reports a move that ran twice',
    events: (ledger) => ledger.moved('a', 'applied'),
    inProgress: ['a', 'u'],
    violation: /\[u\] were moved/,
  },
  { name: 'reports a rejected push that took effect', waiting: ['a', 'r'], violation: /r was never pushed/ },
  { name: 'reports a removed job that reappears', events: finish, inProgress: ['a'], violation: /came back/ },
];

for (const { name, events, waiting = [], inProgress = [], violation = /^$/ } of CASES) {
  test(name, () => {
    const ledger = new QueueLedger();
    ledger.pushed('a', 'applied');
    ledger.pushed('u', 'unknown');
    ledger.pushed('r', 'rejected');
    events?.(ledger);
    assert.match(ledger.judge(waiting, inProgress).join('\n'), violation);
  });
}
