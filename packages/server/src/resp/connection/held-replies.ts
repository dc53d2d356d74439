/**
 * Which bytes of a connection's replies wait for which batch. Replies leave in order, so one that waits holds all behind it.
 *
 * On a node that is alone at most two batches are outstanding, the one in flight and the open one. A leader has as many as its followers are behind.
 */

const MAX_PASSED = 64;
const NO_FLAGS = new Uint8Array(0);

interface Voided {
  readonly from: number;
  readonly replies: number;
}

export class HeldReplies {
  /** The marks that count are those from here on. */
  #first = 0;
  /** Up to here. The arrays keep their length: to set it costs more than all else here. */
  #end = 0;
  readonly #batch: number[] = [];
  /** Where the bytes that wait for the batch begin. */
  readonly #from: number[] = [];
  readonly #replies: number[] = [];
  /** One flag for each held reply, oldest first: 1 if it answers a read. */
  #isRead: Uint8Array = NO_FLAGS;
  #flagCount = 0;

  get any(): boolean {
    return this.#first < this.#end;
  }

  /** How many bytes may leave, of `end`. */
  freeBytes(end: number): number {
    return this.any ? (this.#from[this.#first] as number) : end;
  }

  /** As `hold`, of a reply that waits no longer than the one before it, as most of a pipeline. False: it does. */
  sharesLastWait(batch: number, replies: 0 | 1, isRead = false): boolean {
    const last = this.#end - 1;
    if (last < this.#first) return batch === 0;
    if (batch > (this.#batch[last] as number)) return false;
    this.#replies[last] = (this.#replies[last] as number) + replies;
    if (replies > 0) this.#addFlag(isRead);
    return true;
  }

  /** A reply that begins at `from` waits for `batch`; 0 means for nothing of its own. `replies`: 0 for a command without one. */
  hold(batch: number, from: number, replies: 0 | 1 = 1, isRead = false): void {
    if (this.sharesLastWait(batch, replies, isRead)) return;
    if (!this.any) this.#flagCount = 0;
    if (replies > 0) this.#addFlag(isRead);
    this.#batch[this.#end] = batch;
    this.#from[this.#end] = from;
    this.#replies[this.#end] = replies;
    this.#end += 1;
  }

  /** Every batch up to this one is durable. Returns whether that freed anything. */
  release(batch: number): boolean {
    const before = this.#first;
    while (this.any && (this.#batch[this.#first] as number) <= batch) this.#first += 1;
    if (this.#first === before) return false;
    this.#dropReleasedFlags();
    if (!this.any) this.#cut(0);
    else if (this.#first >= MAX_PASSED) this.#letGo();
    return true;
  }

  /**
   * The open batch was refused: its replies are void. Returns how many there are and where they begin, or `undefined`;
   * the caller puts as many errors there, which wait for what is in front of them.
   */
  refuse(batch: number): Voided | undefined {
    return this.any && this.#batch[this.#end - 1] === batch ? this.#void(this.#end - 1) : undefined;
  }

  /** As `refuse`, of all batches above this one. */
  refuseAbove(batch: number): Voided | undefined {
    let at = this.#end;
    while (at > this.#first && (this.#batch[at - 1] as number) > batch) at -= 1;
    return at < this.#end ? this.#void(at) : undefined;
  }

  /** Whether a reply that was just voided answered a read. `fromEnd` is 1 for the last one. */
  wasRead(fromEnd: number): boolean {
    return this.#isRead[this.#flagCount - fromEnd] === 1;
  }

  /** The first `bytes` have left. */
  shift(bytes: number): void {
    for (let i = this.#first; i < this.#end; i += 1) this.#from[i] = (this.#from[i] as number) - bytes;
  }

  #void(at: number): Voided {
    const from = this.#from[at] as number;
    const replies = this.#repliesFrom(at);
    if (at > this.#first) this.#replies[at - 1] = (this.#replies[at - 1] as number) + replies;
    this.#cut(at > this.#first ? at : 0);
    return { from, replies };
  }

  #repliesFrom(at: number): number {
    let replies = 0;
    for (let i = at; i < this.#end; i += 1) replies += this.#replies[i] as number;
    return replies;
  }

  #addFlag(isRead: boolean): void {
    if (this.#flagCount === this.#isRead.length) {
      const larger = new Uint8Array(Math.max(16, 2 * this.#flagCount));
      larger.set(this.#isRead);
      this.#isRead = larger;
    }
    this.#isRead[this.#flagCount] = isRead ? 1 : 0;
    this.#flagCount += 1;
  }

  #dropReleasedFlags(): void {
    const held = this.#repliesFrom(this.#first);
    if (held > 0) this.#isRead.copyWithin(0, this.#flagCount - held, this.#flagCount);
    this.#flagCount = held;
  }

  /** A client that never waits has marks all the time: those that are passed must not gather. */
  #letGo(): void {
    this.#batch.splice(0, this.#first);
    this.#from.splice(0, this.#first);
    this.#replies.splice(0, this.#first);
    this.#end -= this.#first;
    this.#first = 0;
  }

  #cut(length: number): void {
    if (length === 0) this.#first = 0;
    this.#end = length;
  }
}
