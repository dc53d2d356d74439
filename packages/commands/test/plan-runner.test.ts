/** Tests the order in which the commands of one client start. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import * as fc from 'fast-check';
import { keyHashesOverlap } from '@torc/ring/key-hashes';
import { RoutedRequestWithCallback } from '@torc/ring/request';
import type { CommandPlan } from '../src/routing/plan.ts';
import { mayStartAfter, OrderedCommand, PlanRunner } from '../src/plan-runner.ts';
import { planOf, type Situation } from './routing/planning.ts';

/** Adds a command. If it may start, it does, and its request stays pending. */
function add(runner: PlanRunner, plan: CommandPlan): OrderedCommand {
  const place = new OrderedCommand();
  runner.add(place, plan, runner.predecessorOf(plan));
  if (plan.route !== 'leader' || !mayStartAfter(plan, place.previous)) return place;
  const head = { rangeId: plan.rangeId, body: new Uint8Array(0), writes: true, level: plan.level };
  place.order(Object.assign(new RoutedRequestWithCallback(head, 0, () => {}), { keys: plan.keys }));
  return place;
}

const CASES: readonly (readonly [readonly string[], Situation, 'starts' | 'follows' | 'waits'])[] = [
  [['SET b 1', 'SET c 1'], {}, 'starts'],
  [['SET b 1', 'SET c 1', 'GET b'], {}, 'follows'],
  [['SET {b}1 1', 'RENAME {b}1 {b}2'], {}, 'follows'],
  [['SET {b}1 1', 'SET {b}2 1', 'RENAME {b}1 {b}2'], {}, 'waits'],
  [['SET a 1', 'SET b 1'], { db: 1 }, 'follows'],
  [['SET a 1', 'SET b 1'], { db: 1, isEmbedded: true }, 'starts'],
  [['SET a 1', 'MSET a 1 b 2'], {}, 'waits'],
  [['MSET a 1 b 2', 'GET b'], { mode: 'each' }, 'waits'],
  [['SET a 1', 'BLPOP a 0'], {}, 'waits'],
  [['SET b 1', 'EVAL script 0'], { isEmbedded: true }, 'waits'],
  [['SET b 1', 'EVAL script 0'], { db: 1, isEmbedded: true }, 'follows'],
  [['FLUSHDB', 'GET a'], { isEmbedded: true }, 'waits'],
  [['FLUSHDB', 'KEYS *'], { isEmbedded: true }, 'starts'],
];

test('a command starts, follows the request of its predecessor, or waits', () => {
  for (const [lines, situation, expected] of CASES) {
    const runner = new PlanRunner();
    const { previous, request } = lines.map((line) => add(runner, planOf(line, situation))).at(-1) as OrderedCommand;
    const actual = previous === undefined ? 'starts' : request?.previous === undefined ? 'waits' : 'follows';
    assert.equal(actual, expected, `${lines.join(', ')} ${JSON.stringify(situation)}`);
  }
});

test('on a connection, a command in an unsharded database conflicts with those in a sharded one', () => {
  for (const sharded of ['GET a', 'SCRIPT FLUSH']) {
    const plans = [planOf('SET k v', { db: 1 }), planOf(sharded, {})];
    for (const [first, second] of [plans, plans.toReversed()] as [CommandPlan, CommandPlan][]) {
      const runner = new PlanRunner();
      const earlier = add(runner, first);
      assert.equal(runner.predecessorOf(second), earlier, sharded);
      assert.ok(!mayStartAfter(second, earlier), sharded);
    }
  }
  const runner = new PlanRunner();
  add(runner, planOf('SCRIPT FLUSH', {}));
  assert.equal(runner.predecessorOf(planOf('SCRIPT FLUSH', {})), undefined);
});

test('deferred calls start after all earlier conflicting ones, whichever end or give up first', async () => {
  const line = fc.constantFrom('GET a', 'GET b', 'GET c', 'MGET a b', 'MGET b c', 'FLUSHDB');
  const property = fc.property(fc.array(fc.oneof(line, fc.nat()), { size: 'medium' }), async (steps) => {
    const runner = new PlanRunner();
    const pending: { plan: CommandPlan; place: OrderedCommand; hasStarted: boolean }[] = [];
    const keysOf = (plan: CommandPlan) => (plan.isBarrier ? undefined : plan.keys);
    const start = (call: (typeof pending)[number]): void => {
      const earlier = pending.slice(0, Math.max(0, pending.indexOf(call)));
      assert.ok(!earlier.some(({ plan }) => keyHashesOverlap(keysOf(plan), keysOf(call.plan))));
      call.hasStarted = true;
    };
    for (const step of [...steps, ...steps.map(() => 0)]) {
      if (typeof step === 'string') {
        const plan = planOf(step, { isStandalone: true, isEmbedded: true });
        const call = { plan, place: add(runner, plan), hasStarted: false };
        pending.push(call);
        if (call.place.previous === undefined) start(call);
        else runner.defer(call.place, plan, () => start(call));
      } else for (const { place } of pending.splice(step % (pending.length || 1), 1)) runner.end(place);
      await setImmediate();
      assert.notEqual(pending[0]?.hasStarted, false, 'the oldest call never waits');
    }
    assert.equal(runner.predecessorOf(planOf('FLUSHDB')), undefined, 'every call has left');
  });
  await fc.assert(property);
});

test('a long queue of calls that have given up leaves without recursion', () => {
  const runner = new PlanRunner();
  const plan = planOf('GET a', { isStandalone: true });
  const places = Array.from({ length: 50_000 }, () => add(runner, plan));
  for (const place of places.toReversed()) runner.end(place);
  assert.equal(runner.predecessorOf(plan), undefined);
});
