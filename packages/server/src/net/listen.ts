/** Binds TCP ports. */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { type AddressInfo, createServer, isIP, type Server } from 'node:net';

/** The kernel lowers it to its own bound. Thousands of clients may come back in the same moment. */
const BACKLOG = 4096;

/** One port on several addresses. */
export class Listeners {
  readonly #servers: Server[] = [];
  readonly #create: () => Server;
  #closed: Promise<unknown> | undefined;

  constructor(create: () => Server) {
    this.#create = create;
  }

  /** Gives the port; 0 picks a free one. Rejects with the system's error, `EADDRINUSE` for a port that is taken. */
  async listen(hosts: readonly string[], port: number): Promise<number> {
    let bound = port;
    try {
      const addresses = await Promise.all(
        hosts.map(async (host) => (isIP(host) ? host : (await lookup(host)).address)),
      );
      for (const host of new Set(addresses)) {
        const server = this.#create();
        this.#servers.push(server);
        // As in Redis, `::` stands for IPv6 alone, so that `0.0.0.0` can stand beside it.
        await once(server.listen({ host, port: bound, backlog: BACKLOG, ipv6Only: host === '::' }), 'listening');
        // A failed accept must not end the node.
        server.on('error', () => {});
        bound = (server.address() as AddressInfo).port;
      }
    } catch (error) {
      void this.close();
      throw error;
    }
    return bound;
  }

  /** The port is free at once. Settles when the connections that the servers count have ended, too. */
  async close(): Promise<void> {
    this.#closed ??= Promise.all(this.#servers.map((server) => new Promise((resolve) => void server.close(resolve))));
    await this.#closed;
  }
}

/** Rejects with the system's error, `EADDRINUSE` when the port is taken. Port 0 picks a free one. */
export async function listen(server: Server, host: string, port: number): Promise<void> {
  await once(server.listen({ host, port }), 'listening');
}

/**
 * Called before the data directory is touched, so that a start that cannot serve changes nothing. The port is released
 * again: clients are refused while a node recovers, and look elsewhere.
 */
export async function requireFreePort(hosts: readonly string[], port: number): Promise<void> {
  if (port === 0) return;
  const listeners = new Listeners(() => createServer((socket) => socket.destroy()));
  await listeners.listen(hosts, port);
  await listeners.close();
}
