/**
 * The conformance suite of the `Transport` port. This file has the cases for peer identity and the transport's
 * lifecycle, and collects those for messages, bounds and closing. The cases also pass on a network that breaks
 * connections at random.
 */
import { InvariantError } from '@torc/base/assert';
import { protocolFeatures } from '@torc/base/protocol';
import { type ConformanceCase, expectEqual, expectListsEqual, expectThrows, pseudoRandomBytes } from './suite.ts';
import {
  type RecordingEndpoint,
  messages,
  type TransportFixture,
  defineTransportTestCase,
} from './transport-fixture.ts';
import { BACKPRESSURE_CASES } from './transport-backpressure.ts';
import { CONNECTION_CLOSE_CASES } from './transport-close.ts';
import { MESSAGE_DELIVERY_CASES } from './transport-messages.ts';

const PEER_CASES: readonly ConformanceCase<TransportFixture>[] = [
  defineTransportTestCase(
    "both sides learn the peer's identity when the connection opens, and not before",
    async (world) => {
      const [a, b] = [world.fixture.open('a', { boot: 3 }), world.fixture.open('b', { boot: 2 ** 40 + 1 })];
      const taken = world.listen(b);
      const near = world.dial(a, b.address);
      expectEqual(near.connection.peer?.node, undefined, 'a peer before it is open');
      await world.expectSoon(() => near.opens > 0 && taken[0]?.opens === 1, 'both sides are open');
      const [there, here] = [near.connection.peer, taken[0]?.connection.peer];
      expectListsEqual([there?.node ?? '', there?.boot ?? -1], ['b', 2 ** 40 + 1], 'the peer of the dialing side');
      expectListsEqual([here?.node ?? '', here?.boot ?? -1], ['a', 3], 'the peer of the side that was taken');
      expectEqual(there?.clusterId, here?.clusterId, 'the cluster');
      expectEqual(there?.formatNumber, here?.formatNumber, 'the format number');
      expectEqual(there?.features.join(), here?.features.join(), 'the features');
    },
  ),
  defineTransportTestCase('a peer of another cluster is refused, and hears nothing', async (world) => {
    const [a, b] = [world.fixture.open('a'), world.fixture.open('b', { clusterId: 'another' })];
    const [takenA, takenB] = [world.listen(a), world.listen(b)];
    const [there, back] = [world.dial(a, b.address), world.dial(b, a.address, 'bulk')];
    there.send(pseudoRandomBytes(10));
    back.send(pseudoRandomBytes(10));
    await world.expectSoon(() => there.isClosed && back.isClosed, 'both were refused');
    expectListsEqual([...there.reasons, ...back.reasons], ['wrong-peer', 'wrong-peer'], 'reasons');
    await world.fixture.rest();
    expectEqual(there.opens + back.opens + takenA.length + takenB.length, 0, 'connections that were opened');
    expectEqual(there.connection.peer?.node, undefined, 'the peer of a connection that never was');
  }),
  defineTransportTestCase(
    'peers refuse each other if their protocol numbers differ by more than one',
    async (world) => {
      const [a, b] = [
        world.fixture.open('a', { features: protocolFeatures(6) }),
        world.fixture.open('b', { features: protocolFeatures(8) }),
      ];
      const [takenA, takenB] = [world.listen(a), world.listen(b)];
      const [there, back] = [world.dial(a, b.address), world.dial(b, a.address, 'bulk')];
      await world.expectSoon(() => there.isClosed && back.isClosed, 'both were refused');
      expectListsEqual([...there.reasons, ...back.reasons], ['incompatible', 'incompatible'], 'reasons');
      expectEqual(there.opens + back.opens + takenA.length + takenB.length, 0, 'connections that were opened');
    },
  ),
  defineTransportTestCase('a peer that claims the same name is refused', async (world) => {
    const [a, twin] = [world.fixture.open('a'), world.fixture.open('a', { address: 'elsewhere', boot: 9 })];
    const taken = world.listen(twin);
    const near = world.dial(a, twin.address);
    await world.expectSoon(() => near.isClosed, 'it was refused');
    expectEqual(`${near.opens} ${near.reasons.join()} ${taken.length}`, '0 wrong-peer 0', 'what was heard');
  }),
  defineTransportTestCase('a connection to an address without a listener is refused', async (world) => {
    const [a, b] = [world.fixture.open('a'), world.fixture.open('b')];
    const dialed = [world.dial(a, b.address), world.dial(a, world.fixture.nowhere)];
    dialed[0]?.send(pseudoRandomBytes(10));
    expectEqual(dialed.filter((end) => end.isClosed).length, 0, 'ends within connect');
    await world.expectSoon(() => dialed.every((end) => end.isClosed), 'both were refused');
    expectListsEqual(
      dialed.map((end) => `${end.opens} ${end.reasons.join()}`),
      ['0 refused', '0 refused'],
      'what was heard',
    );
    const taken = world.listen(b);
    const later = world.dial(a, b.address);
    await world.expectSoon(() => later.opens > 0 && taken.length === 1, 'once somebody listens, it opens');
  }),
  defineTransportTestCase('two nodes that connect to each other at once get two working connections', async (world) => {
    const [a, b] = [world.fixture.open('a'), world.fixture.open('b')];
    const [takenA, takenB] = [world.listen(a), world.listen(b)];
    const [there, back] = [world.dial(a, b.address), world.dial(b, a.address)];
    const [first, second] = [messages(10, 100, 1), messages(10, 100, 2)];
    for (const message of first) there.send(message);
    for (const message of second) back.send(message);
    await world.expectSoon(() => takenA.length === 1 && takenB.length === 1, 'both were taken');
    await world.expectDelivered(takenB[0] as RecordingEndpoint, first, 'what went there');
    await world.expectDelivered(takenA[0] as RecordingEndpoint, second, 'what came back');
  }),
];

