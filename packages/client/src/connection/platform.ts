/** The client's interface to the network, the clock and randomness. `../socket.ts` has the real implementation. */
import type { ClientSocket, ClientSocketEvents } from '@torc/wire/resp/client-connection';
import type { CallTimeoutClock } from '../api/call.ts';
import type { TlsOptions } from './setup.ts';

/**
 * The client's access to the network, the clock and randomness. Implementations never invoke a callback synchronously.
 */
export interface ClientPlatform {
  readonly clock: CallTimeoutClock;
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
