/** The client's interface to the network, the clock and randomness. `../socket.ts` has the real implementation. */
import type { Clock } from '@torc/base/ports/clock';
import type { TlsOptions } from './setup.ts';

export interface ClientSocketEvents {
  opened(): void;
  /** `bytes` is valid only during the call. */
  data(bytes: Uint8Array): void;
  /** Called exactly once, as the last event, even if the connection never opened. */
  closed(why: string): void;
}

export interface ClientSocket {
  /** Sends the bytes. The caller must not modify `bytes` afterwards. */
  write(bytes: Uint8Array): void;
  /** Closes the connection. A `closed` event follows. */
  destroy(): void;
}

/**
 * The client's access to the network, the clock and randomness. Implementations never invoke a callback synchronously.
 */
export interface ClientPlatform {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  /**
   * Connects to `host:port` (an IPv6 address is in brackets). With `tls`, `opened` fires after the server's certificate
   * has been verified.
   */
  dial(address: string, events: ClientSocketEvents, tls?: TlsOptions): ClientSocket;
  /** Returns `count` random bytes, suitable for a globally unique id. */
  freshBytes(count: number): Uint8Array;
  /** Returns a random number in [0, 1). */
  fraction(): number;
}
