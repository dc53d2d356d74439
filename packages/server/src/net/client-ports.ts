/**
 * Listens on the plain and TLS client ports, and on the Unix socket. A new connection first waits for the connection
 * rate limiter to admit it. It then completes the TLS handshake, if any, and is handed to the server.
 */
import { createServer, type Socket } from 'node:net';
import type { Clock } from '@torc/base/ports/clock';
import { DEFAULT_CONNECTION_RATE, DEFAULT_KEEPALIVE_SECONDS, DEFAULT_TLS_CONNECTION_RATE } from '../serve-defaults.ts';
import { NOT_TLS_PROBLEM } from '../tls/describe-tls-error.ts';
import type { ClientTlsSettings } from '../tls/node-tls.ts';
import { TlsAcceptor } from '../tls/tls-acceptor.ts';
import { AcceptBacklog } from './accept-backlog.ts';
import { ConnectionRateLimiter } from './connection-rate-limiter.ts';
import { MultiAddressListener } from './listen.ts';
import { withSharedReadBuffer } from './shared-read-buffer.ts';
import { markAsUnixSocket } from './socket-addresses.ts';
import { listenOnUnixSocket } from './unix-socket.ts';

/**
 * Timeout of a TLS handshake. It is long because a client machine that opens thousands of connections at once is slow
 * to complete each handshake. Published in `docs/reference/limits.md`.
 */
const HANDSHAKE_MS = 30_000;
const MAX_KNOWN = 10_000;

const SOCKET_OPTIONS = { allowHalfOpen: true, pauseOnConnect: true };

export interface ClientSocketOptions {
  /** The path of a Unix socket to listen on. */
  readonly unixSocket?: string | undefined;
  /** The permissions of the socket file. Default: from the umask. */
  readonly unixSocketMode?: number | undefined;
  /** Disables the TCP client port, so that clients can connect only through the Unix socket. */
  readonly isPortClosed?: boolean | undefined;
  /** Idle time before TCP keepalive probes start; 0 disables them. */
  readonly keepaliveSeconds?: number | undefined;
}

export interface ClientPortOptions extends ClientSocketOptions {
  readonly host: string;
  /** All addresses to listen on. Default: `host`. */
  readonly bind?: readonly string[] | undefined;
  /** The port for clients without TLS. 0 picks a free port. */
  readonly port: number;
  readonly tls?: ClientTlsSettings | undefined;
  /** Maximum new connections per second. */
  readonly connectionRate?: number | undefined;
  readonly tlsConnectionRate?: number | undefined;
  /**
   * Observes the first read of each connection to `port`. If that port uses TLS, it is called only for a client that
   * does not, and without the bytes.
   */
  readonly onFirstBytes?: ((bytes: Uint8Array | undefined) => void) | undefined;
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
  readonly #listeners: { close(): Promise<void> }[] = [];
  readonly #handshaking = new Set<Socket>();
  /** Addresses that have authenticated, the most recent last. */
  readonly #known = new Set<string>();
  readonly #clock: Clock;
  readonly #backlog: AcceptBacklog;

  constructor(clock: Clock, options: ClientPortOptions, handler: ClientConnectionAcceptor) {
    this.#clock = clock;
    this.#backlog = new AcceptBacklog(clock);
    this.#options = options;
    this.#handler = handler;
  }

  /** The number of connections that are waiting for admission or in the TLS handshake. */
  get waiting(): number {
    return this.#admissions.reduce((sum, { waiting }) => sum + waiting, this.#handshaking.size);
  }

  /** The time for which a connection that is being admitted may have waited, in the kernel and here. */
  get maxWaitMs(): number {
    return this.#admissions.reduce((sum, { admittedAfterMs }) => sum + admittedAfterMs, this.#backlog.maxWaitMs);
  }

  /** Returns the bound ports. Rejects with the system error, or with a `UnixSocketError`. */
  async listen(): Promise<{ readonly port: number; readonly tlsPort: number | undefined }> {
    const { port, tls, unixSocket, isPortClosed = false, connectionRate = DEFAULT_CONNECTION_RATE } = this.#options;
    try {
      if (unixSocket !== undefined) await this.#listenUnix(unixSocket, connectionRate);
      const tlsPort = tls && (await this.#listenTls(tls, this.#handler));
      if (tlsPort === port || isPortClosed) return { port, tlsPort };
      const admit = (socket: Socket): void => this.#handler.take(this.#observed(withSharedReadBuffer(socket)));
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

  #observed(socket: Socket): Socket {
    const { onFirstBytes } = this.#options;
    if (onFirstBytes === undefined) return socket;
    return socket.once('data', (chunk: Uint8Array, length?: number) => onFirstBytes(chunk.subarray(0, length)));
  }

  #listenUnix(path: string, perSecond: number): Promise<void> {
    const adopt = (socket: Socket): Socket => markAsUnixSocket(withSharedReadBuffer(socket), path);
    const admit = (socket: Socket): void => this.#handler.take(adopt(socket));
    const refuse = (socket: Socket): void => this.#handler.refuse(adopt(socket), true);
    const server = createServer(SOCKET_OPTIONS, this.#admission(perSecond, admit, refuse));
    this.#listeners.push({ close: () => new Promise((resolve) => void server.close(() => resolve())) });
    return listenOnUnixSocket(server, path, this.#options.unixSocketMode);
  }

  #listenTls(settings: ClientTlsSettings, handler: SocketHandler): Promise<number> {
    const { port, certificates, authClients, algorithms, failed } = settings;
    const acceptor = new TlsAcceptor(certificates, authClients, 'clients', algorithms);
    const admit = async (socket: Socket): Promise<void> => {
      const client = socket.remoteAddress ?? '';
      const late = this.#clock.setTimer(HANDSHAKE_MS, () => socket.destroy());
      this.#handshaking.add(socket);
      const outcome = await acceptor.accept(socket);
      this.#handshaking.delete(socket);
      late.cancel();
      if ('problem' in outcome) {
        this.failedHandshakes += 1;
        if (port === this.#options.port && outcome.problem === NOT_TLS_PROBLEM) this.#options.onFirstBytes?.(undefined);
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
    const { host, bind = [host], keepaliveSeconds = DEFAULT_KEEPALIVE_SECONDS } = this.#options;
    const options = {
      ...SOCKET_OPTIONS,
      keepAlive: keepaliveSeconds > 0,
      keepAliveInitialDelay: keepaliveSeconds * 1000,
    };
    const arrive = this.#admission(perSecond, admit, refuse);
    const listeners = new MultiAddressListener(() => createServer(options, arrive));
    this.#listeners.push(listeners);
    return listeners.listen(bind, port);
  }

  /** Returns the handler for the new connections of a listener. */
  #admission(perSecond: number, admit: OnSocket, refuse: OnSocket): OnSocket {
    const admission = new ConnectionRateLimiter({ clock: this.#clock, perSecond, admit, refuse });
    this.#admissions.push(admission);
    return (socket: Socket): void => {
      this.#backlog.onAccepted();
      socket.on('error', () => socket.destroy());
      const isKnown = this.#known.size > 0 && this.#known.has(socket.remoteAddress ?? '');
      admission.arrive(socket, {
        isKnown,
        hasRoom: this.waiting < this.#handler.freeSlots() || (isKnown && this.#abortUnknownHandshake()),
      });
    };
  }
}

type OnSocket = (socket: Socket) => void;
