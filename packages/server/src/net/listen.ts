/** Binds TCP ports. */
import { lookup } from 'node:dns/promises';
import { once } from 'node:events';
import { type AddressInfo, createServer, isIP, type Server } from 'node:net';

/**
 * The length of the accept queue. It is large because thousands of clients may reconnect at once. The kernel caps it at
 * its own limit.
 */
export const BACKLOG = 4096;

/** Listens on the same port on several addresses. */
export class MultiAddressListener {
  readonly #servers: Server[] = [];
  readonly #create: () => Server;
  #closed: Promise<unknown> | undefined;

  constructor(create: () => Server) {
    this.#create = create;
  }

  /** Returns the bound port; 0 picks a free one. Rejects with the system error, such as `EADDRINUSE`. */
  async listen(hosts: readonly string[], port: number): Promise<number> {
    let bound = port;
    try {
      const addresses = await Promise.all(
        hosts.map(async (host) => (isIP(host) ? host : (await lookup(host)).address)),
      );
      for (const host of new Set(addresses)) {
        const server = this.#create();
        this.#servers.push(server);
        // As in Redis, `::` means IPv6 only, so that `0.0.0.0` can be bound as well.
        await once(server.listen({ host, port: bound, backlog: BACKLOG, ipv6Only: host === '::' }), 'listening');
        // A failed accept must not crash the node.
        server.on('error', () => {});
        bound = (server.address() as AddressInfo).port;
      }
    } catch (error) {
      void this.close();
      throw error;
    }
    return bound;
  }

  /** Frees the port immediately. Resolves when the connections tracked by the servers have closed too. */
  async close(): Promise<void> {
    this.#closed ??= Promise.all(this.#servers.map((server) => new Promise((resolve) => void server.close(resolve))));
    await this.#closed;
  }
}

/**
 * Checks that the port can be bound. Called before the data directory is touched, so that a failed start changes
 * nothing. The port is released again, so that during recovery clients are refused and try another node.
 */
export async function requireFreePort(hosts: readonly string[], port: number): Promise<void> {
  if (port === 0) return;
  const listeners = new MultiAddressListener(() => createServer((socket) => socket.destroy()));
  await listeners.listen(hosts, port);
  await listeners.close();
}

/** The port of a service beside RESP is in use or not permitted. */
export class ServicePortError extends Error {
  override readonly name = 'ServicePortError';

  constructor(service: 'HTTP' | 'metrics' | 'Sentinel', port: number, cause: Error) {
    const flag = `--${service.toLowerCase()}-port${service === 'Sentinel' ? '' : ', or 0 for a free one'}`;
    super(`cannot listen on ${service} port ${port} (${cause.message}); choose another with ${flag}`, { cause });
  }
}
