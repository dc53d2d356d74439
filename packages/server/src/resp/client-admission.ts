/** Accepts clients on the RESP, HTTP and Sentinel ports, and rejects those above the connection limit. */
import type { Socket } from 'node:net';
import type { Clock } from '@torc/base/ports/clock';
import { ClientPortListeners } from '../net/client-ports.ts';
import type { ClientSocket } from '../net/client-socket.ts';
import type { Connection } from './connection.ts';
import { lingeringClose } from './connection/lingering-close.ts';
import type { RespServerOptions } from './resp-server-options.ts';

/**
 * A client that is rejected because of the connection limit is kept connected until it has been sent an error reply.
 * This is the maximum number of such extra sockets.
 */
const MAX_REFUSED_SOCKETS = 16;
const TOO_MANY_CLIENTS = '-ERR max number of clients reached\r\n';

/** A protocol on a port of its own, such as HTTP, whose requests are translated into RESP commands. */
export interface ClientProtocol {
  /** The bytes for a client that is rejected because of the connection limit. */
  readonly refusal: string;
  /**
   * Serves an admitted client. It must call `connect` once, before it returns. The resulting connection runs the
   * client's commands, and represents the client in the connection limit and in CLIENT LIST.
   */
  serve(socket: Socket, connect: (link: ClientSocket) => Connection): void;
}

export interface AdmissionHost {
  connectionCount(): number;
  connect(socket: ClientSocket): Connection;
  onRefused(): void;
}

export class ClientAdmission {
  readonly ports: ClientPortListeners;
  readonly #options: RespServerOptions;
  readonly #host: AdmissionHost;
  /**
   * The number of open client sockets. They are counted here because `withSharedReadBuffer` replaces accepted sockets
   * with new ones, which `net.Server` does not count.
   */
  #open = 0;
  /** Called when the last socket closes. */
  #whenEmpty: () => void = () => {};

  constructor(clock: Clock, options: RespServerOptions, host: AdmissionHost) {
    this.#options = options;
    this.#host = host;
    this.ports = new ClientPortListeners(clock, options, {
      freeSlots: () => this.#freeSlots(),
      take: (socket) => this.accept(this.#counted(socket)),
      refuse: (socket, canReply) => this.#refuse(this.#counted(socket), canReply ? TOO_MANY_CLIENTS : undefined),
    });
  }

  /** Opens a port for another protocol. Its clients share the limits and the TLS settings of RESP clients. */
  listenFor(protocol: ClientProtocol, port: number): Promise<number> {
    return this.ports.listenAlso(port, {
      take: (socket) => {
        if (this.#freeSlots() <= 0) this.#refuse(this.#counted(socket), protocol.refusal);
        else protocol.serve(this.#counted(socket), (link) => this.#host.connect(link));
      },
      refuse: (socket, canReply) => this.#refuse(this.#counted(socket), canReply ? protocol.refusal : undefined),
    });
  }

  /** Opens a port on which the node acts only as a Sentinel. */
  listenAsSentinel(port: number): Promise<number> {
    const serve: ClientProtocol['serve'] = (socket, connect) => {
      connect(socket).session.isOnSentinelPort = true;
    };
    return this.listenFor({ refusal: TOO_MANY_CLIENTS, serve }, port);
  }

  accept(socket: Socket): void {
    if (this.#freeSlots() <= 0) this.#refuse(socket, TOO_MANY_CLIENTS);
    else this.#host.connect(socket);
  }

  /** Closes the ports. Resolves when all client sockets have closed too. */
  async close(): Promise<void> {
    const closed = this.ports.close();
    const empty = new Promise<void>((resolve) => {
      this.#whenEmpty = resolve;
      if (this.#open === 0) resolve();
    });
    await Promise.all([closed, empty]);
  }

  #freeSlots(): number {
    return Math.min(this.#options.maxConnections, this.#descriptorLimit()) - this.#host.connectionCount();
  }

  #refuse(socket: Socket, reply: string | undefined): void {
    this.#host.onRefused();
    // Close the rejected socket without an error reply if it uses TLS, or if too many sockets are open. Sending the
    // reply keeps a file descriptor in use until the socket closes.
    const isCrowded = this.#open + this.ports.waiting > this.#descriptorLimit() + MAX_REFUSED_SOCKETS;
    if (reply === undefined || isCrowded) return void socket.destroy();
    socket.on('error', () => socket.destroy());
    socket.write(reply);
    lingeringClose(socket);
  }

  #descriptorLimit(): number {
    return this.#options.clientLimit?.() ?? Number.POSITIVE_INFINITY;
  }

  #counted(socket: Socket): Socket {
    this.#open += 1;
    socket.once('close', () => {
      this.#open -= 1;
      if (this.#open === 0) this.#whenEmpty();
    });
    return socket;
  }
}
