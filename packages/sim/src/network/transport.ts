/**
 * The `Transport` port of one process on the simulated network. `SimNetwork.open` creates it, and `SimNetwork.kill`
 * ends it.
 */
import { assert } from '@torc/base/assert';
import type {
  Connection,
  ConnectionHandler,
  ConnectionKind,
  PeerIdentity,
  Transport,
  TransportLimits,
} from '@torc/base/ports/transport';
import type { SimClock } from '../clock.ts';
import type { SimConnectionDependencies, SimConnection } from './connection.ts';
import type { Host } from './path.ts';
import type { NetworkSettings } from './settings.ts';

/** The services of the network that a transport uses. */
export interface SimTransportDependencies {
  readonly settings: NetworkSettings;
  sentMessages: number;
  trace(text: () => string): void;
  dial(from: SimTransport, address: string, kind: ConnectionKind, handler: ConnectionHandler): SimConnection;
  /** Frees the address of a transport that was closed. */
  release(transport: SimTransport): void;
}

export interface SimTransportOptions {
  readonly network: SimTransportDependencies;
  readonly clock: SimClock;
  readonly host: Host;
  readonly address: string;
  readonly identity: PeerIdentity;
}

export class SimTransport implements Transport, SimConnectionDependencies {
  readonly limits: TransportLimits;
  readonly settings: NetworkSettings;
  readonly clock: SimClock;
  readonly host: Host;
  readonly address: string;
  readonly identity: PeerIdentity;
  readonly #network: SimTransportDependencies;
  readonly #connections: Set<SimConnection> = new Set();
  #accept: ((connection: Connection) => ConnectionHandler) | undefined;
  #state: 'open' | 'closing' | 'dead' = 'open';
  #whenEmpty: (() => void)[] = [];

  constructor({ network, clock, host, address, identity }: SimTransportOptions) {
    this.#network = network;
    this.settings = network.settings;
    this.limits = network.settings.limits;
    this.clock = clock;
    this.host = host;
    this.address = address;
    this.identity = identity;
  }

  /** The connections whose handlers have not received `closed` yet, in order of creation. */
  get connections(): ReadonlySet<SimConnection> {
    return this.#connections;
  }

  get isDead(): boolean {
    return this.#state === 'dead';
  }

  /** The listener for connections, if there is one. */
  get accept(): ((connection: Connection) => ConnectionHandler) | undefined {
    return this.#state === 'open' ? this.#accept : undefined;
  }

  listen(accept: (connection: Connection) => ConnectionHandler): void {
    assert(this.#state !== 'closing', 'transport.listen after close');
    assert(this.#accept === undefined, 'transport.listen twice');
    this.#accept = accept;
  }

  connect(address: string, kind: ConnectionKind, handler: ConnectionHandler): Connection {
    assert(this.#state !== 'closing', 'transport.connect after close');
    assert(address !== this.address, 'transport.connect to itself');
    return this.#network.dial(this, address, kind, handler);
  }

  async close(): Promise<void> {
    if (this.#state === 'open') {
      this.#state = 'closing';
      this.#network.release(this);
      for (const connection of this.#connections) connection.close();
    }
    if (this.#connections.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#whenEmpty.push(resolve);
    });
  }

  /** Registers a connection end with this transport. Called by the network. */
  adopt(connection: SimConnection): void {
    this.#connections.add(connection);
  }

  forget(connection: SimConnection): void {
    this.#connections.delete(connection);
    if (this.#connections.size > 0) return;
    for (const resolve of this.#whenEmpty.splice(0)) resolve();
  }

  countMessage(): void {
    this.#network.sentMessages += 1;
  }

  trace(text: () => string): void {
    this.#network.trace(text);
  }

  /**
   * Simulates the death of the process: no handler is called again, and no `close` settles. Returns the connection ends
   * that it had.
   */
  die(): readonly SimConnection[] {
    this.#state = 'dead';
    this.#whenEmpty = [];
    const ends = [...this.#connections];
    for (const connection of ends) connection.die();
    this.#connections.clear();
    return ends;
  }
}
