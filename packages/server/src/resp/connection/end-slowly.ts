/** Ends our side of a connection; what the client still sends is passed over, for a while. */
import type { Socket } from 'node:net';

/** How long a client may take to close its side after we closed ours. */
const LINGER_MS = 5000;

export function endSlowly(socket: Socket): void {
  socket.end();
  const linger = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.once('close', () => clearTimeout(linger));
}
