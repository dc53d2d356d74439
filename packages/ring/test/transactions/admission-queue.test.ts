import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import { StageMemory } from '@torc/node/memory/stage-memory';
import { AdmissionQueue, type AdmissionTicket } from '../../src/transactions/admission-queue.ts';
import { MAX_COMPETITORS_PER_KEY, MAX_RUNNING_COMMANDS, MAX_WAITERS } from '../../src/transactions/limits.ts';

/** The queue has 100 bytes of memory. */
function setUp() {
  const clock = { setTimer: () => ({ cancel() {} }), monotonicMs: () => 0 } as unknown as Clock;
  const queue = new AdmissionQueue(new StageMemory(100, { clock, largeBytes: 0, nextTicket: () => 0, onFreed() {} }));
  const enter = (...keys: string[]): AdmissionTicket => {
    const ticket = queue.createTicket(keys);
    void queue.enter(ticket);
    return ticket;
  };
  const enterMany = (length: number, ...keys: string[]) => Array.from({ length }, () => enter(...keys));
  const leave = (...tickets: AdmissionTicket[]) => tickets.forEach((ticket) => queue.leave(ticket));
  return { queue, enter, enterMany, leave, fill: (...keys: string[]) => enterMany(MAX_COMPETITORS_PER_KEY, ...keys) };
}

const statesOf = (...tickets: AdmissionTicket[]) => tickets.map(({ state }) => state).join(' ');

test('only the oldest command grows beyond the budget', () => {
  const { queue, enter } = setUp();
  const [old, young] = [enter(), enter()];
  assert.deepEqual([queue.resize(old, 10), queue.resize(young, 89), queue.resize(old, 1000)], [true, true, true]);
  assert.deepEqual([queue.resize(young, 50), queue.resize(young, 51)], [true, false]);
});

test('memory is granted in order, a command above the budget runs alone, and one without memory passes', () => {
  const { queue, enter, leave } = setUp();
  const [first, huge, medium] = [enter(), enter(), enter()];
  assert.deepEqual([queue.resize(first, 80), queue.resize(medium, 30), queue.resize(huge, 500)], [true, false, false]);
  for (const ticket of [medium, huge]) void queue.enter(ticket);
  assert.equal(statesOf(huge, medium, enter()), 'waiting waiting admitted');
  leave(first);
  assert.equal(statesOf(huge, medium), 'admitted waiting');
  leave(huge);
  assert.equal(medium.memory.bytes, 30);
});

test('a command on two busy keys keeps its position, and does not starve', () => {
  const { enter, fill, leave } = setUp();
  const [onA, onB, both, laterA, laterB] = [fill('a'), fill('b'), enter('a', 'b'), enter('a'), enter('b')];
  leave(...onA.slice(0, 1));
  assert.equal(statesOf(both, laterA), 'waiting admitted');
  leave(...onB.slice(0, 1));
  assert.equal(statesOf(both, laterB), 'admitted waiting');
});

test('commands that have waited for the node still take turns on their key', () => {
  const { queue, enterMany, leave } = setUp();
  const [running, waiting] = [enterMany(MAX_RUNNING_COMMANDS), enterMany(10, 'a')];
  assert.equal(queue.waitingCount, 10);
  leave(...running);
  assert.equal(queue.waitingCount, 10 - MAX_COMPETITORS_PER_KEY);
  leave(...waiting.toReversed());
  assert.ok(queue.isEmpty);
});

test('only a success on the awaited key is progress', () => {
  const { queue, enter, enterMany, fill, leave } = setUp();
  const [failing, succeeding, , last] = [fill('a'), fill('a'), enterMany(5, 'a'), enter('a')];
  leave(...failing);
  queue.succeed(enter('b'), 1);
  assert.equal(queue.progressMsOf(last), -Infinity);
  for (const ticket of succeeding) queue.succeed(ticket, 2);
  assert.equal(queue.progressMsOf(last), 2);
});

test('a stalled command holds up only the key that it keeps', () => {
  const { queue, enter, fill } = setUp();
  const [stalled, both, healthy] = [fill('a', 'stuck'), enter('a', 'stuck'), enter('a')];
  for (const ticket of stalled) queue.stall(ticket, (key) => key === 'stuck');
  assert.equal(statesOf(both, healthy), 'waiting admitted');
});

test('a full queue refuses only new commands on its key', () => {
  const { queue, enter, enterMany, fill } = setUp();
  const [running] = [fill('a'), enterMany(MAX_WAITERS, 'a')];
  assert.equal(queue.enter(queue.createTicket(['a'])), 'overflow');
  assert.equal(enter('b').state, 'admitted');
  for (const ticket of running) assert.notEqual(queue.enter(ticket), 'overflow');
});

test('while the node is full, a free place on a key moves only one waiter, and the others see the progress', () => {
  const { queue, enter, enterMany, fill } = setUp();
  const [running, other] = [fill('a'), enter('b')];
  enterMany(MAX_RUNNING_COMMANDS);
  const last = enterMany(10, 'a').at(-1) as AdmissionTicket;
  for (const ticket of running) queue.succeed(ticket, 1);
  assert.equal(last.wait?.resource.waiters.length, 10 - MAX_COMPETITORS_PER_KEY);
  queue.succeed(other, 2);
  assert.equal(queue.progressMsOf(last), 2);
});

test('a new command takes no memory while an older one waits for it', () => {
  const { queue, enter } = setUp();
  const [first, large] = [enter(), enter()];
  assert.deepEqual([queue.resize(first, 60), queue.resize(large, 60)], [true, false]);
  void queue.enter(large);
  assert.equal(queue.resize(enter(), 10), false);
});
