/**
 * The INCRs of one counter under the nemesis, and the values that it may have by them: at least the number of those that
 * were acknowledged, and at most the number of those that were sent and not rejected. Pure: no clock, no socket.
 */
import type { Violation } from './key-history.ts';

export class CounterHistory {
  readonly key: string;
  /** The replies, in the order of their arrival. */
  readonly replies: number[] = [];
  /** Sent and not rejected. */
  possible = 0;

  constructor(key: string) {
    this.key = key;
  }

  /** Answers the number of INCRs that this one has to count above. Without a further call its outcome stays unknown. */
  sent(): number {
    this.possible += 1;
    return this.replies.length;
  }

  rejected(): void {
    this.possible -= 1;
  }

  acknowledged(reply: number, before: number): Violation | undefined {
    const isRepeated = this.replies.includes(reply);
    this.replies.push(reply);
    if (isRepeated) return { fault: 'lost', key: this.key, text: `two INCRs were answered ${reply}` };
    return this.#judge(reply, before + 1);
  }

  /** When everything has healed. An absent counter is 0. */
  atEnd(found: number): Violation | undefined {
    return this.#judge(found, Math.max(this.replies.length, ...this.replies));
  }

  #judge(found: number, least: number): Violation | undefined {
    const { key, possible } = this;
    if (!Number.isInteger(found)) return { fault: 'forged', key, text: 'the counter is no number' };
    if (found < least) return { fault: 'lost', key, text: `counts ${found}, and ${least} were acknowledged` };
    if (found <= possible) return undefined;
    return { fault: 'countedTwice', key, text: `counts ${found}, and only ${possible} INCRs can have run` };
  }
}
