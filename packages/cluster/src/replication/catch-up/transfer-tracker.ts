/**
 * The leader's side of a copy that begins with tables. The host sends a snapshot beside the stream, and the follower
 * puts it into ranges that it has nothing of. Here the leader notes what the snapshot may lack.
 *
 * 1. The partition's changes do not travel meanwhile, so nothing else is written in those ranges.
 * 2. The keys of all changes are noted, from the last commit before the snapshot on. Their records follow when the tables
 *    are in place, and with them the follower has what the leader has.
 * 3. Where too many keys have changed for that, the two copies are compared instead.
 */
import type { Keys, Transfer } from '../changes.ts';
import type { ProtocolContext } from '../protocol-context.ts';
import type { LeaderState } from '../leader/leader-state.ts';
import type { Remainder } from '../leader/outgoing-stream.ts';
import { commitOf } from '../marks.ts';
import type { Position } from '../position.ts';

/** Making each key of them a list of its own takes one turn. */
const MOST_KEYS_BYTES = 1024 * 1024;

export class TransferTracker {
  readonly #context: ProtocolContext;
  readonly #state: LeaderState;
  readonly #transfer: Transfer;
  /** Undefined: some are missing. */
  #keys: Keys[] | undefined = [];
  #keysBytes = 0;
  /** The keys of later changes are not noted yet. */
  #noted: Position;

  constructor(context: ProtocolContext, state: LeaderState, transfer: Transfer) {
    this.#context = context;
    this.#state = state;
    this.#transfer = transfer;
    this.#noted = commitOf(state.replica.copy);
  }

  /** At the end of each turn. Undefined: the transfer is under way. */
  poll(): Remainder | 'failed' | undefined {
    const { copies, probe } = this.#context;
    const { hasBegun, left } = this.#transfer;
    if (hasBegun) this.#note();
    else this.#noted = commitOf(this.#state.replica.copy);
    if (left === undefined || left === 'failed') return left;
    if (this.#keys === undefined) probe.reached('leader: too much changed beside a transfer');
    const tail = copies.eachKey([...(this.#keys ?? []), ...this.#state.replica.tail()]);
    return { tail, comparison: this.#keys === undefined ? undefined : { differing: left } };
  }

  #note(): void {
    const { backlog, term, touched } = this.#state;
    if (!backlog.reaches(this.#noted) || this.#keysBytes > MOST_KEYS_BYTES) this.#keys = undefined;
    if (this.#keys === undefined || this.#context.flaws.transferMissesChanges) return;
    for (const keys of backlog.after(this.#noted)) {
      this.#keys.push(keys.slice());
      this.#keysBytes += keys.length;
    }
    this.#noted = { term, number: touched };
  }
}
