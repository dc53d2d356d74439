/**
 * Writes to a socket's file descriptor directly. The runtime's stream makes a request object, a view and a callback for
 * each write, which together cost more than running a command.
 *
 * The descriptor is in a field that the runtime does not document. Without it, as on Windows, the stream does it all.
 */
import { writeSync } from 'node:fs';
import type { Socket } from 'node:net';

interface Internals {
  readonly _handle?: { readonly fd?: number } | null;
  /** The descriptor of a TLS socket is that of the connection below it. */
  readonly encrypted?: boolean;
}

/** Gives how many of the first `length` bytes the kernel took. The caller writes the rest to the stream. */
export function writeNow(socket: Socket, bytes: Uint8Array, length: number): number {
  const { _handle: handle, encrypted } = socket as Internals;
  const fd = handle?.fd ?? -1;
  if (fd < 0 || encrypted === true || socket.writableLength > 0 || socket.writableNeedDrain) return 0;
  try {
    return writeSync(fd, bytes, 0, length);
  } catch {
    // The kernel's buffer is full, or the connection is broken: the stream meets the same, and handles both.
    return 0;
  }
}
