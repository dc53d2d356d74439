/** Holds messages until the commit log batch that they depend on is committed, and releases them in their order. */
import { memoryBytesOf, type Message } from './message.ts';

interface Held {
  readonly batch: number;
  readonly messages: Message[];
  bytes: number;
}

export class PublishAfterCommitQueue {
  /** The approximate memory of the held messages. */
  bytes = 0;
  /** Groups of messages, with strictly increasing batch numbers. */
  readonly #groups: Held[] = [];
  readonly #send: (message: Message) => void;

  constructor(send: (message: Message) => void) {
    this.#send = send;
  }

  /** Sends a message after `batch` has been committed, and after all earlier messages. Batch 0 needs no commit. */
  add(batch: number, message: Message): void {
    let last = this.#groups.at(-1);
    if (batch > (last?.batch ?? 0)) {
      last = { batch, messages: [], bytes: 0 };
      this.#groups.push(last);
    }
    if (last === undefined) return this.#send(message);
    last.messages.push(message);
    last.bytes += memoryBytesOf(message);
    this.bytes += memoryBytesOf(message);
  }

  /** Call when all batches up to `batch` are committed. */
  committed(batch: number): void {
    while (this.#groups.length > 0 && (this.#groups[0] as Held).batch <= batch) {
      const { messages, bytes } = this.#groups.shift() as Held;
      this.bytes -= bytes;
      for (const message of messages) this.#send(message);
    }
  }

  /** Drops the messages that wait for batches after `batch`, which were or may be rolled back. Returns their number. */
  dropAbove(batch: number): number {
    let dropped = 0;
    while ((this.#groups.at(-1)?.batch ?? batch) > batch) {
      const { messages, bytes } = this.#groups.pop() as Held;
      this.bytes -= bytes;
      dropped += messages.length;
    }
    return dropped;
  }
}
