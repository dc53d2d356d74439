/**
 * Listens on the plain and TLS client ports. A new connection first waits for the connection rate limiter to admit it.
 * It then completes the TLS handshake, if any, and is handed to the server.
 */
import { createServer, type Socket } from 'node:net';
import type { Clock } from '@torc/base/ports/clock';
import { DEFAULT_CONNECTION_RATE, DEFAULT_TLS_CONNECTION_RATE } from '../serve-defaults.ts';
import type { ClientTlsSettings } from '../tls/node-tls.ts';
import { TlsAcceptor } from '../tls/tls-acceptor.ts';
import { ConnectionRateLimiter } from './connection-rate-limiter.ts';
import { MultiAddressListener } from './listen.ts';
import { withSharedReadBuffer } from './shared-read-buffer.ts';

/**
 * Timeout of a TLS handshake. It is long because a client machine that opens thousands of connections at once is slow
 * to complete each handshake. Published in `docs/reference/limits.md`.
 */
const HANDSHAKE_MS = 30_000;
const MAX_KNOWN = 10_000;
/** Idle time before TCP keepalive probes start, which detect clients that vanished without closing. */
const KEEP_ALIVE_MS = 300_000;

const SOCKET_OPTIONS = {
  allowHalfOpen: true,
  pauseOnConnect: true,
  keepAlive: true,
  keepAliveInitialDelay: KEEP_ALIVE_MS,
};

export interface ClientPortOptions {
  readonly host: string;
  /** All addresses to listen on. Default: `host`. */
  readonly bind?: readonly string[] | undefined;
  /** The port for clients without TLS. 0 picks a free port. */
  readonly port: number;
  readonly tls?: ClientTlsSettings | undefined;
  /** Maximum new connections per second. */
  readonly connectionRate?: number | undefined;
  readonly tlsConnectionRate?: number | undefined;
}

export interface SocketHandler {
  take(socket: Socket): void;
  /**
   * Rejects a connection that exceeds the connection limit or has waited too long for admission. `canReply` says
   * whether an error reply can be sent first, which is possible only without TLS.
   */
  refuse(socket: Socket, canReply: boolean): void;
}

export interface ClientConnectionAcceptor extends SocketHandler {
  /** The number of additional connections that the server can accept. */
  freeSlots(): number;
}

export class ClientPortListeners {
  failedHandshakes = 0;
  readonly #options: ClientPortOptions;
  readonly #handler: ClientConnectionAcceptor;
  readonly #admissions: ConnectionRateLimiter<Socket>[] = [];
  readonly #listeners: MultiAddressListener[] = [];
  readonly #handshaking = new Set<Socket>();
  /** Addresses that have authenticated, the most recent last. */
  readonly #known = new Set<string>();
  readonly #clock: Clock;

  constructor(clock: Clock, options: ClientPortOptions, handler: ClientConnectionAcceptor) {
    this.#clock = clock;
    this.#options = options;
    this.#handler = handler;
  }

  /** The number of connections that are waiting for admission or in the TLS handshake. */
  get waiting(): number {
    return this.#admissions.reduce((sum, { waiting }) => sum + waiting, this.#handshaking.size);
  }

  /** Returns the bound ports. Rejects with the system error. */
  async listen(): Promise<{ readonly port: number; readonly tlsPort: number | undefined }> {
    const { port, tls, connectionRate = DEFAULT_CONNECTION_RATE } = this.#options;
    try {
      const tlsPort = tls && (await this.#listenTls(tls, this.#handler));
      if (tlsPort === port) return { port, tlsPort };
      const admit = (socket: Socket): void => this.#handler.take(withSharedReadBuffer(socket));
      const refuse = (socket: Socket): void => this.#handler.refuse(withSharedReadBuffer(socket), true);
      return { port: await this.#open(port, connectionRate, admit, refuse), tlsPort };
    } catch (error) {
      void this.close();
      throw error;
    }
  }

  /**
   * Opens a further port, which uses TLS if the node has a TLS port. Returns the bound port, or rejects with the system
   * error.
   */
  listenAlso(port: number, handler: SocketHandler): Promise<number> {
    const { tls, connectionRate = DEFAULT_CONNECTION_RATE } = this.#options;
    if (tls !== undefined) return this.#listenTls({ ...tls, port }, handler);
    const admit = (socket: Socket): void => handler.take(socket.resume());
    return this.#open(port, connectionRate, admit, (socket) => handler.refuse(socket.resume(), true));
  }

  /**
   * Records that a client at this address has authenticated. Later connections from the address are admitted with
   * priority.
   */
  authenticated(address: string): void {
    this.#known.delete(address);
    this.#known.add(address);
    if (this.#known.size > MAX_KNOWN) this.#known.delete(this.#known.values().next().value as string);
  }

  /** Stops listening, and closes the connections that are still waiting for admission or in the TLS handshake. */
  async close(): Promise<void> {
    for (const socket of [...this.#admissions.flatMap((one) => one.close()), ...this.#handshaking]) socket.destroy();
    await Promise.all(this.#listeners.map((one) => one.close()));
  }

  #listenTls({ port, certificates, authClients, failed }: ClientTlsSettings, handler: SocketHandler): Promise<number> {
    const acceptor = new TlsAcceptor(certificates, authClients, 'clients');
    const admit = async (socket: Socket): Promise<void> => {
      const client = socket.remoteAddress ?? '';
      const late = this.#clock.setTimer(HANDSHAKE_MS, () => socket.destroy());
      this.#handshaking.add(socket);
      const outcome = await acceptor.accept(socket);
      this.#handshaking.delete(socket);
      late.cancel();
      if ('problem' in outcome) {
        this.failedHandshakes += 1;
        return failed(client, outcome.problem);
      }
      if (outcome.hasCertificate) this.authenticated(client);
      handler.take(outcome.socket);
    };
    const { tlsConnectionRate = DEFAULT_TLS_CONNECTION_RATE } = this.#options;
    const refuse = (socket: Socket): void => handler.refuse(socket, false);
    return this.#open(port, tlsConnectionRate, (socket) => void admit(socket), refuse);
  }

  /**
   * Aborts the oldest TLS handshake from an address that has never authenticated, so that idle connections cannot use
   * up the connection limit.
   */
  #abortUnknownHandshake(): boolean {
    for (const socket of this.#handshaking) {
      if (this.#known.has(socket.remoteAddress ?? '')) continue;
      socket.destroy();
      return this.#handshaking.delete(socket);
    }
    return false;
  }

  #open(port: number, perSecond: number, admit: OnSocket, refuse: OnSocket): Promise<number> {
    const admission = new ConnectionRateLimiter({ clock: this.#clock, perSecond, admit, refuse });
    const arrive = (socket: Socket): void => {
      socket.on('error', () => socket.destroy());
      const isKnown = this.#known.size > 0 && this.#known.has(socket.remoteAddress ?? '');
      admission.arrive(socket, {
        isKnown,
        hasRoom: this.waiting < this.#handler.freeSlots() || (isKnown && this.#abortUnknownHandshake()),
      });
    };
    const listeners = new MultiAddressListener(() => createServer(SOCKET_OPTIONS, arrive));
    this.#admissions.push(admission);
    this.#listeners.push(listeners);
    return listeners.listen(this.#options.bind ?? [this.#options.host], port);
  }
}

type OnSocket = (socket: Socket) => void;
