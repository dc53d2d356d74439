/**
 * The inboxes of all subscribers of a server. It sends their messages once per event-loop turn, and limits their total
 * memory by disconnecting the subscribers that are furthest behind.
 */
import type { ByteRange } from '@torc/base/byte-range';
import type { Clock } from '@torc/base/ports/clock';
import type { Session } from '@torc/commands/session';
import { Subscriber } from '@torc/node/pubsub/subscriptions';
import { MessageEncoder } from './message-encoder.ts';
import { SubscriberInbox, type SubscriberInboxDeps, type SubscriberConnectionOutput } from './inbox.ts';

export class SubscriberInboxes implements SubscriberInboxDeps {
  readonly clock: Clock;
  readonly maxBytes: number;
  /** The memory of the queued chunks. A chunk that several subscribers share counts once. */
  bytes = 0;
  /** The number of subscribers that were disconnected for reading too slowly. */
  evictions = 0;
  readonly #all = new Set<SubscriberInbox>();
  readonly #references = new Map<Uint8Array, number>();
  readonly #encoder = new MessageEncoder();
  #scheduled: SubscriberInbox[] = [];

  constructor(clock: Clock, maxBytes: number) {
    this.clock = clock;
    this.maxBytes = maxBytes;
  }

  open(output: SubscriberConnectionOutput): SubscriberInbox {
    const inbox = new SubscriberInbox(this, output);
    this.#all.add(inbox);
    return inbox;
  }

  /** Creates a subscriber that fills the inbox of a connection with the messages that its user may see. */
  subscriberOf(inbox: SubscriberInbox, session: Pick<Session, 'reply' | 'maySee'>): Subscriber {
    return new Subscriber((message, pattern) => {
      if (session.maySee(message)) this.add(inbox, this.#encoder.encode(message, pattern, session.reply.protocol));
    });
  }

  add(inbox: SubscriberInbox, frame: ByteRange): void {
    inbox.add(frame);
    if (this.bytes > this.maxBytes) this.#makeRoom();
  }

  close(inbox: SubscriberInbox): void {
    inbox.close();
    this.#all.delete(inbox);
  }

  schedule(inbox: SubscriberInbox): void {
    inbox.isScheduled = true;
    if (this.#scheduled.push(inbox) === 1) this.clock.onTurnEnd(this.#send);
  }

  retain(chunk: Uint8Array): void {
    const references = this.#references.get(chunk) ?? 0;
    if (references === 0) this.bytes += chunk.length;
    this.#references.set(chunk, references + 1);
  }

  release(chunk: Uint8Array): void {
    const references = this.#references.get(chunk) ?? 0;
    if (references > 1) this.#references.set(chunk, references - 1);
    else if (this.#references.delete(chunk)) this.bytes -= chunk.length;
  }

  onEvicted(): void {
    this.evictions += 1;
  }

  readonly #send = (): void => {
    const scheduled = this.#scheduled;
    this.#scheduled = [];
    this.#encoder.forget();
    for (const inbox of scheduled) {
      inbox.isScheduled = false;
      inbox.send();
    }
  };

  #makeRoom(): void {
    for (const inbox of [...this.#all].sort((a, b) => b.bytes - a.bytes)) {
      if (this.bytes <= this.maxBytes) return;
      inbox.evict();
    }
  }
}
