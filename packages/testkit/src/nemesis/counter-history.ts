/**
 * Records the INCRs of one counter during a nemesis run, and checks its value: it must be at least the number of
 * acknowledged INCRs, and at most the number that were sent and not rejected. This file does no I/O.
 */
import type { ConsistencyAnomaly } from './key-history.ts';

export class CounterHistory {
  readonly key: string;
  /** The counter values that acknowledged INCRs returned, in order of arrival. */
  readonly replies: number[] = [];
  /** The number of INCRs that were sent and not rejected. */
  possible = 0;

  constructor(key: string) {
    this.key = key;
  }

  /**
   * Records that an INCR was sent. Its outcome counts as unknown until a reply or rejection is recorded. Returns the
   * number of INCRs acknowledged so far, which this INCR's reply must exceed.
   */
  sent(): number {
    this.possible += 1;
    return this.replies.length;
  }

  rejected(): void {
    this.possible -= 1;
  }

  acknowledged(reply: number, before: number): ConsistencyAnomaly | undefined {
    const isRepeated = this.replies.includes(reply);
    this.replies.push(reply);
    if (isRepeated) return { fault: 'lost', key: this.key, text: `two INCRs both returned ${reply}` };
    return this.#checkBounds(reply, before + 1);
  }

  /** Checks the final value, after all faults have healed. An absent counter is 0. */
  checkFinalValue(found: number): ConsistencyAnomaly | undefined {
    return this.#checkBounds(found, Math.max(this.replies.length, ...this.replies));
  }

  #checkBounds(found: number, least: number): ConsistencyAnomaly | undefined {
    const { key, possible } = this;
    if (!Number.isInteger(found)) return { fault: 'forged', key, text: 'the counter is not an integer' };
    if (found < least)
      return { fault: 'lost', key, text: `the counter is ${found}, but ${least} INCRs were acknowledged` };
    if (found <= possible) return undefined;
    return { fault: 'countedTwice', key, text: `the counter is ${found}, but only ${possible} INCRs can have run` };
  }
}
