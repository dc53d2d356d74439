/**
 * Reads from client and peer sockets into one shared buffer. By default Node.js allocates a 64 KiB buffer for each
 * read, trims it to the bytes received, and leaves the remainder to the garbage collector. Measured in a minimal
 * server, this allocation is a seventh of the cost of a read.
 *
 * Node.js accepts a caller-supplied read buffer (the `onread` option) only for outgoing connections. For an accepted
 * connection, the underlying handle is therefore moved into a new socket that is created with `onread`. This relies on
 * an undocumented field; if that field is missing, the original socket is used.
 */
import { type BoundSocket, Socket } from 'node:net';

export const READ_BUFFER_BYTES: number = 64 * 1024;

/**
 * The read buffer of all connections. Sharing it is safe because one thread reads them all, and bytes are consumed or
 * copied before the next read.
 */
const shared: Uint8Array = new Uint8Array(READ_BUFFER_BYTES);

/** The public types allow only a `BoundSocket` as a handle. */
interface Handle extends BoundSocket {
  useUserBuffer?: unknown;
}

/**
 * Returns a new socket for the same connection. Its `data` events carry the shared buffer and the byte count, and the
 * bytes are valid only during the event. `given` must have no unread bytes, and must not be used afterwards.
 */
export function withSharedReadBuffer(given: Socket): Socket {
  const internals = given as unknown as { _handle?: Handle | null };
  const handle = internals._handle;
  if (typeof handle?.useUserBuffer !== 'function') {
    given.resume();
    return given;
  }
  internals._handle = null;
  given.destroy();
  const callback = (length: number): boolean => {
    socket.emit('data', shared, length);
    return true;
  };
  const socket: Socket = new Socket({ handle, allowHalfOpen: true, onread: { buffer: shared, callback } });
  return socket;
}
