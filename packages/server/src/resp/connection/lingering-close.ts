/** Closes our side of a connection after its output, and discards further input for a limited time. */
import { type ClientSocket, queuedBytesOf } from '../../net/client-socket.ts';

/** How long a client may take to close its side after we closed ours. */
const LINGER_MS = 5000;

/** How long a client may go without reading the remaining output. */
const UNREAD_LINGER_MS = 30_000;

export function lingeringClose(socket: ClientSocket): void {
  socket.end();
  let linger: NodeJS.Timeout | undefined;
  const wait = (): void => {
    const [unsentBytes, queuedBytes] = [socket.writableLength, queuedBytesOf(socket)];
    const check = (): void => {
      const hasRead = socket.writableLength < unsentBytes || queuedBytesOf(socket) < queuedBytes;
      if (hasRead) wait();
      else socket.destroy();
    };
    linger = setTimeout(check, unsentBytes > 0 ? UNREAD_LINGER_MS : LINGER_MS).unref();
  };
  wait();
  socket.once('close', () => clearTimeout(linger));
}
