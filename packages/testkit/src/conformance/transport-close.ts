/**
 * Transport suite cases for ending connections: `close` on either side, resets, timeouts, and the callbacks that
 * follow.
 */
import { type ConformanceCase, expect, expectEqual, pseudoRandomBytes } from './suite.ts';
import {
  type RecordingEndpoint,
  expectReceivedIsPrefixOfSent,
  messages,
  type TransportFixture,
  defineTransportTestCase,
} from './transport-fixture.ts';

export const CONNECTION_CLOSE_CASES: readonly ConformanceCase<TransportFixture>[] = [
  defineTransportTestCase('close calls `closed` exactly once on each side', async (world) => {
    const { near, far } = await world.pair();
    near.close();
    expectEqual(near.reasons.length, 0, 'closed from within close');
    await world.expectSoon(() => near.isClosed && far.isClosed, 'both sides heard of it');
    expectEqual(`${near.reasons.join()} ${far.reasons.join()}`, 'closed closed', 'reasons');
    near.close();
    far.close();
    await world.fixture.rest();
    expectEqual(near.reasons.length + far.reasons.length, 2, 'ends heard');
  }),
  defineTransportTestCase('messages sent before close are delivered before `closed`', async (world) => {
    const { near, far } = await world.pair('bulk');
    const sent = messages(80, 2000);
    for (const message of sent) near.send(message);
    near.close();
    expectEqual(near.send(pseudoRandomBytes(5)), 'refused', 'a message after close');
    await world.expectDelivered(far, sent, 'what was sent before it');
    await world.expectSoon(() => near.isClosed && far.isClosed, 'both sides ended');
    if (world.fixture.isCalm) expectEqual(far.reasons.join(), 'closed', 'the other side’s reason');
  }),
  defineTransportTestCase(
    'when the accepting side closes, its messages arrive and it receives no more',
    async (world) => {
      const { near, far } = await world.pair();
      const [there, back] = [messages(60, 900, 1), messages(60, 900, 2)];
      for (const message of there) near.send(message);
      for (const message of back) far.send(message);
      far.close();
      await world.expectDelivered(near, back, 'what the closing side sent');
      await world.expectSoon(() => near.isClosed && far.isClosed, 'both sides ended');
      expectEqual(far.messages.length, 0, 'messages for the side that closed');
    },
  ),
  defineTransportTestCase('when both sides close at once, neither receives further messages', async (world) => {
    const { near, far } = await world.pair();
    for (const message of messages(20)) {
      near.send(message);
      far.send(message);
    }
    near.close();
    far.close();
    await world.expectSoon(() => near.isClosed && far.isClosed, 'both sides ended');
    expectEqual(`${near.reasons.join()} ${far.reasons.join()}`, 'closed closed', 'reasons');
    expectEqual(near.messages.length + far.messages.length, 0, 'messages after close');
  }),
  defineTransportTestCase('after a close inside `received`, no more messages are delivered', async (world) => {
    const { near, far } = await world.pair();
    const sent = messages(50);
    far.hooks = {
      received: () => {
        if (far.messages.length === 5) far.close();
      },
    };
    for (const message of sent) near.send(message);
    await world.expectSoon(() => near.isClosed && far.isClosed, 'both sides ended');
    expectReceivedIsPrefixOfSent(far, sent, 'what it heard');
    expect(far.messages.length <= 5, `heard ${far.messages.length} messages`);
    if (world.fixture.isCalm) expectEqual(far.messages.length, 5, 'messages');
  }),
  defineTransportTestCase('closing inside `opened` or the accept callback ends both sides', async (world) => {
    const [a, b] = [world.fixture.open('a'), world.fixture.open('b')];
    const taken = world.listen(b, (end) => end.close());
    const hasty = world.dial(a, b.address, 'urgent', { opened: () => hasty.close() });
    const patient = world.dial(a, b.address, 'urgent');
    await world.expectSoon(() => hasty.isClosed && patient.isClosed, 'both dialing sides ended');
    await world.expectSoon(() => taken.length === 2 && taken.every((end) => end.isClosed), 'the taken sides ended');
    expectEqual(taken.map((end) => end.opens).join(), '0,0', '`opened` after a close in accept');
  }),
  defineTransportTestCase('closing a connection before it opens calls only `closed`', async (world) => {
    const [a, b] = [world.fixture.open('a'), world.fixture.open('b')];
    const taken = world.listen(b);
    const near = world.dial(a, b.address);
    near.send(pseudoRandomBytes(10));
    near.close();
    await world.expectSoon(() => near.isClosed, 'it ended');
    await world.expectSoon(() => taken.every((end) => end.isClosed), 'so did the other side, if it ever began');
    expectEqual(`${near.opens} ${near.reasons.join()}`, '0 closed', 'what was heard');
    expectEqual(
      taken.reduce((sum, end) => sum + end.messages.length, 0),
      0,
      'messages of a connection given up',
    );
  }),
  defineTransportTestCase('inside `closed`, send is refused and close does nothing', async (world) => {
    const { near, far } = await world.pair();
    const results: string[] = [];
    far.hooks = {
      closed: () => {
        results.push(far.send(pseudoRandomBytes(3)));
        far.close();
      },
    };
    near.close();
    await world.expectSoon(() => far.isClosed && near.isClosed, 'both sides ended');
    expectEqual(results.join(), 'refused', 'a message in `closed`');
  }),
  defineTransportTestCase(
    'a reset closes both sides, and the received messages are a prefix of those sent',
    async (world) => {
      const { near, far } = await world.pair('bulk');
      const sent = messages(200, 2000);
      for (const message of sent) near.send(message);
      await world.fixture.until(() => far.messages.length >= 20 || far.isClosed);
      world.fixture.reset();
      await world.expectSoon(() => near.isClosed && far.isClosed, 'both sides ended');
      expectReceivedIsPrefixOfSent(far, sent, 'what arrived');
      for (const reason of [...near.reasons, ...far.reasons]) {
        expect(reason === 'reset' || reason === 'timed-out', `the reason is ${reason}`);
      }
      expectEqual(near.send(pseudoRandomBytes(1)), 'refused', 'a message after the break');
    },
  ),
  defineTransportTestCase('a reset closes idle connections, and a new connection then works', async (world) => {
    const { a, b, near, far, taken } = await world.pair();
    world.fixture.reset();
    await world.expectSoon(() => near.isClosed && far.isClosed, 'both sides ended');
    const again = world.dial(a, b.address);
    const sent = messages(10);
    for (const message of sent) again.send(message);
    await world.expectSoon(() => taken.length === 2, 'a second was taken');
    await world.expectDelivered(taken[1] as RecordingEndpoint, sent, 'messages on the second');
    expectEqual(near.messages.length + far.messages.length, 0, 'messages on the first');
  }),
  defineTransportTestCase('connecting from inside `closed` opens a new connection', async (world) => {
    const { a, b, near, taken } = await world.pair();
    const sent = messages(5);
    let again: RecordingEndpoint | undefined;
    near.hooks = {
      closed: () => {
        again = world.dial(a, b.address);
        for (const message of sent) again.send(message);
      },
    };
    world.fixture.reset();
    await world.expectSoon(() => again !== undefined && taken.length === 2, 'the second was taken');
    await world.expectDelivered(taken[1] as RecordingEndpoint, sent, 'messages on it');
  }),
  defineTransportTestCase('a network pause shorter than the silence timeout loses no messages', async (world) => {
    const { a, near, far } = await world.pair();
    const sent = messages(100);
    for (const message of sent.slice(0, 50)) near.send(message);
    world.fixture.hold();
    for (const message of sent.slice(50)) near.send(message);
    await world.fixture.rest();
    expect(a.transport.limits.silenceMs > 0, 'a limit of silence');
    world.fixture.release();
    await world.expectDelivered(far, sent, 'what was sent before and during the pause');
  }),
  defineTransportTestCase(
    'both sides time out when the network drops all traffic, whether busy or idle',
    async (world) => {
      const { a, b, near, far, taken } = await world.pair();
      const idle = world.dial(a, b.address, 'bulk');
      await world.expectSoon(() => idle.opens > 0 && taken.length === 2, 'the second is open');
      world.fixture.hold();
      near.send(pseudoRandomBytes(100));
      const ends = [near, far, idle, taken[1] as RecordingEndpoint];
      await world.expectSoon(() => ends.every((end) => end.isClosed), 'all ends heard of the silence');
      expectEqual(ends.map((end) => end.reasons.join()).join(), 'timed-out,timed-out,timed-out,timed-out', 'reasons');
      world.fixture.release();
      const again = world.dial(a, b.address);
      await world.expectSoon(() => again.opens > 0, 'a new one opens when there is an answer again');
    },
  ),
  defineTransportTestCase('a connection attempt times out when the network drops all traffic', async (world) => {
    const [a, b] = [world.fixture.open('a'), world.fixture.open('b')];
    const taken = world.listen(b);
    world.fixture.hold();
    const near = world.dial(a, b.address);
    near.send(pseudoRandomBytes(10));
    await world.expectSoon(() => near.isClosed, 'it gave up');
    expectEqual(`${near.opens} ${near.reasons.join()}`, '0 timed-out', 'what was heard');
    world.fixture.release();
    await world.fixture.rest();
    expectEqual(
      taken.reduce((sum, end) => sum + end.messages.length, 0),
      0,
      'messages of a connection given up',
    );
  }),
];
