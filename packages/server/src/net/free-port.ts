/**
 * Whether a start can have its port: asked before the data directory is touched, so that a start that cannot serve changes nothing.
 * Nothing listens while a node recovers: clients are refused, and look elsewhere.
 */
import { createServer } from 'node:net';

/** Rejects with the system's error, `EADDRINUSE` when the port is taken. Port 0 is any that is free. */
export async function requireFreePort(host: string, port: number): Promise<void> {
  if (port === 0) return;
  const server = createServer((socket) => socket.destroy());
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen({ host, port }, resolve);
  });
  await new Promise((resolve) => {
    server.close(resolve);
  });
}
