/**
 * Has the bytes of clients and peers read into one array that all connections share. Left to itself the runtime takes 64 KiB of memory for each read, cuts
 * them to what came, and leaves the rest to the collector: a seventh of what a server that only answers takes for a read.
 *
 * The runtime offers that for connections that a program opens (`onread`), not for those that a server is given. So the
 * connection is taken out of its socket and put into another that is told of the array. Both go through a field that the runtime does not
 * document; where it is not there, the socket is used as it is.
 */
import { Socket, type OnReadOpts, type SocketConstructorOpts } from 'node:net';

export const READ_BYTES: number = 64 * 1024;

/** Bytes are consumed or copied before the next read, since one thread reads all connections in turn. */
const shared: Uint8Array = new Uint8Array(READ_BYTES);

interface Handle {
  useUserBuffer?: unknown;
}

type Adoption = SocketConstructorOpts & { readonly handle: Handle; readonly onread: OnReadOpts };

/**
 * A socket for the same connection. Its `data` events carry the shared array and how many bytes of it came; they stay as they are until the
 * event is over, no longer. `given` is used up; it must hold no unread bytes.
 */
export function readInPlace(given: Socket): Socket {
  const internals = given as unknown as { _handle?: Handle | null };
  const handle = internals._handle;
  if (typeof handle?.useUserBuffer !== 'function') {
    given.resume();
    return given;
  }
  internals._handle = null;
  given.destroy();
  const options: Adoption = { handle, allowHalfOpen: true, onread: sharedReads(() => socket) };
  const socket: Socket = new Socket(options);
  return socket;
}

function sharedReads(socket: () => Socket): OnReadOpts {
  return {
    buffer: shared,
    callback(bytes) {
      socket().emit('data', shared, bytes);
      return true;
    },
  };
}
