/**
 * Paces the delivery of messages from other nodes. A local publisher is paced by its connection, but a peer can send a
 * burst whose delivery to many subscribers would stall the event loop, and with it the heartbeats. Messages beyond the
 * work limit of one event-loop turn therefore wait for the next, in their order.
 */
import type { Clock } from '@torc/base/ports/clock';
import type { Broker } from '@torc/node/pubsub/broker';
import { memoryBytesOf, type Message } from '@torc/node/pubsub/message';

/** The work of one turn, in bytes written to subscribers. It takes a few milliseconds. */
const TURN_BYTES = 8 * 1024 * 1024;

/** Comparing a message with one pattern counts as writing this many bytes. */
const PATTERN_BYTES = 128;

/** Further messages are dropped while this much is waiting. Published in `docs/reference/limits.md`. */
const MAX_WAITING_BYTES = 64 * 1024 * 1024;

export class IncomingPeerMessageQueue {
  readonly #clock: Clock;
  readonly #broker: Broker;
  /** The waiting messages are those in `#older` from its end to its start, followed by those in `#newer`. */
  #older: Message[] = [];
  #newer: Message[] = [];
  #waitingBytes = 0;
  /** The work done in this turn. While it is above 0, `#nextTurn` is scheduled. */
  #workBytes = 0;

  constructor(clock: Clock, broker: Broker) {
    this.#clock = clock;
    this.#broker = broker;
  }

  add(message: Message): void {
    if (this.#broker.subscriptions.size === 0) return;
    if (this.#workBytes < TURN_BYTES) this.#deliver(message);
    else if (this.#waitingBytes >= MAX_WAITING_BYTES) this.#broker.counts.droppedFromPeers += 1;
    else {
      this.#newer.push(message);
      this.#waitingBytes += memoryBytesOf(message);
    }
  }

  readonly #nextTurn = (): void => {
    this.#workBytes = 0;
    while (this.#waitingBytes > 0 && this.#workBytes < TURN_BYTES) {
      if (this.#older.length === 0) [this.#older, this.#newer] = [this.#newer.reverse(), []];
      const message = this.#older.pop() as Message;
      this.#waitingBytes -= memoryBytesOf(message);
      this.#deliver(message);
    }
  };

  #deliver(message: Message): void {
    const broker = this.#broker;
    if (this.#workBytes === 0) this.#clock.onTurnEnd(this.#nextTurn);
    const writeCount = 1 + broker.deliver(message);
    this.#workBytes += writeCount * memoryBytesOf(message) + broker.subscriptions.localTopics.pattern * PATTERN_BYTES;
  }
}
