/** Tests that the ledger of a job queue accepts what may happen, and reports each kind of loss and repetition. */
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
  { name: 'elements wait', waiting: ['a', 'u'] },
  { name: 'an element is popped', events: (ledger) => ledger.popped('a', 'applied') },
  { name: 'an unknown pop takes an element', events: (ledger) => ledger.popped(undefined, 'unknown') },
  {
    name: 'an unknown move takes an element',
    events: (ledger) => ledger.moved(undefined, 'unknown'),
    inProgress: ['a'],
  },
  { name: 'a job is finished', events: finish },
  { name: 'an element vanishes', violation: /\[a\] were lost/ },
  {
    name: 'a rejected pop takes an element',
    events: (ledger) => ledger.popped(undefined, 'rejected'),
    violation: /lost/,
  },
  {
    name: 'an unknown move loses an element',
    events: (ledger) => ledger.moved(undefined, 'unknown'),
    violation: /lost/,
  },
  { name: 'a move loses an element', events: (ledger) => ledger.moved('a', 'applied'), violation: /lost in a move/ },
  {
    name: 'a popped element stays',
    events: (ledger) => ledger.popped('a', 'applied'),
    waiting: ['a'],
    violation: /twice/,
  },
  {
    name: 'a move runs twice',
    events: (ledger) => ledger.moved('a', 'applied'),
    inProgress: ['a', 'u'],
    violation: /\[u\] were moved/,
  },
  { name: 'a rejected push takes effect', waiting: ['a', 'r'], violation: /r was never pushed/ },
  { name: 'a finished job returns', events: finish, inProgress: ['a'], violation: /came back/ },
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
