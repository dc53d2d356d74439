/**
 * On which connection each peer speaks of leaders: one that the peer opened. What answers that goes back on the same one, so the peer notices when an answer is
 * lost.
 */
import type { Connection } from '@torc/base/ports/transport';

export class Speaking {
  readonly #connections = new Map<number, Connection>();
  readonly #left: (actor: number) => void;

  /** `left`: nothing more comes on the connection on which the peer spoke. */
  constructor(left: (actor: number) => void) {
    this.#left = left;
  }

  of(actor: number): Connection | undefined {
    return this.#connections.get(actor);
  }

  spoke(actor: number, connection: Connection): void {
    const before = this.#connections.get(actor);
    if (before === connection) return;
    this.#connections.set(actor, connection);
    if (before === undefined) return;
    // A late message on a dead connection may displace the live one. Its peer has to learn that the stream has ended
    // here, or it would send frames for ever that nobody takes.
    before.close();
    this.#left(actor);
  }

  /** Peers begin anew, and say everything again. */
  cut(): void {
    for (const connection of this.#connections.values()) connection.close();
  }

  ended(connection: Connection): void {
    for (const [actor, speaking] of this.#connections) {
      if (speaking !== connection) continue;
      this.#connections.delete(actor);
      this.#left(actor);
    }
  }
}
