/**
 * Tracks the connection on which each peer sends appends and commands. Acknowledgements and results return on
 * the same connection, so that the peer notices when one is lost.
 */
import type { Connection } from '@torc/base/ports/transport';

export class InboundConnections {
  readonly #connections = new Map<number, Connection>();
  readonly #left: (actor: number, connection: Connection) => void;

  /** `left` is called when a peer's connection has closed or was replaced. */
  constructor(left: (actor: number, connection: Connection) => void) {
    this.#left = left;
  }

  of(actor: number): Connection | undefined {
    return this.#connections.get(actor);
  }

  track(actor: number, connection: Connection): void {
    const before = this.#connections.get(actor);
    if (before === connection) return;
    this.#connections.set(actor, connection);
    if (before === undefined) return;
    // Close the previous connection, because the peer may still be using it. A delayed message can arrive on a dead
    // connection, and make this node switch to that connection from the live one. The peer would then keep sending
    // appends on the live connection, and this node would ignore them. Closing it makes the peer reconnect.
    before.close();
    this.#left(actor, before);
  }

  /** Closes all tracked connections, so that the peers reconnect and begin new replication streams. */
  closeAll(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  onClosed(connection: Connection): void {
    for (const [actor, speaking] of this.#connections) {
      if (speaking !== connection) continue;
      this.#connections.delete(actor);
      this.#left(actor, connection);
    }
  }
}
