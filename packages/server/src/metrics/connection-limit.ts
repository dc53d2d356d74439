/**
 * Limits the connections of the metrics port. At the limit an old connection is closed, not the new one. Otherwise a
 * few idle clients could lock out the health checks, and a supervisor would restart a healthy node.
 */

/** Published in `docs/reference/limits.md`. */
export const MAX_CONNECTIONS = 32;

export interface Closable {
  destroy(): void;
}

export class ConnectionLimit {
  /** The number of answers that are being computed for each connection, least recently used connection first. */
  readonly #pending = new Map<Closable, number>();

  /** Adds a connection. At the limit, closes the least recently used one, preferably one that awaits no answer. */
  add(connection: Closable): void {
    if (this.#pending.size >= MAX_CONNECTIONS) {
      const [oldest] = [...this.#pending.keys()] as [Closable];
      const evicted = [...this.#pending].find(([, pending]) => pending === 0)?.[0] ?? oldest;
      this.remove(evicted);
      evicted.destroy();
    }
    this.#pending.set(connection, 0);
  }

  remove(connection: Closable): void {
    this.#pending.delete(connection);
  }

  /** Runs `answer`, which computes a response. Sending the response does not protect a connection. */
  async during(connection: Closable, answer: () => Promise<void>): Promise<void> {
    this.#use(connection, 1);
    try {
      await answer();
    } finally {
      this.#use(connection, -1);
    }
  }

  #use(connection: Closable, change: 1 | -1): void {
    const pending = this.#pending.get(connection);
    if (pending === undefined) return;
    this.#pending.delete(connection);
    this.#pending.set(connection, pending + change);
  }
}
