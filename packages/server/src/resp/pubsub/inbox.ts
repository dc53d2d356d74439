/**
 * The messages that wait to be written to one subscriber's connection. Invalidations take the same way.
 *
 * 1. A message can arrive at any time, even while this connection's command has written half a reply. Messages
 *    therefore enter the connection's output only at the end of an event-loop turn, or just before its next command.
 * 2. All waiting messages are written before the next command's reply, so none follows the confirmation of UNSUBSCRIBE.
 * 3. While the client reads slowly, messages stay here. Small ones are packed into chunks, and a large one is shared
 *    with the other subscribers.
 * 4. A subscriber that falls too far behind is disconnected, so it never delays a publisher.
 */
import type { ByteRange } from '@torc/base/byte-range';
import { ByteWriter } from '@torc/base/byte-writer';
import type { Clock, Timer } from '@torc/base/ports/clock';
import { SUBSCRIBER_LIMITS } from '@torc/node/pubsub/subscriptions';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';

/** The size at which a chunk of small messages is closed, and from which a message is shared instead of copied. */
const CHUNK_BYTES = 32 * 1024;

/** Messages are moved to the connection's reply buffer until it has this size. */
const WRITE_BYTES = 128 * 1024;

/** The output of a subscriber's connection. */
export interface SubscriberConnectionOutput {
  readonly reply: ReplyBuffer;
  /** Whether the socket takes no more messages. The connection calls `SubscriberInbox.wake` when that ends. */
  readonly isFull: boolean;
  /** Copies messages to the end of the reply buffer. */
  append(messages: Uint8Array): void;
  /** Sends the reply buffer, as far as its replies do not wait for a commit. */
  flush(): void;
  /** Writes bytes to the socket without copying them. The reply buffer must be empty. */
  sendShared(bytes: Uint8Array, onSent: () => void): void;
  disconnect(heldBytes: number): void;
}

/** The services that all inboxes of a server share. */
export interface SubscriberInboxDeps {
  readonly clock: Clock;
  /** Schedules a call of `send` for the end of the event-loop turn. */
  schedule(inbox: SubscriberInbox): void;
  /** Counts a chunk against the server's memory limit, until as many calls of `release` have followed. */
  retain(chunk: Uint8Array): void;
  release(chunk: Uint8Array): void;
  onEvicted(): void;
}

export class SubscriberInbox {
  /** Whether the inbox is on the host's list for the end of this turn. */
  isScheduled = false;
  readonly #host: SubscriberInboxDeps;
  readonly #output: SubscriberConnectionOutput;
  readonly #chunks: Uint8Array[] = [];
  /** The chunks that the socket is sending without a copy, oldest first. */
  readonly #sending: Uint8Array[] = [];
  /** The newest small messages, which follow those in `#chunks`. */
  readonly #tail = new ByteWriter();
  /** The total size of `#chunks` and `#sending`. */
  #chunkBytes = 0;
  #softTimer: Timer | undefined;
  #isClosed = false;

  constructor(host: SubscriberInboxDeps, output: SubscriberConnectionOutput) {
    this.#host = host;
    this.#output = output;
  }

  get bytes(): number {
    return this.#chunkBytes + this.#tail.end;
  }

  add(frame: ByteRange): void {
    if (this.#isClosed) return;
    if (frame.length >= CHUNK_BYTES) {
      this.#closeTail();
      // A range of this size has an array of its own, by which the host recognizes that it is shared.
      this.#queue(frame.bytes);
    } else {
      this.#tail.range(frame);
      if (this.#tail.end >= CHUNK_BYTES) this.#closeTail();
    }
    if (!this.isScheduled) this.#host.schedule(this);
  }

  /** Call when the connection may be able to send more. */
  wake(): void {
    if (this.bytes > 0 && !this.isScheduled) this.#host.schedule(this);
  }

  /** Writes messages to the socket until it is full. Must not be called while a command is running. */
  send(): void {
    const output = this.#output;
    const { reply } = output;
    while (!output.isFull && reply.end < WRITE_BYTES && (this.#chunks.length > 0 || this.#tail.end > 0)) {
      if (reply.end === 0 && this.#chunks.length > 0 && (this.#chunks[0] as Uint8Array).length >= WRITE_BYTES) {
        const chunk = this.#chunks.shift() as Uint8Array;
        this.#sending.push(chunk);
        output.sendShared(chunk, this.#onSent);
      } else {
        this.#move(WRITE_BYTES);
        output.flush();
      }
    }
  }

  /** Moves all messages to the reply buffer. Call it before the connection runs a command. */
  moveAll(): void {
    while (this.#chunks.length > 0 || this.#tail.end > 0) this.#move(Number.POSITIVE_INFINITY);
  }

  /** Disconnects the subscriber to free the memory of its messages. */
  evict(): void {
    if (this.#isClosed) return;
    this.#host.onEvicted();
    this.#output.disconnect(this.bytes);
    this.close();
  }

  close(): void {
    this.#isClosed = true;
    this.#softTimer?.cancel();
    this.#tail.end = 0;
    for (const chunk of [...this.#chunks.splice(0), ...this.#sending.splice(0)]) this.#release(chunk);
  }

  readonly #onSent = (): void => {
    const chunk = this.#sending.shift();
    if (chunk !== undefined) this.#release(chunk);
  };

  /** Moves at least one chunk to the reply buffer, and further ones while they fit into `maxBytes`. */
  #move(maxBytes: number): void {
    const { reply } = this.#output;
    let moved = 0;
    for (const chunk of this.#chunks) {
      if (moved > 0 && reply.end + chunk.length > maxBytes) break;
      this.#output.append(chunk);
      this.#release(chunk);
      moved += 1;
    }
    if (moved > 0) this.#chunks.splice(0, moved);
    if (this.#chunks.length > 0) return;
    this.#output.append(this.#tail.written);
    this.#tail.end = 0;
  }

  #closeTail(): void {
    const tail = this.#tail;
    if (tail.end === 0) return;
    const chunk = tail.bytes.slice(0, tail.end);
    tail.end = 0;
    this.#queue(chunk);
  }

  #queue(chunk: Uint8Array): void {
    if (this.#isClosed) return;
    const { hardBytes, softBytes, softMs } = SUBSCRIBER_LIMITS;
    this.#chunks.push(chunk);
    this.#chunkBytes += chunk.length;
    if (this.#chunkBytes > softBytes) this.#softTimer ??= this.#host.clock.setTimer(softMs, () => this.evict());
    this.#host.retain(chunk);
    if (this.#chunkBytes > hardBytes) this.evict();
  }

  #release(chunk: Uint8Array): void {
    this.#chunkBytes -= chunk.length;
    this.#host.release(chunk);
    if (this.#chunkBytes > SUBSCRIBER_LIMITS.softBytes) return;
    this.#softTimer?.cancel();
    this.#softTimer = undefined;
  }
}
