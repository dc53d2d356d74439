/** The client's ports: connections, time, ids. `../socket.ts` has the real ones. */
import type { Clock } from '@torc/base/ports/clock';
import type { TlsOptions } from './setup.ts';

export interface LinkEvents {
  opened(): void;
  /** Valid until it returns. */
  data(bytes: Uint8Array): void;
  /** Once, and last; also when it never opened. */
  closed(why: string): void;
}

export interface Link {
  /** The bytes stay as they are. */
  write(bytes: Uint8Array): void;
  /** `closed` follows. */
  destroy(): void;
}

/** No callback runs inside a call. */
export interface Machine {
  readonly clock: Pick<Clock, 'monotonicMs' | 'setTimer'>;
  /** `address`: `host:port`, with brackets around an IPv6 address. With `tls` it opens once the node's certificate is accepted. */
  dial(address: string, events: LinkEvents, tls?: TlsOptions): Link;
  /** So many bytes that nobody else has drawn, and nobody will. */
  freshBytes(count: number): Uint8Array;
  /** A number in [0, 1). */
  fraction(): number;
}
