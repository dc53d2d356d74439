/** A burst from a peer is delivered over several turns, in order, and its backlog is bounded. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Clock } from '@torc/base/ports/clock';
import { NO_OP_PROBE } from '@torc/base/ports/probe';
import { Broker } from '@torc/node/pubsub/broker';
import { Subscriber } from '@torc/node/pubsub/subscriptions';
import { IncomingPeerMessageQueue } from '../../src/pubsub/incoming-peer-message-queue.ts';

test('a burst of messages is delivered in order over several turns, and those beyond 64 MiB are dropped', () => {
  const turnEnds: (() => void)[] = [];
  const broker = new Broker(NO_OP_PROBE);
  const queue = new IncomingPeerMessageQueue(
    { onTurnEnd: (callback) => void turnEnds.push(callback) } as Clock,
    broker,
  );
  const heard: number[] = [];
  const subscriber = new Subscriber(({ payload }) => void heard.push(payload.byteOffset));
  broker.subscriptions.add(subscriber, 'channel', 'c');
  const bytes = new Uint8Array(2 * 1024 * 1024);
  const add = (n: number): void =>
    queue.add({ kind: 'channel', channel: Buffer.from('c'), payload: bytes.subarray(n, n + 1024 * 1024) });

  for (let n = 0; n < 70; n += 1) add(n);
  assert.equal(heard.length, 4);
  assert.equal(broker.counts.droppedFromPeers, 2);
  turnEnds.shift()?.();
  assert.equal(heard.length, 8);
  add(68);
  while (turnEnds.length > 0) turnEnds.shift()?.();
  assert.deepEqual(
    heard,
    Array.from({ length: 69 }, (_, n) => n),
  );
});
