/**
 * The pending replies of one connection. Commands on unrelated keys run concurrently, but their replies are sent in
 * command order.
 *
 * 1. A reply that is ready immediately is still queued behind the pending ones.
 * 2. The number of concurrent commands is limited so that their replies total about `MAX_BYTES`. The size of a reply is
 *    estimated from recent replies.
 * 3. When a command times out, that estimate is doubled, so fewer commands run concurrently. The reason is that a reply
 *    still puts load on the ring even if it arrives after its timeout.
 */
import { type ByteRange, EMPTY_RANGE } from '@torc/base/byte-range';
import { type ReplyRenderer, MEMORY_ACCOUNTING_MIN_REPLY_BYTES } from '@torc/commands/render';
import { OrderedCommand } from '@torc/commands/plan-runner';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';

/** Maximum number of commands in progress per connection. */
const MAX_IN_PROGRESS = 256;

/** The same limit, not counting the commands that are small and follow another. */
const MAX_COUNTED = 64;

/** Target for the total size of the queued replies of one connection. */
const MAX_BYTES: number = 1024 * 1024;

/**
 * The initial estimate of the size of one reply. It equals the limit for all replies, so only one command whose reply
 * may be long is in progress until the first reply arrives.
 */
const FIRST_ESTIMATE_BYTES: number = MAX_BYTES;

/** One position in a connection's reply order. That of a routed command is also its place in the `PlanRunner`. */
export class ReplySlot extends OrderedCommand {
  /** RESP bytes, or a function that writes them. Undefined while the command is in progress. */
  reply: ByteRange | ReplyRenderer | undefined = undefined;
  heldBytes = 0;
  /** Whether the command and its reply are both known to be short. */
  isSmall = false;
  /** Whether the command's request follows that of an earlier command. */
  follows = false;
  isRead = false;
  /**
   * Whether this command was forwarded to another node and was pipelined, meaning that the client sent it together with
   * the previous command.
   */
  isPipelined = false;
  /**
   * The number of command replies encoded in `reply`. It is 0 for a push message, and more than 1 if `reply` holds the
   * errors of several rejected commands.
   */
  replies = 1;
  /** The write batch that must be durable before the reply is sent, if the command ran locally. */
  batch = 0;
  /** The log batch of the command's hint until that is durable, and otherwise 0. */
  hintBatch = 0;
}

export class ReplyQueue {
  /** The number of slots that `drain` has written so far. */
  dequeuedCount = 0;
  /** The size of the replies that have arrived and are not written yet. */
  heldBytes = 0;
  readonly #slots: ReplySlot[] = [];
  readonly #onWritten: (isRead: boolean) => void;
  /** The number of slots with `isSmall`, and of those among them that follow another. */
  #smallCount = 0;
  #smallFollowerCount = 0;
  /** Whether the last command that ended has failed. All replies then count as long. */
  #hasFailed = false;
  #estimatedBytes = FIRST_ESTIMATE_BYTES;

  /** `onWritten` is called for each reply that `drain` has written. */
  constructor(onWritten: (isRead: boolean) => void) {
    this.#onWritten = onWritten;
  }

  get any(): boolean {
    return this.#slots.length > 0;
  }

  /** The total number of slots that have been added, including those that `drain` has written. */
  get queuedCount(): number {
    return this.dequeuedCount + this.#slots.length;
  }

  get next(): ReplySlot | undefined {
    return this.#slots.length > 0 ? this.#slots[0] : undefined;
  }

  /** Whether `drain` has something to write. */
  get isNextReady(): boolean {
    const { next } = this;
    return next?.reply !== undefined && next.hintBatch === 0;
  }

  get isFull(): boolean {
    const { length } = this.#slots;
    if (length >= MAX_IN_PROGRESS || length - this.#smallFollowerCount >= MAX_COUNTED) return true;
    const longCount = this.#hasFailed ? length : length - this.#smallCount;
    return longCount * this.#estimatedBytes >= MAX_BYTES || this.heldBytes >= MAX_BYTES;
  }

  /** Reserves a place in the reply order for a command that is starting. */
  begin(slot: ReplySlot): void {
    this.#countSmall(slot, 1);
    this.#slots.push(slot);
  }

  settle(slot: ReplySlot, reply: ByteRange | ReplyRenderer): void {
    this.#fill(slot, reply);
    this.#hasFailed = typeof reply === 'function' && reply.hasFailed === true;
    this.#estimatedBytes = this.#hasFailed
      ? Math.min(MAX_BYTES, this.#estimatedBytes * 2)
      : Math.max(slot.heldBytes, this.#estimatedBytes >> 2, 1);
  }

  /**
   * Queues replies that are already encoded, to be sent after the replies of the commands that are still in progress.
   */
  add(reply: ByteRange | ReplyRenderer, batch = 0, isRead = false, replies = 1): void {
    const slot = new ReplySlot();
    slot.batch = batch;
    slot.isRead = isRead;
    slot.replies = replies;
    this.#fill(slot, reply);
    this.#slots.push(slot);
  }

  /** Queues the reply to a write that was stored as a hint in this log batch. */
  addHinted(reply: ByteRange, batch: number): void {
    const slot = new ReplySlot();
    slot.reply = reply;
    slot.replies = reply.length === 0 ? 0 : 1;
    slot.hintBatch = batch;
    // The command puts no request in flight, so only the limit on all slots applies.
    slot.isSmall = true;
    slot.follows = true;
    this.begin(slot);
  }

  /** Releases the replies for the hints of a log batch. If the batch was refused, `failure` replaces them. */
  settleHinted(batch: number, failure: ReplyRenderer | undefined): void {
    this.#hasFailed = failure !== undefined;
    for (const slot of this.#slots) {
      if (slot.hintBatch !== batch) continue;
      slot.hintBatch = 0;
      if (failure !== undefined && slot.replies > 0) this.#fill(slot, failure);
    }
  }

  /** Replaces the queued replies that depend on write batches newer than `batch` with the result of `replyOf`. */
  replaceAbove(batch: number, replyOf: (isRead: boolean) => ReplyRenderer): void {
    for (const slot of this.#slots) {
      if (slot.batch > batch) this.#fill(slot, slot.replies === 0 ? EMPTY_RANGE : replyOf(slot.isRead));
    }
  }

  /** Writes the replies that are next in order, up to `enoughBytes`. Returns whether more are ready. */
  drain(into: ReplyBuffer, enoughBytes: number = Infinity): boolean {
    while (this.isNextReady) {
      if (into.end >= enoughBytes) return true;
      const slot = this.#slots.shift() as ReplySlot;
      const { reply, heldBytes, isRead, replies } = slot;
      this.#countSmall(slot, -1);
      if (typeof reply === 'function') reply(into);
      else into.range(reply as ByteRange);
      this.heldBytes -= heldBytes;
      this.dequeuedCount += 1;
      for (let i = 0; i < replies; i += 1) this.#onWritten(isRead);
    }
    return false;
  }

  #countSmall({ follows, isSmall }: ReplySlot, change: 1 | -1): void {
    if (!isSmall) return;
    this.#smallCount += change;
    if (follows) this.#smallFollowerCount += change;
  }

  #fill(slot: ReplySlot, reply: ByteRange | ReplyRenderer): void {
    const bytes = typeof reply === 'function' ? (reply.heldBytes ?? 0) : reply.length;
    const heldBytes = bytes > MEMORY_ACCOUNTING_MIN_REPLY_BYTES ? bytes : 0;
    this.heldBytes += heldBytes - slot.heldBytes;
    slot.heldBytes = heldBytes;
    slot.reply = reply;
  }
}
