/**
 * Restores the order of a peer's answers, which alternate between a shared connection and its side connection
 * (`answer-diversions.ts`). Each change is marked on both. If the connection to which the answers move shows its mark
 * first, its messages are held until the other's mark has arrived.
 */
import type { Connection } from '@torc/base/ports/transport';
import type { DiversionMessage } from '@torc/wire/peer/messages';

/** As much as a send queue holds. Beyond it, both connections are closed. */
const MAX_HELD_BYTES: number = 64 * 1024 * 1024;

type Source = 'shared' | 'side';

/** Handles a message, and returns false if the connections must be closed. */
type Deliver = (bytes: Uint8Array, start: number, end: number) => boolean;

export class AnswerMerger {
  readonly #shared: Connection;
  readonly #deliver: Deliver;
  /** The latest move that each connection has marked. */
  readonly #marks = { shared: 0, side: 0 };
  #side: Connection | undefined;
  #sideNumber: number | undefined;
  /** Only the connection that is ahead is held, so these messages have one source. */
  #held: Uint8Array[] = [];
  #heldSource: Source = 'side';
  #heldBytes = 0;
  #isClosed = false;

  constructor(shared: Connection, deliver: Deliver) {
    this.#shared = shared;
    this.#deliver = deliver;
  }

  /** Returns false if the connection cannot be the side connection. */
  attach(side: Connection): boolean {
    if (this.#isClosed || this.#side !== undefined || side.peer?.boot !== this.#shared.peer?.boot) return false;
    this.#side = side;
    return true;
  }

  receive(source: Source, bytes: Uint8Array, start: number, end: number): void {
    if (this.#isClosed) return;
    if (!this.#mustWait(source)) return this.#deliver(bytes, start, end) ? undefined : this.close();
    this.#held.push(new Uint8Array(bytes.subarray(start, end)));
    this.#heldSource = source;
    this.#heldBytes += end - start;
    if (this.#heldBytes > MAX_HELD_BYTES) this.close();
  }

  onMark({ step, side, move }: DiversionMessage): void {
    this.#sideNumber ??= side;
    // The side connection belongs to an earlier shared connection.
    if (side !== this.#sideNumber) return this.close();
    const marked = step === 'begin' || step === 'end' ? 'side' : 'shared';
    // The marks of a failed dial arrive on the shared connection, possibly after those of the next dial.
    this.#marks[marked] = Math.max(this.#marks[marked], move);
    const [held, source] = [this.#held, this.#heldSource];
    this.#held = [];
    this.#heldBytes = 0;
    for (const bytes of held) this.receive(source, bytes, 0, bytes.length);
  }

  close(): void {
    this.#isClosed = true;
    this.#held = [];
    this.#shared.close();
    this.#side?.close();
  }

  #mustWait(source: Source): boolean {
    const { shared, side } = this.#marks;
    // After an odd number of moves, the shared connection carries no answers.
    return source === 'side' ? side > shared : shared > side && shared % 2 === 0;
  }
}
