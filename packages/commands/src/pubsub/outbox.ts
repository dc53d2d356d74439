/**
 * The messages and keyspace events that the running command has produced. A command never sends them itself, because
 * its writes may still be dropped:
 *
 * 1. If a command throws, or must run again, `execute` discards its messages and events with its writes.
 * 2. When a command ends, `execute` passes its events to the broker, which waits for the commit.
 * 3. Messages travel with the command's reply, from the leader if the command was forwarded. The client's node
 *    publishes them when it releases that reply, so a connection's messages keep their order.
 *
 * Nested commands, such as those of a transaction, share the outbox of their session.
 */
import { type Broker, MAX_UNCOMMITTED_KEYSPACE_EVENT_BYTES } from '@torc/node/pubsub/broker';
import { memoryBytesOf, type Message } from '@torc/node/pubsub/message';

export interface PublishedMessage extends Message {
  /** The index, within its transaction, of the command that published the message; 0 outside a transaction. */
  readonly step: number;
}

interface Entry {
  readonly message: PublishedMessage;
  readonly isEvent: boolean;
}

export class PubSubOutbox {
  /** The number of messages and events. It can be used as a savepoint for `truncate`. */
  size = 0;
  /** The index of the running command within its transaction. */
  step = 0;
  /** The approximate memory of the messages, which exceeds their encoded size. */
  messageBytes = 0;
  #entries: Entry[] = [];
  #eventBytes = 0;
  /** The number of keyspace events that were dropped because the running command exceeded their size limit. */
  #droppedEvents = 0;

  get events(): Message[] {
    return this.#entries.filter(({ isEvent }) => isEvent).map(({ message }) => message);
  }

  publish(message: Message): void {
    this.#add(message, false);
  }

  /** Adds everything to another outbox, as that of its running command unless `keepsSteps` is set. */
  copyTo(other: PubSubOutbox, keepsSteps = false): void {
    for (const { message, isEvent } of this.#entries)
      other.#add(message, isEvent, keepsSteps ? message.step : other.step);
    other.#droppedEvents += this.#droppedEvents;
  }

  /** Adds messages that were accepted earlier, by a leader or before their reply had to wait. */
  restore(messages: readonly Message[]): void {
    for (const message of messages) this.#add(message, false);
  }

  notify(event: Message): void {
    this.#add(event, true);
  }

  /** Discards everything that was added after the savepoint `size`. */
  truncate(size: number): void {
    if (size >= this.size) return;
    for (const { message, isEvent } of this.#entries.splice(size)) {
      if (isEvent) this.#eventBytes -= memoryBytesOf(message);
      else this.messageBytes -= memoryBytesOf(message);
    }
    if (this.#eventBytes === 0) this.#droppedEvents = 0;
    this.size = size;
  }

  /** Moves the keyspace events to the broker, which publishes them when `batch` is committed. */
  sendEvents(broker: Broker, batch: number): void {
    if (this.#eventBytes === 0) return;
    broker.counts.droppedEvents += this.#droppedEvents;
    this.#droppedEvents = 0;
    this.#eventBytes = 0;
    for (const { message, isEvent } of this.#entries) if (isEvent) broker.publishEvent(batch, message);
    this.#entries = this.#entries.filter(({ isEvent }) => !isEvent);
    this.size = this.#entries.length;
  }

  /** Empties the outbox, and returns its messages. Call it after `execute`. */
  take(): PublishedMessage[] {
    const messages = this.#entries.filter(({ isEvent }) => !isEvent).map(({ message }) => message);
    this.truncate(0);
    return messages;
  }

  #add(message: Message, isEvent: boolean, step: number = this.step): void {
    if (isEvent && this.#eventBytes >= MAX_UNCOMMITTED_KEYSPACE_EVENT_BYTES) {
      this.#droppedEvents += 1;
      return;
    }
    const { kind, channel, payload } = message;
    this.size = this.#entries.push({ message: { kind, channel, payload, step }, isEvent });
    if (isEvent) this.#eventBytes += memoryBytesOf(message);
    else this.messageBytes += memoryBytesOf(message);
  }
}
