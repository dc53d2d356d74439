/**
 * Connections between nodes over TCP: the port on which a node takes them, and the book that says where the others are.
 * The bytes are in `docs/protocols/peer-wire.md`.
 */
import { createServer, type Server, type Socket } from 'node:net';
import { readInPlace } from '../net/read-in-place.ts';
import { FrameTransport, type FrameTransportParts } from '../transport/frame-transport.ts';
import type { LinkNetwork } from '../transport/link.ts';
import { TcpLink, type HostPort } from '../transport/tcp-link.ts';

const BACKLOG = 128;

/** The nodes and their addresses. */
export interface PeerPlace extends HostPort {
  /** The node that is meant, if only that one will do. */
  readonly node?: string;
}

/** Asked at every dial: a place may change. `undefined`: nobody is known by that address. */
export type AddressBook = (address: string) => PeerPlace | undefined;

/** A port on which peers find this node. It is bound before there is a transport, so that a taken port stops the start. */
export class PeerPort {
  readonly #server: Server;
  /** The port, once it is bound. Rejects with the system's error. */
  readonly bound: Promise<number>;
  #taker: ((socket: Socket) => void) | undefined;

  /** Port 0 picks a free one. */
  constructor({ host, port }: HostPort) {
    this.#server = createServer({ allowHalfOpen: true, noDelay: true, pauseOnConnect: true }, (given) => {
      const socket = readInPlace(given);
      socket.on('error', () => socket.destroy());
      if (this.#taker === undefined) socket.destroy();
      else this.#taker(socket);
    });
    this.bound = new Promise((resolve, reject) => {
      this.#server.once('error', reject);
      this.#server.listen({ host, port, backlog: BACKLOG }, () => {
        this.#server.off('error', reject);
        const address = this.#server.address();
        resolve(typeof address === 'object' && address !== null ? address.port : port);
      });
    });
  }

  /** The receiver of incoming traffic, which is refused until there is one. */
  onSocket(taker: (socket: Socket) => void): void {
    this.#taker = taker;
  }

  close(): void {
    this.#taker = undefined;
    this.#server.close();
  }
}

export interface TcpTransportParts extends Omit<FrameTransportParts, 'network'> {
  readonly port: PeerPort;
  readonly book: AddressBook;
}

export function tcpTransport({ port, book, ...parts }: TcpTransportParts): FrameTransport {
  const { clock } = parts;
  const network: LinkNetwork = {
    dial: (address) => {
      const place = book(address);
      return place === undefined ? undefined : { link: TcpLink.dialed(clock, place), node: place.node };
    },
    take: (taker) => port.onSocket((socket) => taker(TcpLink.taken(clock, socket))),
    close: () => port.close(),
  };
  return new FrameTransport({ ...parts, network });
}
