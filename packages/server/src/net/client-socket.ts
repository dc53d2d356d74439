/** The part of a socket that a RESP connection uses. The HTTP server implements it in memory. */
import type { EventEmitter } from 'node:events';

export interface SocketAddresses {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
  readonly localAddress?: string | undefined;
  readonly localPort?: number | undefined;
}

/** Emits `data`, `drain`, `end`, `error` and `close`, as `net.Socket` does. */
export interface ClientSocket extends EventEmitter, SocketAddresses {
  readonly destroyed: boolean;
  readonly writableEnded: boolean;
  readonly writableLength: number;
  readonly writableNeedDrain: boolean;
  write(bytes: Uint8Array, onSent?: () => void): unknown;
  setNoDelay(isOn: boolean): unknown;
  pause(): unknown;
  resume(): unknown;
  end(): unknown;
  destroy(): unknown;
}

interface SocketHandle {
  readonly writeQueueSize?: number;
  /** The TCP handle under a TLS handle, whose own queue shrinks only when a whole write is complete. */
  readonly _parent?: SocketHandle;
}

/**
 * The bytes of the current write that the kernel has not taken yet. `writableLength` changes only when a whole write is
 * complete, so the progress within a large write is read from undocumented fields.
 */
export function queuedBytesOf(socket: Pick<ClientSocket, 'writableLength'>): number {
  const { _handle: handle } = socket as { readonly _handle?: SocketHandle | null };
  const { _parent: tcp = handle } = handle ?? {};
  return tcp?.writeQueueSize ?? socket.writableLength;
}
