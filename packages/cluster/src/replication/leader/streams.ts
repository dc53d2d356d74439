/**
 * A leader's outgoing streams, indexed by their pending work. Each event-loop turn visits only the streams with work,
 * so its cost does not depend on the number of peers.
 */
import { assert } from '@torc/base/assert';
import type { ReplicationStreamId } from '../persisted-state.ts';
import { OutgoingStream, type OutgoingStreamsByPendingWork } from './outgoing-stream.ts';

export class OutgoingStreams implements OutgoingStreamsByPendingWork {
  readonly pending: OutgoingStream[] = [];
  readonly lagging: Set<OutgoingStream> = new Set();
  readonly partners: Set<OutgoingStream> = new Set();
  readonly #byNode = new Map<number, OutgoingStream>();

  get all(): Iterable<OutgoingStream> {
    return this.#byNode.values();
  }

  to(node: number): OutgoingStream | undefined {
    return this.#byNode.get(node);
  }

  open(node: number, name: ReplicationStreamId): OutgoingStream {
    assert(!this.#byNode.has(node), 'the previous stream to a node has ended');
    const stream = new OutgoingStream(node, name, this);
    this.#byNode.set(node, stream);
    return stream;
  }

  end(stream: OutgoingStream): void {
    assert(this.#byNode.get(stream.to) === stream, 'only the current stream to a node is ended');
    stream.isOver = true;
    this.#byNode.delete(stream.to);
    this.lagging.delete(stream);
    this.partners.delete(stream);
    const at = this.pending.indexOf(stream);
    if (at >= 0) this.pending.splice(at, 1);
  }

  /**
   * Empties `pending`, and resets those streams for the next event-loop turn. Call it after sending the turn's last
   * replication message.
   */
  endTurn(): void {
    for (let stream = this.pending.pop(); stream !== undefined; stream = this.pending.pop()) stream.endTurn();
  }
}
