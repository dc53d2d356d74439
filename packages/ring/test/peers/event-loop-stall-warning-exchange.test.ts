/** Tests when stall warnings are sent and withdrawn, and on which connections. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Connection, SendResult } from '@torc/base/ports/transport';
import { StallWarningTracker, MAX_STALL_WARNING_DURATION_MS } from '@torc/cluster/failure/stall-warning-tracker';
import { SimClock } from '@torc/sim/clock';
import { Scheduler } from '@torc/sim/scheduler';
import { decodeMessage } from '@torc/wire/peer/codec';
import { EventLoopStallWarningExchange } from '../../src/peers/event-loop-stall-warning-exchange.ts';
import { PeerHandlers } from '../../src/peers/peer-handlers.ts';

const KIB = 1024;

class FakeConnection implements Connection {
  readonly kind = 'urgent';
  readonly peer: Connection['peer'];
  readonly writesOncePerTurn: boolean;
  queuedBytes = 0;
  /** The durations of the warnings that were transmitted at once. */
  readonly durations: number[] = [];
  readonly #queued: number[] = [];

  constructor(isTls: boolean) {
    this.peer = { clusterId: 'c', node: 'n2', boot: 1, formatNumber: 1, features: [] };
    this.writesOncePerTurn = isTls;
  }

  send(bytes: Uint8Array, start: number, end: number): SendResult {
    const message = decodeMessage(bytes, start, end);
    assert(message.kind === 'busy');
    this.#queued.push(message.durationMs);
    return 'sent';
  }

  push(isImmediate = false): void {
    if (isImmediate) this.durations.push(...this.#queued.splice(0));
  }

  close(): void {}
}

interface World {
  readonly warnings: EventLoopStallWarningExchange;
  readonly link: FakeConnection;
  readonly dedicated: readonly FakeConnection[];
  readonly handlers: PeerHandlers;
  readonly pass: (ms: number) => Promise<unknown>;
}

function world({ isTls = false, isShared = false } = {}): World {
  const scheduler = new Scheduler();
  const handlers = new PeerHandlers();
  const link = new FakeConnection(isTls);
  const dedicated: FakeConnection[] = [];
  const warnings = new EventLoopStallWarningExchange({
    clock: new SimClock(scheduler),
    ring: { actor: 1, others: [2] },
    stamps: { last: 0 },
    busy: new StallWarningTracker(),
    peers: {
      handlers,
      connectionsTo: () => [link],
      sharesConnection: () => isShared,
      connectBulk: () => dedicated[dedicated.push(new FakeConnection(isTls)) - 1],
    },
  });
  handlers.emit('reached', 2);
  handlers.round();
  return { warnings, link, dedicated, handlers, pass: (ms) => scheduler.runUntil(() => false, ms) };
}

test('a node sends a stall warning when the work of a single event-loop turn exceeds a threshold', async () => {
  const { warnings, link, dedicated, pass } = world();
  warnings.announce(300 * KIB);
  await pass(1);
  warnings.announce(300 * KIB);
  assert.deepEqual(link.durations, []);
  warnings.announce(300 * KIB);
  assert.deepEqual(link.durations, [600]);
  assert.deepEqual(dedicated, []);
});

test('a node renews its stall warning only when its pending work has doubled', () => {
  const { warnings, link } = world();
  for (let count = 0; count < 200; count += 1) warnings.announce(100 * KIB);
  assert.deepEqual(link.durations, [600, 1200, 2400, 4800]);
});

test('a node withdraws its stall warning once its large message has been sent', async () => {
  const { warnings, link, pass } = world();
  warnings.announce(4000 * KIB);
  link.queuedBytes = 4000 * KIB;
  await pass(2000);
  assert.deepEqual(link.durations, [4000]);
  link.queuedBytes = 0;
  await pass(250);
  assert.deepEqual(link.durations, [4000, 0]);
});

test('a shared connection gets a second one for warnings, but only after the first warning', () => {
  const { warnings, link, dedicated, handlers } = world({ isShared: true });
  assert.equal(dedicated.length, 0);
  warnings.announce(600 * KIB);
  handlers.round();
  warnings.announce(1400 * KIB);
  assert.deepEqual([link.durations, ...dedicated.map(({ durations }) => durations)], [[600, 2000], [2000]]);
});

test('over TLS, a node sends one maximum-length stall warning on both the existing and a new connection', async () => {
  const { warnings, link, dedicated, pass } = world({ isTls: true });
  warnings.announce(600 * KIB);
  warnings.announce(20_000 * KIB);
  await pass(1000);
  assert.deepEqual(link.durations, [MAX_STALL_WARNING_DURATION_MS, 0]);
  assert.deepEqual(
    dedicated.map(({ durations }) => durations),
    [[MAX_STALL_WARNING_DURATION_MS]],
  );
});
