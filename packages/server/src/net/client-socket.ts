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
