/** A test fixture for a node's peer port: an echo server that records the connections it accepts. */
import type { Connection, ConnectionHandler, PeerIdentity } from '@torc/base/ports/transport';
import { SystemClock } from '../../src/ports/clock-system.ts';
import type { FrameTransport } from '../../src/transport/frame-transport.ts';
import { PeerPort, tcpTransport, type PeerEndpointLookup } from '../../src/ports/transport-tcp.ts';
import { SMALL_LIMITS } from './conformance-fixtures.ts';

export interface TestPort extends AsyncDisposable {
  readonly port: number;
  readonly transport: FrameTransport;
  readonly taken: Connection[];
}

/** Opens a peer that accepts every connection and echoes each message. It looks up addresses to dial in `book`. */
export async function openPort(identity: PeerIdentity, book: PeerEndpointLookup = () => undefined): Promise<TestPort> {
  const clock = new SystemClock();
  const peerPort = new PeerPort({ host: '127.0.0.1', port: 0 });
  const port = await peerPort.bound;
  const transport = tcpTransport({
    clock,
    identity,
    address: identity.node,
    port: peerPort,
    book,
    limits: SMALL_LIMITS,
  });
  const taken: Connection[] = [];
  transport.listen((connection): ConnectionHandler => {
    taken.push(connection);
    return {
      opened: () => {},
      received: (bytes, start, end) => void connection.send(bytes, start, end),
      drained: () => {},
      closed: () => void taken.splice(taken.indexOf(connection), 1),
    };
  });
  return {
    port,
    transport,
    taken,
    async [Symbol.asyncDispose]() {
      await transport.close();
      clock.close();
    },
  };
}
