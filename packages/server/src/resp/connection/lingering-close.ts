/** Closes our side of a connection, and discards further input for a limited time. */
import type { ClientSocket } from '../../net/client-socket.ts';

/** How long a client may take to close its side after we closed ours. */
const LINGER_MS = 5000;

export function lingeringClose(socket: ClientSocket): void {
  socket.end();
  const linger = setTimeout(() => socket.destroy(), LINGER_MS).unref();
  socket.once('close', () => clearTimeout(linger));
}
