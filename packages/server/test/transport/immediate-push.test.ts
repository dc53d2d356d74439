/**
 * Tests that `push(true)` hands a message to the kernel before it returns, over TCP and TLS. The main thread blocks
 * until a relay in another thread has seen the bytes.
 */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, test } from 'node:test';
import { Worker } from 'node:worker_threads';
import type { Connection } from '@torc/base/ports/transport';
import { TestCertificateAuthority } from '@torc/testkit/processes/certificates';
import { until } from '@torc/testkit/until';
import { loadPeerCredentials, type PeerCredentials } from '../../src/peer-auth/peer-credentials.ts';
import { PeerDialer } from '../../src/peer-auth/peer-dialer.ts';
import { SystemClock } from '../../src/ports/clock-system.ts';
import { PeerPort, tcpTransport } from '../../src/ports/transport-tcp.ts';
import { loadCertificates } from '../../src/tls/certificates.ts';
import { identityOf } from './conformance-fixtures.ts';

const LIMIT_MS = 30_000;

/** Forwards connections to `port`, and counts the bytes that the dialing side sends. */
const RELAY = `
  const { connect, createServer } = require('node:net');
  const { parentPort, workerData: { port, relayed } } = require('node:worker_threads');
  const server = createServer((near) => {
    const far = connect(port, '127.0.0.1');
    near.on('data', ({ length }) => {
      Atomics.add(relayed, 0, length);
      Atomics.notify(relayed, 0);
    });
    for (const socket of [near, far]) socket.on('error', () => {});
    near.pipe(far).pipe(near);
  }).listen(0, '127.0.0.1', () => parentPort.postMessage(server.address().port));
`;

const authority = await TestCertificateAuthority.make();
after(() => authority[Symbol.dispose]());

async function credentialsOf(node: string, isTls: boolean): Promise<PeerCredentials> {
  if (!isTls) return loadPeerCredentials({}, undefined);
  const certificates = loadCertificates({ ...(await authority.node(node)), peerCaFile: authority.caFile });
  return loadPeerCredentials({ tlsCluster: true }, certificates);
}

/** Connects two nodes through the relay. Returns the dialing end, once it is open and idle. */
async function connectThroughRelay(
  stack: AsyncDisposableStack,
  relayed: Int32Array,
  isTls: boolean,
): Promise<Connection> {
  const clock = stack.adopt(new SystemClock(), (one) => one.close());
  const ignore = (): void => {};
  const handler = { opened: ignore, received: ignore, drained: ignore, closed: ignore };
  const relayAddress = { host: '127.0.0.1', port: 0, node: 'n2' };
  const open = async (node: string): Promise<[ReturnType<typeof tcpTransport>, number]> => {
    const credentials = await credentialsOf(node, isTls);
    const port = new PeerPort({ host: '127.0.0.1', port: 0 }, { node, credentials, refused: ignore });
    const parts = { clock, identity: identityOf(node), address: node, port, dialer: new PeerDialer(node, credentials) };
    const transport = stack.adopt(tcpTransport({ ...parts, book: () => relayAddress }), (one) => one.close());
    transport.listen(() => handler);
    return [transport, await port.bound];
  };
  const [[dialer], [, port]] = [await open('n1'), await open('n2')];
  const relay = new Worker(RELAY, { eval: true, workerData: { port, relayed } });
  stack.defer(async () => {
    await relay.terminate();
  });
  [relayAddress.port] = (await once(relay, 'message')) as [number];
  const connection = dialer.connect('n2', 'bulk', handler);
  return until('the connection is open', LIMIT_MS, () => (connection.peer === undefined ? undefined : connection));
}

for (const isTls of [false, true]) {
  test(`a flushed message is sent even while the event loop is blocked, over ${isTls ? 'TLS' : 'TCP'}`, async () => {
    await using stack = new AsyncDisposableStack();
    const relayed = new Int32Array(new SharedArrayBuffer(4));
    const connection = await connectThroughRelay(stack, relayed, isTls);
    assert.equal(connection.writesOncePerTurn, isTls);
    for (let count = 0; count < (isTls ? 1 : 3); count += 1) {
      const expected = Atomics.load(relayed, 0) + 100;
      connection.send(new Uint8Array(100), 0, 100, true);
      connection.push?.(true);
      for (let seen = Atomics.load(relayed, 0); seen < expected; seen = Atomics.load(relayed, 0)) {
        assert.notEqual(Atomics.wait(relayed, 0, seen, LIMIT_MS), 'timed-out');
      }
    }
  });
}
