/**
 * Tracks which bytes of a connection's replies are waiting for which write batch to become durable. Replies are sent in
 * order, so a waiting reply holds back all later ones.
 *
 * A standalone node has at most two outstanding batches: the one being synced and the one being filled. A leader can
 * have more, depending on how far its followers lag.
 */
import { enlarged } from '@torc/base/bytes';

const COMPACT_THRESHOLD = 64;
const NO_FLAGS = new Uint8Array(0);

interface InvalidatedReplies {
  readonly from: number;
  readonly replies: number;
}

export class RepliesAwaitingCommit {
  /**
   * Replies that wait for the same write batch form a group, and the parallel arrays `#batch`, `#from` and `#replies`
   * have one element per group. This is the index of the oldest group that is still waiting.
   */
  #first = 0;
  /**
   * The index after the last used element in the parallel arrays `#batch`, `#from` and `#replies`. It is tracked here
   * because truncating an array by setting its length is slow.
   */
  #end = 0;
  readonly #batch: number[] = [];
  /** For each write batch in `#batch`, the offset in the reply buffer of the first reply that waits for that batch. */
  readonly #from: number[] = [];
  readonly #replies: number[] = [];
  /**
   * One flag for each reply that is waiting to be sent, oldest first. The flag is 1 if the reply belongs to a read
   * command.
   */
  #isRead: Uint8Array = NO_FLAGS;
  #flagCount = 0;

  get any(): boolean {
    return this.#first < this.#end;
  }

  /** The write batch that the newest reply waits for, or 0 if no reply is waiting. */
  get lastBatch(): number {
    return this.any ? (this.#batch[this.#end - 1] as number) : 0;
  }

  /**
   * Returns how many bytes at the start of the reply buffer can be sent without waiting for a commit. `end` is the
   * number of bytes in the buffer.
   */
  sendableBytes(end: number): number {
    return this.any ? (this.#from[this.#first] as number) : end;
  }

  /**
   * Fast path of `hold`, common in pipelines. If the previous reply already waits for `batch` or a newer write batch,
   * the new reply joins that wait and this returns true. Returns false, recording nothing, if the reply needs a wait of
   * its own.
   */
  sharesLastWait(batch: number, replies: 0 | 1, isRead = false): boolean {
    const last = this.#end - 1;
    if (last < this.#first) return batch === 0;
    if (batch > (this.#batch[last] as number)) return false;
    this.#replies[last] = (this.#replies[last] as number) + replies;
    if (replies > 0) this.#addFlag(isRead);
    return true;
  }

  /**
   * Delays sending the reply at buffer offset `from` until write batch `batch` is durable. `batch` is 0 if the reply
   * depends on no write. `replies` is 0 if the command produced no reply.
   */
  hold(batch: number, from: number, replies: 0 | 1 = 1, isRead = false): void {
    if (this.sharesLastWait(batch, replies, isRead)) return;
    if (!this.any) this.#flagCount = 0;
    if (replies > 0) this.#addFlag(isRead);
    this.#batch[this.#end] = batch;
    this.#from[this.#end] = from;
    this.#replies[this.#end] = replies;
    this.#end += 1;
  }

  /**
   * Allows sending the replies that were waiting for write batch `batch` or an earlier one to become durable. Returns
   * whether there were any such replies.
   */
  release(batch: number): boolean {
    const before = this.#first;
    while (this.any && (this.#batch[this.#first] as number) <= batch) this.#first += 1;
    if (this.#first === before) return false;
    this.#dropReleasedFlags();
    if (!this.any) this.#truncate(0);
    else if (this.#first >= COMPACT_THRESHOLD) this.#compact();
    return true;
  }

  /**
   * Invalidates the replies that wait for `batch`, which must be the newest write batch and has been rejected. Returns
   * the number of those replies and their offset in the reply buffer, or `undefined` if there are none. The caller
   * overwrites them with one error each. The errors are sent only after all earlier replies.
   */
  refuse(batch: number): InvalidatedReplies | undefined {
    return this.any && this.#batch[this.#end - 1] === batch ? this.#invalidate(this.#end - 1) : undefined;
  }

  /** Like `refuse`, but invalidates the replies that wait for any write batch newer than `batch`. */
  refuseAbove(batch: number): InvalidatedReplies | undefined {
    let at = this.#end;
    while (at > this.#first && (this.#batch[at - 1] as number) > batch) at -= 1;
    return at < this.#end ? this.#invalidate(at) : undefined;
  }

  /**
   * Whether one of the replies just invalidated by `refuse` or `refuseAbove` belongs to a read command. `fromEnd`
   * selects the reply, counting backwards: 1 is the last.
   */
  wasRead(fromEnd: number): boolean {
    return this.#isRead[this.#flagCount - fromEnd] === 1;
  }

  /** Adjusts the offsets after the first `bytes` have been sent. */
  shift(bytes: number): void {
    for (let i = this.#first; i < this.#end; i += 1) this.#from[i] = (this.#from[i] as number) - bytes;
  }

  #invalidate(at: number): InvalidatedReplies {
    const from = this.#from[at] as number;
    const replies = this.#repliesFrom(at);
    if (at > this.#first) this.#replies[at - 1] = (this.#replies[at - 1] as number) + replies;
    this.#truncate(at > this.#first ? at : 0);
    return { from, replies };
  }

  #repliesFrom(at: number): number {
    let replies = 0;
    for (let i = at; i < this.#end; i += 1) replies += this.#replies[i] as number;
    return replies;
  }

  #addFlag(isRead: boolean): void {
    if (this.#flagCount === this.#isRead.length)
      this.#isRead = enlarged(this.#isRead, Math.max(16, 2 * this.#flagCount));
    this.#isRead[this.#flagCount] = isRead ? 1 : 0;
    this.#flagCount += 1;
  }

  #dropReleasedFlags(): void {
    const held = this.#repliesFrom(this.#first);
    if (held > 0) this.#isRead.copyWithin(0, this.#flagCount - held, this.#flagCount);
    this.#flagCount = held;
  }

  /** Compacts the arrays. Without this they would grow forever for a client that always has replies outstanding. */
  #compact(): void {
    this.#batch.splice(0, this.#first);
    this.#from.splice(0, this.#first);
    this.#replies.splice(0, this.#first);
    this.#end -= this.#first;
    this.#first = 0;
  }

  #truncate(length: number): void {
    if (length === 0) this.#first = 0;
    this.#end = length;
  }
}
