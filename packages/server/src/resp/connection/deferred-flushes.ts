/**
 * Batches the replies to a pipeline whose commands were forwarded to several partition leaders. The replies that arrive
 * first are delayed briefly, so that all can be sent together. Otherwise the server and the client would each make one
 * system call per leader.
 */
import type { Clock } from '@torc/base/ports/clock';

const MAX_DELAY_MS = 5;

export interface DeferredFlushConnection {
  isDeferred: boolean;
  /** Called when the delay has expired. The connection sends its ready replies at the end of this event-loop turn. */
  endDeferral(): void;
}

export class DeferredFlushes {
  readonly #clock: Clock;
  #connections: DeferredFlushConnection[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  add(connection: DeferredFlushConnection): void {
    if (connection.isDeferred) return;
    connection.isDeferred = true;
    if (this.#connections.length === 0) this.#clock.setTimer(MAX_DELAY_MS, this.#flush);
    this.#connections.push(connection);
  }

  readonly #flush = (): void => {
    const connections = this.#connections;
    this.#connections = [];
    for (const connection of connections) connection.endDeferral();
  };
}
