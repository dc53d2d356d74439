/**
 * Closes a deadlocked connection: its input buffer is full, and the client reads no replies. A client that keeps
 * reading, however slowly, is not affected.
 */
import type { Clock, Timer } from '@torc/base/ports/clock';
import { type ClientSocket, queuedBytesOf } from '../../net/client-socket.ts';

/** How long a client whose input buffer is full may go without reading a reply. */
const STALL_MS = 30_000;

interface StallHost<C> {
  readonly clock: Clock;
  /** Called when the client has read nothing for `STALL_MS`. Closes the connection. */
  stalled(connection: C): void;
}

interface WatchedConnection {
  readonly socket: ClientSocket;
  readonly output: { readonly unsentBytes: number };
}

export class ClientReadStallDetector<C extends WatchedConnection> {
  readonly #host: StallHost<C>;
  readonly #connection: C;
  #timer: Timer | undefined;

  constructor(host: StallHost<C>, connection: C) {
    this.#host = host;
    this.#connection = connection;
  }

  begin(): void {
    if (this.#timer !== undefined) return;
    const { output, socket } = this.#connection;
    const [unsentBytes, queuedBytes] = [output.unsentBytes, queuedBytesOf(socket)];
    this.#timer = this.#host.clock.setTimer(STALL_MS, () => {
      this.#timer = undefined;
      if (output.unsentBytes < unsentBytes || queuedBytesOf(socket) < queuedBytes) this.begin();
      else this.#host.stalled(this.#connection);
    });
  }

  end(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
