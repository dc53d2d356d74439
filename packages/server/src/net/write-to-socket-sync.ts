/**
 * Writes directly to a socket's file descriptor, bypassing the Node.js stream. The stream allocates a request object, a
 * buffer view and a callback for each write, which together cost more than running a command.
 *
 * The descriptor is read from an undocumented field of the socket. If that field is missing, as on Windows, all writes
 * go through the stream.
 */
import { writeSync } from 'node:fs';
import type { ClientSocket } from './client-socket.ts';

interface Internals {
  readonly _handle?: { readonly fd?: number } | null;
  /** The descriptor of a TLS socket belongs to the underlying TCP connection, so it must not be written directly. */
  readonly encrypted?: boolean;
}

/**
 * Writes up to `length` bytes directly to the socket's file descriptor, and returns how many the kernel accepted. The
 * caller must write the rest through the Node.js stream.
 */
export function writeToSocketSync(socket: ClientSocket, bytes: Uint8Array, length: number): number {
  const { _handle: handle, encrypted } = socket as Internals;
  const fd = handle?.fd ?? -1;
  if (fd < 0 || encrypted === true || socket.writableLength > 0 || socket.writableNeedDrain) return 0;
  try {
    return writeSync(fd, bytes, 0, length);
  } catch {
    // Either the kernel's send buffer is full or the connection is broken. Report that nothing was written. The caller
    // then writes through the Node.js stream, which handles both cases.
    return 0;
  }
}
