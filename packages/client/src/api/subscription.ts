/** The messages of a `Store.subscribe` call, queued until the application reads them. */
import { bufferOf, type NodeBuffer } from './bytes.ts';
import { cancellable } from './cancellable.ts';
import type { MessageSink } from './driver.ts';
import { TorcError } from './errors.ts';
import { checkArguments } from './options.ts';

/** Limit on the unread messages of one subscription. Published in `docs/reference/limits.md`. */
const MAX_UNREAD_BYTES = 32 * 1024 * 1024;

/** The memory charged for an unread message in addition to its channel and payload. */
const OVERHEAD_BYTES = 256;

/** A message that a subscription has received. */
export interface Message {
  readonly channel: NodeBuffer;
  readonly payload: NodeBuffer;
  /** The pattern that matched the channel. Present only in a subscription to patterns. */
  readonly pattern?: NodeBuffer;
}

/**
 * A subscription to channels or patterns. Read its messages with one `for await` loop; leaving the loop closes the
 * subscription. If it ends for another reason, the loop gets the remaining messages and then throws a `TorcError`:
 * `busy` if 32 MiB of messages were unread, `denied` if the user lost access, or `closed` if an in-process node
 * stopped.
 */
export class Subscription implements AsyncIterable<Message> {
  /** @internal */
  readonly sink: MessageSink;
  #unread: Message[] = [];
  #unreadBytes = 0;
  #end: TorcError | 'closed' | undefined;
  #isRead = false;
  #wake: () => void = () => {};
  readonly #onEnd: (() => void)[] = [];

  /** @internal */
  constructor(onReconnect: (() => void) | undefined) {
    this.sink = {
      message: (channel, payload, pattern) => this.#add(channel, payload, pattern),
      reconnected: () => void Promise.resolve().then(onReconnect),
      failed: (error) => this.#finish(error),
      whenEnded: (listener) => (this.#end === undefined ? void this.#onEnd.push(listener) : listener()),
    };
  }

  /** Yields the messages in the order in which they arrived. */
  [Symbol.asyncIterator](): AsyncGenerator<Message, void, undefined> {
    const messages = this.#messages();
    return this.#isRead ? messages : cancellable(messages, () => this.close());
  }

  async *#messages(): AsyncGenerator<Message, void, undefined> {
    if (this.#isRead) throw new TorcError('invalid', 'a subscription can be read by only one loop');
    this.#isRead = true;
    try {
      while (this.#unread.length > 0 || this.#end === undefined) {
        if (this.#unread.length === 0) await new Promise<void>((resolve) => (this.#wake = resolve));
        for (const message of this.#unread.splice(0)) {
          if (this.#end === 'closed') return;
          this.#unreadBytes -= sizeOf(message);
          yield message;
        }
      }
      if (this.#end !== 'closed') throw this.#end;
    } finally {
      this.close();
    }
  }

  /** Unsubscribes, discards the unread messages, and ends the loop that reads them. */
  close(): void {
    checkArguments('close', arguments, 0);
    this.#finish('closed');
    this.#end = 'closed';
    this.#unread = [];
  }

  /** Closes the subscription at the end of a `using` block. */
  [Symbol.dispose](): void {
    this.close();
  }

  /** Closes the subscription at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    this.close();
    return Promise.resolve();
  }

  #add(channel: Uint8Array, payload: Uint8Array, pattern: Uint8Array | undefined): void {
    if (this.#end !== undefined) return;
    const message = {
      channel: bufferOf(channel),
      payload: bufferOf(payload),
      ...(pattern && { pattern: bufferOf(pattern) }),
    };
    this.#unreadBytes += sizeOf(message);
    if (this.#unreadBytes > MAX_UNREAD_BYTES) {
      const text = `the subscription was closed, because more than ${MAX_UNREAD_BYTES} bytes of messages were unread`;
      return this.#finish(new TorcError('busy', text));
    }
    this.#unread.push(message);
    this.#wake();
  }

  #finish(end: TorcError | 'closed'): void {
    this.#end ??= end;
    for (const listener of this.#onEnd.splice(0)) listener();
    this.#wake();
  }
}

function sizeOf({ channel, payload }: Message): number {
  return channel.length + payload.length + OVERHEAD_BYTES;
}
