/**
 * Keeps one connection's pipelined reads of one key in order, without a round trip for each. Otherwise a later read
 * could return an older value than an earlier one.
 *
 * 1. The reads are sent at once, in order. A leader runs them as they arrive, unless it reports a delay.
 * 2. A read that was delayed or sent again may have run after the later ones. Their results are then discarded, and
 *    they are repeated one at a time.
 * 3. A read that no leader has answered promises no order, so it causes no repetition.
 */
import { CallbackRequest, type LeaderApi, type RequestOutcome, type RoutedRequest } from '@torc/node/request';

export interface OrderedRead extends RoutedRequest {
  /** An outcome that waits for those of the earlier reads. */
  outcome: RequestOutcome | undefined;
  deliver(outcome: RequestOutcome): void;
}

export class ReadOrder {
  /** Whether further reads may join. False once the reads are being repeated. */
  isOpen = true;
  readonly #leaders: Pick<LeaderApi, 'run'>;
  /** The reads whose outcomes have not been delivered, oldest first. */
  readonly #reads: OrderedRead[] = [];

  constructor(leaders: Pick<LeaderApi, 'run'>) {
    this.#leaders = leaders;
  }

  run(read: OrderedRead): void {
    this.#reads.push(read);
    this.#leaders.run(read);
  }

  onEnd(read: OrderedRead, outcome: RequestOutcome): void {
    read.outcome = outcome;
    for (let first = this.#reads[0]; this.isOpen && first?.outcome !== undefined; first = this.#reads[0]) {
      const mayHaveRunLate = ranOutOfTurn(first, first.outcome);
      this.#reads.shift();
      if (mayHaveRunLate) this.isOpen = false;
      first.deliver(first.outcome);
      if (mayHaveRunLate) this.#repeatAfter(first);
    }
  }

  #repeatAfter(earlier: RoutedRequest): void {
    const read = this.#reads.shift();
    if (read === undefined) return;
    // The deadline of a long command is extended, which must not make the reads behind it time out.
    const request = new CallbackRequest(read, Math.max(read.deadlineMs, earlier.deadlineMs), (outcome) => {
      read.deliver(outcome);
      this.#repeatAfter(request);
    });
    this.#leaders.run(request);
  }
}

function ranOutOfTurn({ attempt, weak, wasDelayed }: RoutedRequest, { outcome }: RequestOutcome): boolean {
  return outcome === 'answered' && weak === undefined && (attempt > 1 || wasDelayed);
}
