/** The hints that a node holds for one partition, and the state of their delivery. */
import { assert } from '@torc/base/assert';
import type { LeaderState } from '../replication/leader/leader-state.ts';
import type { Hint } from '../replication/messages.ts';
import type { LogPosition } from '../replication/position.ts';

export interface HeldHint {
  hint: Hint;
  /** Sequence number among this node's hints. */
  readonly serial: number;
  /**
   * When this node accepted the hint, by the monotonic clock. For a hint loaded from disk at startup, this is estimated
   * from the write's timestamp.
   */
  readonly sinceMs: number;
  /** How often the hint was sent out of order after a timeout. */
  probeCount: number;
  /** The last term in which this node, as the leader, has put the write into its log. */
  appendedIn: LeaderState | undefined;
  /** The log position at which the leader has committed the write. */
  committedAt: LogPosition | undefined;
  list: HintList | undefined;
  previous: HeldHint | undefined;
  next: HeldHint | undefined;
}

/** Hints in the order of their addition. They are linked, because a `Set` would allocate (see `ChainedTable`). */
class HintList {
  first: HeldHint | undefined;
  size = 0;
  #last: HeldHint | undefined;

  add(held: HeldHint): void {
    held.list = this;
    held.previous = this.#last;
    held.next = undefined;
    if (this.#last === undefined) this.first = held;
    else this.#last.next = held;
    this.#last = held;
    this.size += 1;
  }

  delete(held: HeldHint): void {
    assert(held.list === this, 'a hint is removed from its own list');
    const { previous, next } = held;
    if (previous === undefined) this.first = next;
    else previous.next = next;
    if (next === undefined) this.#last = previous;
    else next.previous = previous;
    held.list = undefined;
    held.previous = undefined;
    held.next = undefined;
    this.size -= 1;
  }

  /** The current hint may be deleted meanwhile. Deleting the one after it ends the iteration. */
  *[Symbol.iterator](): Generator<HeldHint> {
    for (let held = this.first; held?.list === this;) {
      const { next } = held;
      yield held;
      held = next;
    }
  }
}

export class HintQueue {
  /** The hints that are not committed yet, oldest first. */
  readonly open: HintList = new HintList();
  /**
   * Hints that the leader has committed, each with its log position. A hint is kept until the local replica reaches
   * that position, so that local reads do not miss the write.
   */
  readonly taken: HintList = new HintList();
  /**
   * The leader that hints are sent to. `undefined` if this node has no replica of the partition and therefore does not
   * know its leader; hints then go to all replicas.
   */
  sentTo: number | undefined;
  /**
   * The sequence number of the newest hint in this queue that has been sent to the leader. Hints up to this number are
   * not sent again until the resend timer expires or the leader changes.
   */
  sentSerial = 0;
  /** The time at which unconfirmed hints are resent. */
  resendAtMs: number = Number.POSITIVE_INFINITY;
  /** The number of hints confirmed since the last timeout, or `Infinity` if none has occurred with this leader. */
  confirmedCount: number = Number.POSITIVE_INFINITY;
  /** The highest sequence number among them. The leader has skipped the open hints below it. */
  confirmedSerial = 0;
  /** Total size of the encoded writes in this queue's hints. */
  bytes = 0;
  /** This node's last term with hints of this queue in its log, and the number of open hints there. */
  #appendedIn: LeaderState | undefined;
  #appendedCount = 0;

  get oldest(): HeldHint | undefined {
    return this.open.first;
  }

  /** Whether the log of this term of the local node has all open hints. */
  isAppendedIn(state: LeaderState | undefined): boolean {
    return state !== undefined && state === this.#appendedIn && this.#appendedCount === this.open.size;
  }

  onAppended(held: HeldHint, state: LeaderState): void {
    if (held.appendedIn === state || held.list !== this.open) return;
    if (this.#appendedIn !== state) this.#appendedCount = 0;
    this.#appendedIn = state;
    held.appendedIn = state;
    this.#appendedCount += 1;
  }

  /** Returns false if the hint was confirmed before. */
  onCommitted(held: HeldHint, at: LogPosition): boolean {
    if (held.list !== this.open) return false;
    this.open.delete(held);
    if (held.appendedIn !== undefined && held.appendedIn === this.#appendedIn) this.#appendedCount -= 1;
    assert(this.#appendedCount <= this.open.size, 'only open hints count as appended');
    held.committedAt = at;
    this.taken.add(held);
    this.confirmedCount += 1;
    this.confirmedSerial = Math.max(this.confirmedSerial, held.serial);
    return true;
  }

  /** Selects the newest of the hints that were selected least often, other than the oldest. */
  takeProbe(): HeldHint | undefined {
    const { oldest } = this;
    let probe: HeldHint | undefined;
    for (const held of this.open)
      if (held !== oldest && held.probeCount <= (probe?.probeCount ?? Infinity)) probe = held;
    if (probe !== undefined) probe.probeCount += 1;
    return probe;
  }
}
