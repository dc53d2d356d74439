/** Binds TCP ports. */
import { once } from 'node:events';
import { createServer, type Server } from 'node:net';

/** Rejects with the system's error, `EADDRINUSE` when the port is taken. Port 0 picks a free one. */
export async function listen(server: Server, host: string, port: number): Promise<void> {
  await once(server.listen({ host, port }), 'listening');
}

/**
 * Called before the data directory is touched, so that a start that cannot serve changes nothing. The port is released
 * again: clients are refused while a node recovers, and look elsewhere.
 */
export async function requireFreePort(host: string, port: number): Promise<void> {
  if (port === 0) return;
  const server = createServer((socket) => socket.destroy());
  await listen(server, host, port);
  await once(server.close(), 'close');
}
