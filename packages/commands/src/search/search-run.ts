/**
 * The work of one search command on the client's node. It runs in slices, and ends at its time limit or when its client
 * leaves.
 */
import { type SlicedWork, slicesOfSearch } from '@torc/node/search/sliced-work';
import type { Steps } from '@torc/json/steps';
import { MAX_TIMEOUT_MS } from '@torc/search/limits';
import type { Call } from '../call.ts';
import { abortCommand, CommandAborted } from '../errors.ts';
import { admitSearch } from './admission.ts';

const CLIENT_LEFT = 'STOPPED the connection is closing or the node is stopping';

export class SearchRun {
  readonly call: Call;
  readonly #timeoutMs: number;
  readonly #endMs: number;
  readonly #slices: SlicedWork;
  #isOver = false;

  constructor(call: Call, timeoutMs: number = MAX_TIMEOUT_MS) {
    this.call = call;
    this.#timeoutMs = timeoutMs;
    this.#endMs = call.server.clock.monotonicMs() + timeoutMs;
    this.#slices = slicesOfSearch(call.server.clock, call.node.scheduler, () => this.check());
  }

  /**
   * Runs `work` when the node has room for another search. Settles like it, but rejects at the time limit even if the
   * work is waiting for another node. Work that `writes` is awaited instead, so that no write follows the reply.
   */
  async within<Result>(work: () => Promise<Result>, options?: { readonly writes: boolean }): Promise<Result> {
    const { node, server } = this.call;
    const expiry = Promise.withResolvers<undefined>();
    const timer = server.clock.setTimer(this.#timeoutMs, () => expiry.resolve(undefined));
    const admitted = node.whileOpen(
      admitSearch(node, expiry.promise, () => {
        this.check();
        return work();
      }),
    );
    try {
      const outcome = await (options?.writes === true ? admitted : Promise.race([admitted, expiry.promise]));
      if (outcome === undefined) throw this.#timeoutError();
      return outcome.result;
    } finally {
      this.#isOver = true;
      timer.cancel();
    }
  }

  /** Throws if the work must end. Call it after each wait, because `call` may by then serve another command. */
  check(): void {
    const { server, session } = this.call;
    if (session.closing || session.departure === 'left') abortCommand(CLIENT_LEFT);
    if (this.#isOver || server.clock.monotonicMs() >= this.#endMs) throw this.#timeoutError();
  }

  /** Runs a generator to its end. */
  steps<Result>(steps: Steps<Result>): Promise<Result> {
    return this.#slices.steps(steps);
  }

  #timeoutError(): CommandAborted {
    return new CommandAborted(`TIMEOUT the documents of the index could not be read within ${this.#timeoutMs} ms`);
  }
}
