/**
 * The transport conformance tests for send queues. They cover the size limits, the `slow` and `drained` backpressure
 * signals, and rejected messages.
 */
import { type ConformanceCase, expect, expectEqual, pseudoRandomBytes } from './suite.ts';
import {
  type RecordingEndpoint,
  type TransportFixture,
  defineTransportTestCase,
  type TransportHarness,
} from './transport-fixture.ts';

/**
 * Upper limits for filling a send queue. A queue bounded to a few hundred KiB is full long before either is reached.
 */
const MAX_MESSAGES = 200_000;
const MAX_BYTES = 8 * 1024 * 1024;

export const BACKPRESSURE_CASES: readonly ConformanceCase<TransportFixture>[] = [
  defineTransportTestCase("the transport's limits are positive and consistent with each other", async ({ fixture }) => {
    const { limits } = fixture.open('a').transport;
    for (const [name, limit] of Object.entries(limits)) {
      expect(Number.isFinite(limit) && limit > 0, `${name} is ${String(limit)}`);
    }
    expect(limits.highWaterBytes < limits.queueBytes, 'the high-water mark lies below the bound');
    expect(limits.messageBytes + limits.highWaterBytes / 2 < limits.queueBytes, 'any message fits half a queue');
  }),
  defineTransportTestCase(
    'a filling send queue returns `slow`, then `refused`, and stays within its limit',
    async (world) => {
      const { a, near, far } = await world.pair();
      const { limits } = a.transport;
      world.fixture.hold();
      const { taken, sawSlow } = fill(near, 1000);
      expect(sawSlow, 'it was slow before it was full');
      expect(near.connection.queuedBytes <= limits.queueBytes, `queued ${near.connection.queuedBytes}`);
      expect(near.connection.queuedBytes >= limits.highWaterBytes, 'a full queue is above its high-water mark');
      expectEqual(near.drains, 0, 'drained while it was filled');
      world.fixture.release();
      await world.expectDelivered(far, taken, 'what was taken');
    },
  ),
  defineTransportTestCase(
    '`send` returns `sent` below the high-water mark, and `slow` at or above it',
    async (world) => {
      const { a, near } = await world.pair();
      const { highWaterBytes } = a.transport.limits;
      world.fixture.hold();
      const message = pseudoRandomBytes(500);
      let result = near.send(message);
      for (let count = 1; result !== 'refused'; count++) {
        expect(count * message.length < MAX_BYTES, 'the queue has no bound');
        const { queuedBytes } = near.connection;
        expectEqual(result, queuedBytes < highWaterBytes ? 'sent' : 'slow', `answer at ${queuedBytes} queued bytes`);
        result = near.send(message);
      }
    },
  ),
  defineTransportTestCase(
    '`drained` fires once each time that a full queue falls to half the high-water mark',
    async (world) => {
      const { a, near, far } = await world.pair();
      const { limits } = a.transport;
      let queuedBytes = -1;
      near.hooks = {
        drained: () => {
          queuedBytes = near.connection.queuedBytes;
        },
      };
      const rounds: Uint8Array[] = [];
      for (let round = 1; round <= 3 && near.isOpen; round++) {
        rounds.push(...fill(near, 3000, round * 10_000).taken);
        await world.expectSoon(() => near.drains >= round || near.isClosed, `drained came in round ${round}`);
        if (near.isClosed) break;
        expect(queuedBytes <= limits.highWaterBytes / 2, `drained at ${queuedBytes} queued bytes`);
      }
      await world.expectDelivered(far, rounds, 'what was taken');
      if (world.fixture.isCalm) expectEqual(near.drains, 3, 'times that it was drained');
    },
  ),
  defineTransportTestCase('after `drained`, a message of the maximum size is accepted', async (world) => {
    const { a, near, far } = await world.pair('bulk');
    const { messageBytes } = a.transport.limits;
    const longest = pseudoRandomBytes(messageBytes, 3);
    let result: string | undefined;
    near.hooks = {
      drained: () => {
        result ??= near.send(longest);
      },
    };
    const { taken } = fill(near, messageBytes);
    await world.expectSoon(() => near.drains > 0 || near.isClosed, 'drained came');
    if (near.isClosed) return;
    expect(result === 'sent' || result === 'slow', `the longest message: ${String(result)}`);
    await world.expectDelivered(far, [...taken, longest], 'all that was taken');
  }),
  defineTransportTestCase('`drained` does not fire if `send` never returned `slow`', async (world) => {
    const { near, far } = await world.pair();
    const sent = Array.from({ length: 20 }, (_, i) => pseudoRandomBytes(200, i + 1));
    for (const message of sent) near.send(message);
    await world.expectDelivered(far, sent, 'a few messages');
    await world.fixture.rest();
    expectEqual(near.drains, 0, 'times that it was drained');
  }),
  defineTransportTestCase("empty messages count towards the send queue's limit", async (world) => {
    const { near } = await world.pair();
    world.fixture.hold();
    const nothing = new Uint8Array(0);
    let count = 0;
    while (count < MAX_MESSAGES && near.send(nothing) !== 'refused') count++;
    expect(count < MAX_MESSAGES, `took ${count} empty messages`);
    expect(near.connection.queuedBytes > 0, 'they count');
  }),
  defineTransportTestCase('the send queue is bounded before the connection opens, too', async (world) => {
    const [a, b] = [world.fixture.open('a'), world.fixture.open('b')];
    const taken = world.listen(b);
    const near = world.dial(a, b.address);
    const { taken: sent } = fill(near, 2000);
    expect(near.connection.queuedBytes <= a.transport.limits.queueBytes, 'within the bound');
    await world.expectSoon(() => taken.length === 1, 'the connection was taken');
    await world.expectDelivered(taken[0] as RecordingEndpoint, sent, 'what was taken');
  }),
  defineTransportTestCase('a full send queue does not block another connection to the same peer', async (world) => {
    const { a, b, near, taken } = await world.pair('bulk');
    fill(near, 4000);
    const other = world.dial(a, b.address, 'bulk');
    const sent = [pseudoRandomBytes(100, 5)];
    expectEqual(other.send(sent[0] as Uint8Array), 'sent', 'a message on the other');
    await world.expectSoon(() => taken.length === 2, 'the other was taken');
    await world.expectDelivered(taken[1] as RecordingEndpoint, sent, 'its message');
    await takenAll(world, near);
  }),
  defineTransportTestCase('queuedBytes is 0 once all messages are delivered, and after close', async (world) => {
    const { near, far } = await world.pair();
    const { taken } = fill(near, 1500);
    await world.expectDelivered(far, taken, 'what was taken');
    await world.expectSoon(() => near.connection.queuedBytes === 0, 'nothing is queued');
    near.close();
    await world.expectSoon(() => near.isClosed, 'it closed');
    expectEqual(near.send(pseudoRandomBytes(1)), 'refused', 'a message after the end');
    expectEqual(near.connection.queuedBytes, 0, 'queued bytes after the end');
  }),
];

/** Sends messages until the connection's send queue is full, without yielding to the event loop. */
function fill(end: RecordingEndpoint, maxBytes: number, seed: number = 1): { taken: Uint8Array[]; sawSlow: boolean } {
  const taken: Uint8Array[] = [];
  let sawSlow = false;
  let takenBytes = 0;
  for (;;) {
    expect(taken.length < MAX_MESSAGES && takenBytes < MAX_BYTES, 'the queue has no bound');
    const message = pseudoRandomBytes(1 + ((taken.length * 131) % maxBytes), seed + taken.length);
    const result = end.send(message);
    if (result === 'refused') return { taken, sawSlow };
    sawSlow ||= result === 'slow';
    taken.push(message);
    takenBytes += message.length;
  }
}

async function takenAll(world: TransportHarness, end: RecordingEndpoint): Promise<void> {
  await world.expectSoon(() => end.connection.queuedBytes === 0, 'the queue went down');
}
