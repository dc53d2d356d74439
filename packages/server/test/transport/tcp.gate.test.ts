/**
 * Tests behaviour specific to the TCP transport: unknown peers, other versions, ports in use, and reaching the wrong
 * node.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeBye } from '@torc/wire/frame/bye';
import { FRAME_KIND_BYE, HEADER_BYTES, FRAME_KIND_HELLO, FRAME_KIND_MESSAGE } from '@torc/wire/frame/frame';
import { FRAME_READY, FrameReader } from '@torc/wire/frame/frame-reader';
import { decodeHello } from '@torc/wire/frame/hello';
import { PeerPort } from '../../src/ports/transport-tcp.ts';
import { until } from '@torc/testkit/until';
import { identityOf, SMALL_LIMITS } from './conformance-fixtures.ts';
import { openPort } from './peer-port.ts';
import { frameOf, helloFrame, RawPeer } from '@torc/testkit/clients/raw-peer';

const LIMIT_MS = 60_000;

/** Decodes the first frame received. Returns its kind and, for a BYE frame, the reason for closing. */
function firstFrame(heard: Uint8Array): readonly [number, string | undefined] {
  const reader = new FrameReader();
  reader.feed(heard);
  assert.equal(reader.next(), FRAME_READY, reader.problem);
  const { kind, bytes, start, end } = reader;
  return [kind, kind === FRAME_KIND_BYE ? decodeBye(bytes, start, end) : undefined];
}

test("a peer with another version, another cluster or this node's name is disconnected with the reason", async () => {
  await using port = await openPort(identityOf('a'));
  for (const [hello, why] of [
    [helloFrame(identityOf('b'), 2), 'unknown-version'],
    [helloFrame(identityOf('b', 1, 'another')), 'another-cluster'],
    [helloFrame(identityOf('a', 9)), 'same-name'],
  ] as const) {
    const raw = await RawPeer.connect(port.port);
    raw.socket.write(hello);
    await raw.ended;
    assert.deepEqual(firstFrame(raw.heard), [FRAME_KIND_BYE, why]);
  }
  assert.equal(port.taken.length, 0);
});

test('a peer that sends no handshake, or an incomplete one, is disconnected after the timeout', async () => {
  await using port = await openPort(identityOf('a'));
  const hello = helloFrame(identityOf('b'));
  const begunMs = performance.now();
  const peers = await Promise.all(
    [0, 5, HEADER_BYTES, hello.length - 1].map(async (bytes) => {
      const raw = await RawPeer.connect(port.port);
      raw.socket.write(hello.slice(0, bytes));
      return raw;
    }),
  );
  await Promise.all(peers.map((raw) => raw.ended));
  assert.ok(performance.now() - begunMs >= SMALL_LIMITS.connectMs);
  assert.equal(
    peers.reduce((sum, raw) => sum + raw.heard.length, 0),
    0,
    'bytes said to strangers',
  );
});

test('pending handshakes are limited to a few dozen, and established peers stay connected', async () => {
  await using port = await openPort(identityOf('a'));
  const friend = await RawPeer.connect(port.port);
  friend.socket.write(helloFrame(identityOf('b')));
  await until('the friend is taken', LIMIT_MS, () => port.taken.length === 1);
  const unknownPeers = await Promise.all(Array.from({ length: 200 }, () => RawPeer.connect(port.port)));
  await until(
    'most are turned away',
    LIMIT_MS,
    () => unknownPeers.filter(({ socket }) => socket.destroyed).length >= 136,
  );
  friend.socket.write(frameOf(FRAME_KIND_MESSAGE, 1, Uint8Array.of(1, 2, 3)));
  await until('the friend is answered', LIMIT_MS, () => friend.heard.length > 60);
  for (const raw of [friend, ...unknownPeers]) raw.socket.destroy();
});

test('the handshake reply echoes the connection type, even if a message arrives together with the hello', async () => {
  await using port = await openPort(identityOf('a'));
  const raw = await RawPeer.connect(port.port);
  raw.socket.write(Buffer.concat([helloFrame(identityOf('b')), frameOf(FRAME_KIND_MESSAGE, 1, Uint8Array.of(7))]));
  await until('it is answered', LIMIT_MS, () => raw.heard.length > 60);
  const reader = new FrameReader();
  reader.feed(raw.heard);
  assert.equal(reader.next(), FRAME_READY);
  assert.equal(reader.kind, FRAME_KIND_HELLO);
  assert.deepEqual(decodeHello(reader.bytes, reader.start, reader.end), { kind: 'urgent', identity: identityOf('a') });
  raw.socket.destroy();
});

test('a connection is refused if a node other than the dialed one answers', async () => {
  await using port = await openPort(identityOf('b'));
  await using dialer = await openPort(identityOf('a'), () => ({ host: '127.0.0.1', port: port.port, node: 'c' }));
  const reasons: string[] = [];
  dialer.transport.connect('c', 'urgent', {
    opened: () => reasons.push('opened'),
    received: () => {},
    drained: () => {},
    closed: (reason) => reasons.push(reason),
  });
  await until('it was refused', LIMIT_MS, () => reasons.length > 0);
  assert.deepEqual(reasons, ['wrong-peer']);
  await until('the other side let go', LIMIT_MS, () => port.taken.length === 0);
});

test('startup fails if the peer port is in use', async () => {
  await using port = await openPort(identityOf('a'));
  await assert.rejects(new PeerPort({ host: '127.0.0.1', port: port.port }).bound, { code: 'EADDRINUSE' });
});
