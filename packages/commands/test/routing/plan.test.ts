/** Tests every route that a plan can have, without a ring. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CROSS_DATABASE_ERROR } from '../../src/errors.ts';
import type { RingAccess } from '../../src/ring-access.ts';
import { type CommandPlan, planCommand, type Route } from '../../src/routing/plan.ts';
import { CROSS_SLOT } from '../../src/routing/shared-hash-range.ts';
import { TransactionPlan } from '../../src/transactions/transaction-plan.ts';
import { planOf, RANGES, type Situation } from './planning.ts';

type Case = readonly [line: string, situation: Situation, expected?: Partial<CommandPlan>];

const { high, low, unsharded } = RANGES;
const CROSS_SLOT_WITH_ADVICE = `${CROSS_SLOT}, or make this an unsharded database with torc db`;
const CLOSED = 'UNAVAILABLE the layout of database 3 is changing: try again, and run torc db if this persists';

const CASES: Record<Route, readonly Case[]> = {
  here: [
    ['SET a 1', { isStandalone: true }, { isBarrier: false }],
    ['FLUSHDB', { isStandalone: true, isEmbedded: true }, { isBarrier: true }],
    ['PUBLISH channel message', {}, { isBarrier: false }],
    ['EXEC', {}, { isBarrier: true }],
  ],
  ring: [
    ['KEYS *', {}, { isBarrier: true }],
    ['KEYS *', { isEmbedded: true }, { isBarrier: false }],
    ['FLUSHDB', { db: 1, isEmbedded: true }, { isBarrier: true, isUnsharded: true }],
  ],
  leader: [
    ['SET a 1', {}, { rangeId: high, level: 'quorum', hasFastPath: true, isBarrier: false, isUnsharded: false }],
    ['GET b', { level: 'one' }, { rangeId: low, level: 'one', hasFastPath: true }],
    ['DEL a', {}, { rangeId: high, hasFastPath: true }],
    ['TORC.GET a LEVEL all', {}, { level: 'all', hasFastPath: false }],
    ['RENAME {a}1 {a}2', {}, { rangeId: high, hasFastPath: false }],
    ['MSET b 1 c 2', {}, { rangeId: low }],
    ['MSET a 1 b', {}],
    ['RENAME a b', { db: 1 }, { rangeId: unsharded, isUnsharded: true }],
    ['WATCH a', {}, { isBarrier: true }],
    ['BLPOP a 0', { mayBlock: true }, { rangeId: high }],
    ['EVAL script 2 {a}1 {a}2', {}, { rangeId: high, hasFastPath: true, isBarrier: false }],
    ['EVAL script 2 a b', { db: 1 }, { hasFastPath: true, isBarrier: false }],
    ['EVAL script 0', {}, { rangeId: low, position: 0, hasFastPath: false, isBarrier: true }],
  ],
  'cross-slot': [
    ['MSET a 1 b 2', {}, { rangeId: high, isBarrier: false }],
    ['RENAME b c', {}, { rangeId: low }],
    ['LCS a b', {}],
    ['BLPOP a b 0', {}],
    ['BLMOVE a b LEFT LEFT 0', { mayBlock: true }],
    ['MOVE a 1', {}, { isBarrier: true }],
    ['EVAL script 2 a b', {}, { hasFastPath: false, isBarrier: true }],
    ['EVAL script 2 a b', { isEmbedded: true }, { isBarrier: false }],
  ],
  split: [
    [
      'MSET a 1 b 2 c 3',
      { level: 'one' },
      {
        parts: [
          { rangeId: high, picks: [0, 1, 2] },
          { rangeId: low, picks: [0, 3, 4, 5, 6] },
        ],
      },
    ],
    ['MGET a b', { mode: 'each' }],
    ['DEL a b', { mode: 'refuse' }],
    ['DEL a b', { db: 2 }],
    ['WATCH a b', {}],
  ],
  fetch: [['LCS a b', { mode: 'each' }]],
  'each-key': [['BLPOP a b 0', { mayBlock: true }]],
  transaction: [['EXEC', { queue: [] }, { isBarrier: true }]],
  custom: [['CUSTOM', {}, { isBarrier: false }]],
  refused: [
    ['RENAME a b', { mode: 'refuse' }, { error: CROSS_SLOT_WITH_ADVICE }],
    ['RENAME a b', { db: 2 }, { error: CROSS_SLOT_WITH_ADVICE }],
    ['EVAL script 2 a b', { mode: 'refuse' }, { error: CROSS_SLOT_WITH_ADVICE, isBarrier: true }],
    ['MOVE a 1', { db: 2 }, { error: CROSS_DATABASE_ERROR }],
    ['GET a', { db: 3 }, { error: CLOSED, hasFastPath: false }],
    ['EVAL script 0', { db: 3 }, { error: CLOSED }],
    ['MSET a 1 too-long-key 2', { mode: 'each' }, { error: 'ERR long key' }],
  ],
};

for (const [route, cases] of Object.entries(CASES)) {
  test(`the route ${route}`, () => {
    for (const [line, situation, expected] of cases) {
      const plan = planOf(line, situation);
      const wanted = { route, ...expected };
      const actual = Object.fromEntries(Object.keys(wanted).map((name) => [name, plan[name as keyof CommandPlan]]));
      assert.deepEqual(actual, wanted, `${line} ${JSON.stringify(situation)}`);
    }
  });
}

const TRANSACTIONS: Record<TransactionPlan['route'], readonly Situation[]> = {
  here: [{ queue: [] }, { queue: ['PUBLISH channel message'] }],
  leader: [{ queue: ['INCR {a}1', 'GET {a}2', 'EVAL script 0'] }, { db: 1, queue: ['INCR a', 'INCR b', 'FLUSHDB'] }],
  'cross-slot': [{ queue: ['SET a 1', 'SET b 1'] }, { level: 'one', queue: ['INCR a', 'SET b 1'] }],
  split: [
    { level: 'one', queue: ['SET a 1', 'MGET a b'] },
    { db: 2, queue: ['SET a 1', 'SET b 1'] },
  ],
  refused: [
    { mode: 'refuse', queue: ['SET a 1', 'SET b 1'] },
    { queue: ['TORC.GET a', 'INCR b'] },
    { queue: ['FLUSHDB'] },
    { db: 3, queue: ['GET a'] },
    { mode: 'each', queue: ['SET a 1', 'SET too-long-key 1'] },
  ],
};

test('the routes of a transaction', () => {
  for (const [route, situations] of Object.entries(TRANSACTIONS)) {
    for (const situation of situations) {
      const { call } = planOf('EXEC', situation);
      const plan = new TransactionPlan(call, call.ringHost as RingAccess);
      assert.deepEqual([plan.route, plan.error !== ''], [route, route === 'refused'], JSON.stringify(situation));
    }
  }
});

test('a call reuses its plan, which keeps nothing of the previous command', () => {
  const plan = planOf('SET a 1', { db: 1 });
  const { call } = plan;
  assert.equal(typeof plan.keys, 'number');
  const next = planOf('PUBLISH channel message');
  call.args = next.call.args;
  assert.equal(planCommand(plan, next.command), plan);
  assert.deepEqual([plan.route, plan.isUnsharded, plan.hasFastPath, plan.keys], ['here', false, false, new Set()]);
});
