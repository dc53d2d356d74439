/**
 * Allocates ports for test servers. A server may bind its port only seconds later, or bind it again after a restart.
 * Two measures keep anything else from taking the port in the meantime:
 *
 * 1. The ports are below 32768, so the system never assigns them to outgoing connections or to listeners on port 0.
 * 2. Each test process reserves a block of ports, by listening on the block's first port. It hands out each of the
 *    block's other ports only once.
 */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';
import { PEER_PORT_OFFSET } from '@torc/server/settings/peer-list';

/** The compatibility checks, which run beside the tests, use the ports from 14,000 to 14,799. */
const FIRST_PORT = 15_000;
const BLOCK_PORTS = 50;
const BLOCKS = 140;

let unused = { from: 0, to: 0 };

/** Returns the first of `count` consecutive free ports. Their peer ports, 10,000 higher, are free too. */
export async function freePortRange(count: number): Promise<number> {
  for (;;) {
    while (unused.from + count > unused.to) unused = await claimBlock();
    const first = unused.from;
    unused.from += count;
    const ports = [...rowFrom(first, count), ...rowFrom(first + PEER_PORT_OFFSET, count)];
    const probes = (await Promise.all(ports.map(listenOn))).filter((server) => server !== undefined);
    await Promise.all(probes.map((server) => once(server.close(), 'close')));
    if (probes.length === ports.length) return first;
  }
}

/** Returns `count` consecutive free ports. */
export async function freePorts(count: number): Promise<number[]> {
  return rowFrom(await freePortRange(count), count);
}

function rowFrom(first: number, count: number): number[] {
  return Array.from({ length: count }, (_, at) => first + at);
}

async function claimBlock(): Promise<typeof unused> {
  for (let tries = 0; tries < BLOCKS; tries += 1) {
    const port = FIRST_PORT + ((process.pid + tries) % BLOCKS) * BLOCK_PORTS;
    const guard = await listenOn(port);
    guard?.unref();
    if (guard !== undefined) return { from: port + 1, to: port + BLOCK_PORTS };
  }
  throw new Error('no block of ports is free');
}

/** Resolves to `undefined` if the port is in use. */
function listenOn(port: number): Promise<Server | undefined> {
  const server = createServer((socket) => socket.destroy());
  return new Promise((resolve) => {
    server.once('error', () => resolve(undefined));
    server.listen(port, '127.0.0.1', () => resolve(server));
  });
}
