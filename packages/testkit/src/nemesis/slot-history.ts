/** Records the calls on two keys in the same hash slot, and checks them for linearizability. */
import { findLinearizableOrder, type RecordedCall } from '@torc/sim/checkers/find-order';
import { isReadOnly, STRING_MODEL, type ModelReplyValue, type Transaction } from './string-model.ts';

export type TransactionOutcome =
  | { readonly kind: 'answered'; readonly results: readonly ModelReplyValue[] }
  /**
   * The call has no result. `rejected` guarantees that nothing was written, and `unknown` means that it may have been.
   */
  | { readonly kind: 'rejected' | 'unknown'; readonly code: string }
  | { readonly kind: 'unreachable' }
  /** The server sent an unexpected reply, which none of the injected faults can explain. */
  | { readonly kind: 'wrong'; readonly text: string };

/** A client that runs commands, over either a raw connection or Torc's client library. */
export interface TransactionClient {
  /** The node and consistency level of the latest call, for failure reports. */
  readonly via: string;
  call(commands: Transaction): Promise<TransactionOutcome>;
}

interface Entry {
  readonly commands: Transaction;
  readonly via: string;
  readonly sent: number;
  readonly ended: number;
  readonly outcome: TransactionOutcome;
}

export interface LinearizabilityViolation {
  readonly text: string;
  /** The history, one line per call. */
  readonly evidence: readonly string[];
}

export class KeyPairLinearizabilityHistory {
  readonly keys: readonly [string, string];
  /** The number of calls in flight, plus writes whose outcome is unknown. */
  open = 0;
  readonly #tag: string;
  readonly #entries: Entry[] = [];
  #events = 0;

  constructor(tag: string) {
    this.#tag = tag;
    this.keys = [`{${tag}}a`, `{${tag}}b`];
  }

  get length(): number {
    return this.#entries.length;
  }

  /** One line per call. */
  get lines(): string[] {
    return this.#entries.map(lineOf);
  }

  async call(caller: TransactionClient, commands: Transaction): Promise<TransactionOutcome> {
    const sent = ++this.#events;
    this.open += 1;
    const outcome = await caller.call(commands);
    if (outcome.kind !== 'unknown' || isReadOnly(commands)) this.open -= 1;
    if (outcome.kind !== 'unreachable') {
      this.#entries.push({ commands, via: caller.via, sent, ended: ++this.#events, outcome });
    }
    return outcome;
  }

  /**
   * Checks the history for linearizability, and returns the problem if there is one. All recorded operations must have
   * completed. A history that is too complex to check within the search limit is also reported as a problem.
   */
  judge(): LinearizabilityViolation | undefined {
    const problem = this.#problem();
    if (problem === undefined) return undefined;
    return { text: `${this.#tag}: ${problem}`, evidence: this.lines };
  }

  #problem(): string | undefined {
    const wrong = this.#entries.find(({ outcome }) => outcome.kind === 'wrong');
    if (wrong !== undefined) return `no fault explains ${lineOf(wrong)}`;
    const order = findLinearizableOrder(STRING_MODEL, this.#entries.flatMap(callsOf));
    if (order.verdict === 'legal') return undefined;
    if (order.verdict === 'undecided') return 'the linearizability search exceeded its limit';
    return `no order explains ${lineOf(this.#entries.find(({ sent }) => sent === order.stuck.sent) as Entry)}`;
  }
}

function callsOf({ commands: input, sent, ended, outcome }: Entry): RecordedCall<Transaction>[] {
  if (outcome.kind === 'answered')
    return [{ input, sent, answer: { at: ended, output: JSON.stringify(outcome.results) } }];
  return outcome.kind === 'unknown' && !isReadOnly(input) ? [{ input, sent }] : [];
}

function lineOf({ commands, via, sent, ended, outcome }: Entry): string {
  const answer = JSON.stringify(outcome.kind === 'answered' ? outcome.results : outcome);
  return `${sent}..${ended} ${via}: ${commands.map((words) => words.join(' ')).join('; ')} -> ${answer}`;
}
