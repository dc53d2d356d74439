/**
 * The pending replies of one connection. Commands on unrelated keys run concurrently, and their replies are still sent
 * in order.
 *
 * 1. A command begins only when no earlier one in progress writes one of its keys, or reads one that it writes. So a
 *    pipeline sees its own writes, as on one node.
 * 2. After a command that concerns all keys, nothing begins until it is answered.
 * 3. A reply that is ready at once is parked behind the pending ones.
 * 4. The larger the replies, the fewer commands are in progress: about `MAX_BYTES` of replies, estimated from the last
 *    ones. After a timeout the estimate doubles, because late replies still load the ring.
 */
import type { Render } from '@torc/commands/render';
import type { ReplyBuffer } from '@torc/wire/resp/reply-buffer';

/** Commands of one connection that are under way. */
const MAX_UNDER_WAY = 64;

/** Replies of one connection that are expected to be parked at a time. */
const MAX_BYTES: number = 1024 * 1024;

/** Before the first reply has come nothing is known, so a connection begins with one command under way. */
const FIRST_GUESS_BYTES: number = MAX_BYTES;

export interface Slot {
  render: Render | undefined;
  /** Hashes of its keys. A collision only makes a command wait needlessly. */
  readonly keys: readonly number[];
  readonly writes: boolean;
  readonly isAlone: boolean;
  /** The batch that the reply depends on, if the command ran on this node at once. */
  readonly batch: number;
  /** Set with `batch`: whether that command was a read. */
  readonly isRead: boolean;
}

export class ParkedReplies {
  #slots: Slot[] = [];
  #alone = 0;
  #heldBytes = 0;
  #guessBytes = FIRST_GUESS_BYTES;
  /** How many commands under way read, and write, a key. */
  readonly #readers = new Map<number, number>();
  readonly #writers = new Map<number, number>();

  get any(): boolean {
    return this.#slots.length > 0;
  }

  get isFull(): boolean {
    const { length } = this.#slots;
    return length >= MAX_UNDER_WAY || length * this.#guessBytes >= MAX_BYTES || this.#heldBytes >= MAX_BYTES;
  }

  /** A command is in progress after which nothing may begin. */
  get isHeldUp(): boolean {
    return this.#alone > 0;
  }

  /** The size of the replies that have arrived and are not written yet. */
  get heldBytes(): number {
    return this.#heldBytes;
  }

  /** Whether a command with these keys has to wait for one before it. */
  conflicts(keys: readonly number[], writes: boolean): boolean {
    return keys.some((key) => this.#writers.has(key) || (writes && this.#readers.has(key)));
  }

  begin(keys: readonly number[], writes: boolean, isAlone = false): Slot {
    const slot: Slot = { render: undefined, keys, writes, isAlone, batch: 0, isRead: false };
    if (isAlone) this.#alone += 1;
    const users = writes ? this.#writers : this.#readers;
    for (const key of keys) users.set(key, (users.get(key) ?? 0) + 1);
    this.#slots.push(slot);
    return slot;
  }

  /** The reply is there. */
  settle(slot: Slot, render: Render): void {
    slot.render = render;
    const { heldBytes = 0 } = render;
    this.#heldBytes += heldBytes;
    this.#guessBytes =
      render.hasFailed === true
        ? Math.min(MAX_BYTES, this.#guessBytes * 2)
        : Math.max(heldBytes, this.#guessBytes >> 2, 1);
    if (slot.isAlone) this.#alone -= 1;
    const users = slot.writes ? this.#writers : this.#readers;
    for (const key of slot.keys) {
      const left = (users.get(key) ?? 1) - 1;
      if (left === 0) users.delete(key);
      else users.set(key, left);
    }
  }

  /** Parks a ready reply behind the pending ones. */
  add(render: Render, batch = 0, isRead = false): void {
    this.#slots.push({ render, keys: [], writes: false, isAlone: false, batch, isRead });
    this.#heldBytes += render.heldBytes ?? 0;
  }

  /** Replaces the replies that rest on batches above this one. */
  replaceAbove(batch: number, renderOf: (isRead: boolean) => Render): void {
    for (const slot of this.#slots) {
      if (slot.batch <= batch) continue;
      this.#heldBytes -= slot.render?.heldBytes ?? 0;
      slot.render = renderOf(slot.isRead);
    }
  }

  /** Writes the replies that are next in order, up to `enoughBytes`. Returns whether more are ready. */
  drain(reply: ReplyBuffer, enoughBytes: number = Infinity): boolean {
    let done = 0;
    let isMore = false;
    for (; done < this.#slots.length; done += 1) {
      const { render } = this.#slots[done] as Slot;
      if (render === undefined) break;
      isMore = reply.end >= enoughBytes;
      if (isMore) break;
      render(reply);
      this.#heldBytes -= render.heldBytes ?? 0;
    }
    if (done > 0) this.#slots = this.#slots.slice(done);
    return isMore;
  }
}
