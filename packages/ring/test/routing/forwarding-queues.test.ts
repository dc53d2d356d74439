/** Tests that commands and results are batched per peer. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EMPTY_RANGE } from '@torc/base/byte-range';
import { SimClock } from '@torc/sim/clock';
import { Scheduler } from '@torc/sim/scheduler';
import type { PeerMessage } from '@torc/wire/peer/messages';
import { decodeCommandMessage } from '../../src/routing/command-codec.ts';
import { ForwardingQueues } from '../../src/routing/forwarding-queues.ts';

const HEAD = {
  attempt: 1,
  rangeId: 7,
  firstSentStamp: 0,
  withinMs: 100,
  level: 'quorum',
  writes: false,
  isRetry: false,
  gap: 0,
} as const;

class World {
  readonly scheduler = new Scheduler();
  readonly clock = new SimClock(this.scheduler);
  /** A line for each message: the peer, the type, and the request counters. */
  readonly sent: string[] = [];
  readonly unsent: number[] = [];
  hasRoom = true;
  readonly forwarding = new ForwardingQueues({
    clock: this.clock,
    peers: { send: (to, message) => this.#take(to, message), sendBack: (to, message) => this.#take(to, message) },
    stamps: { last: 1 },
    bootId: 1,
    wake: () => this.flush(),
  });
  #count = 0;

  ask(to: number, commands: number, bytes = 1): void {
    for (let i = 0; i < commands; i += 1) {
      this.#count += 1;
      this.forwarding.send(to, { ...HEAD, count: this.#count, body: new Uint8Array(bytes) });
    }
  }

  answer(to: number, count: number): void {
    this.forwarding.answer(to, { count, attempt: 1, kind: 'answered', reply: EMPTY_RANGE, leader: 0 });
  }

  flush(): void {
    this.forwarding.flush(this.clock.monotonicMs(), (_, counts) => this.unsent.push(...counts));
  }

  /** Ends the event-loop turn, and returns the messages sent during it. */
  endTurn(): string[] {
    this.flush();
    return this.sent.splice(0);
  }

  pass(ms: number): Promise<void> {
    return this.scheduler.settle(new Promise<void>((resolve) => void this.clock.setTimer(ms, resolve)));
  }

  #take(to: number, message: PeerMessage): boolean {
    assert(message.kind === 'run');
    if (!this.hasRoom) return false;
    const run = decodeCommandMessage(message.body);
    assert(run.type !== 'acceptances');
    const items = run.type === 'commands' ? run.commands : run.results;
    this.sent.push(`${to} ${run.type} ${items.map(({ count }) => count).join()}`);
    return true;
  }
}

test('the commands of one event-loop turn are sent in one message per peer', () => {
  const world = new World();
  for (const to of [2, 3, 2, 3, 2]) world.ask(to, 1);
  assert.deepEqual(world.endTurn(), ['2 commands 1,3,5', '3 commands 2,4']);
  assert.deepEqual(world.endTurn(), []);
});

test('a command is forwarded without waiting for the results of earlier ones', () => {
  const world = new World();
  world.ask(2, 4);
  world.endTurn();
  world.ask(2, 1);
  assert.deepEqual(world.endTurn(), ['2 commands 5']);
});

test('a batch of commands too large for one message is forwarded in several messages, in order', () => {
  const world = new World();
  world.ask(2, 5, 300_000);
  assert.deepEqual(world.endTurn(), ['2 commands 1,2', '2 commands 3,4', '2 commands 5']);
});

test('when the send queue is full, commands are reported as unsent and results are retried', async () => {
  const world = new World();
  world.hasRoom = false;
  world.ask(2, 2);
  world.answer(2, 8);
  assert.deepEqual([world.endTurn(), world.unsent], [[], [1, 2]]);
  world.answer(2, 9);
  assert.deepEqual(world.endTurn(), []);
  world.hasRoom = true;
  await world.pass(50);
  assert.deepEqual(world.sent, ['2 results 8,9']);
});

test('commands and results queued for a connection are discarded when it closes', () => {
  const world = new World();
  world.ask(2, 1);
  world.answer(2, 8);
  world.forwarding.lost(2);
  assert.deepEqual(world.endTurn(), ['2 results 8']);
  world.ask(2, 1);
  world.answer(2, 9);
  world.forwarding.left(2);
  assert.deepEqual(world.endTurn(), ['2 commands 2']);
});

test("a command of an earlier message cannot be followed, even after the peer's own connection has closed", () => {
  const world = new World();
  const { nextPlace } = world.forwarding.runTo(2);
  world.ask(2, 1);
  assert.equal(world.forwarding.gapAfter(2, nextPlace), 1);
  world.endTurn();
  world.forwarding.left(2);
  world.ask(2, 1);
  assert.equal(world.forwarding.gapAfter(2, nextPlace), 0);
});