const LIFECYCLE_CASES: readonly ConformanceCase<TransportFixture>[] = [
  defineTransportTestCase("connecting to the transport's own address throws InvariantError", async (world) => {
    const a = world.fixture.open('a');
    const taken = world.listen(a);
    expectThrows(InvariantError, () => world.dial(a, a.address), 'a dial to itself');
    await world.fixture.rest();
    expectEqual(taken.length, 0, 'connections');
  }),
  defineTransportTestCase('a second call of listen throws InvariantError', async (world) => {
    const a = world.fixture.open('a');
    world.listen(a);
    expectThrows(InvariantError, () => world.listen(a), 'a second listen');
  }),
  defineTransportTestCase('closing a transport resolves only after all its connections have closed', async (world) => {
    const { a, b, near, far, taken } = await world.pair();
    const second = world.dial(a, b.address, 'bulk');
    const dialing = world.dial(a, world.fixture.nowhere);
    await world.expectSoon(() => second.opens > 0 && taken.length === 2, 'the second is open');
    let settled = false;
    const heard: boolean[] = [];
    const closing = world
      .call(() => a.transport.close())
      .then(() => {
        heard.push(near.isClosed, second.isClosed, dialing.isClosed);
        settled = true;
      });
    await world.expectSoon(() => settled, 'close settled');
    await closing;
    expectListsEqual(heard.map(String), ['true', 'true', 'true'], 'who had heard of it by then');
    await world.expectSoon(
      () => far.isClosed && (taken[1] as RecordingEndpoint).isClosed,
      'the other sides heard of it',
    );
    expectEqual(far.reasons.join(), 'closed', 'the other side’s reason');
  }),
  defineTransportTestCase('closing a transport still delivers the messages already sent', async (world) => {
    const { a, near, far } = await world.pair('bulk');
    const sent = messages(60, 3000);
    for (const message of sent) near.send(message);
    let settled = false;
    const closing = world
      .call(() => a.transport.close())
      .then(() => {
        settled = true;
      });
    await world.expectDelivered(far, sent, 'what was sent before');
    await world.expectSoon(() => settled, 'close settled');
    await closing;
  }),
  defineTransportTestCase('a closed transport refuses connections, and can be closed again', async (world) => {
    const [a, b] = [world.fixture.open('a'), world.fixture.open('b')];
    const taken = world.listen(b);
    let settled = 0;
    const closing = [b.transport.close(), b.transport.close()].map((work) => work.then(() => settled++));
    await world.expectSoon(() => settled === 2, 'both calls settled');
    await Promise.all(closing);
    const near = world.dial(a, b.address);
    await world.expectSoon(() => near.isClosed, 'a dial was refused');
    expectEqual(`${near.reasons.join()} ${taken.length}`, 'refused 0', 'what was heard');
    expectThrows(InvariantError, () => world.dial(b, a.address), 'connect after close');
    expectThrows(InvariantError, () => world.listen(b), 'listen after close');
  }),
  defineTransportTestCase(
    'a node that restarts at the same address is reachable, with its new boot number',
    async (world) => {
      const { a, b, near, far } = await world.pair();
      let settled = false;
      const closing = b.transport.close().then(() => {
        settled = true;
      });
      await world.expectSoon(() => settled && near.isClosed && far.isClosed, 'the first life is over');
      await closing;
      const next = world.fixture.open('b', { boot: 2 });
      expectEqual(next.address, b.address, 'the address');
      const taken = world.listen(next);
      const again = world.dial(a, next.address);
      const sent = messages(10);
      for (const message of sent) again.send(message);
      await world.expectSoon(() => again.opens > 0 && taken.length === 1, 'the second life is found');
      expectEqual(again.connection.peer?.boot, 2, 'its boot number');
      await world.expectDelivered(taken[0] as RecordingEndpoint, sent, 'messages to the second life');
      expectEqual(far.messages.length, 0, 'messages to the first');
    },
  ),
];

export const TRANSPORT_CASES: readonly ConformanceCase<TransportFixture>[] = [
  ...PEER_CASES,
  ...LIFECYCLE_CASES,
  ...MESSAGE_DELIVERY_CASES,
  ...BACKPRESSURE_CASES,
  ...CONNECTION_CLOSE_CASES,
];
