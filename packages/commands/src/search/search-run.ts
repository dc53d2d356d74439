/**
 * The work of one search command on the client's node. It runs in slices, and ends at its time limit or when its client
 * leaves. The slices of all searches share the scheduler's queue, so only a few of them run in one event-loop turn.
 */
import { waitIn } from '@torc/node/scheduling/waiting-command';
import type { Steps } from '@torc/json/steps';
import { MAX_TIMEOUT_MS } from '@torc/search/limits';
import type { Call } from '../call.ts';
import { abortCommand, CommandAborted } from '../errors.ts';
import { admitSearch } from './admission.ts';

/** A slice ends after this time, or after this many steps, which the simulator can reproduce. */
const SLICE_MS = 1;
const SLICE_STEPS = 1024;

const CLIENT_LEFT = 'STOPPED the connection is closing or the node is stopping';

export class SearchRun {
  readonly call: Call;
  readonly #timeoutMs: number;
  readonly #endMs: number;
  #sliceEndMs = 0;
  #sliceSteps = 0;
  #isOver = false;

  constructor(call: Call, timeoutMs: number = MAX_TIMEOUT_MS) {
    this.call = call;
    this.#timeoutMs = timeoutMs;
    this.#endMs = call.server.clock.monotonicMs() + timeoutMs;
    this.#beginSlice();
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
  async steps<Result>(steps: Steps<Result>): Promise<Result> {
    const { clock } = this.call.server;
    for (;;) {
      this.#sliceSteps += 1;
      if (this.#sliceSteps > SLICE_STEPS || clock.monotonicMs() >= this.#sliceEndMs) await this.#pause();
      const step = steps.next();
      if (step.done === true) return step.value;
    }
  }

  async #pause(): Promise<void> {
    const { scheduler } = this.call.node;
    await new Promise<void>((resolve) => {
      scheduler.newCommand().wait(waitIn(scheduler.nextTurn, undefined)).onResume = resolve;
    });
    this.check();
    this.#beginSlice();
  }

  #beginSlice(): void {
    this.#sliceEndMs = this.call.server.clock.monotonicMs() + SLICE_MS;
    this.#sliceSteps = 0;
  }

  #timeoutError(): CommandAborted {
    return new CommandAborted(`TIMEOUT the documents of the index could not be read within ${this.#timeoutMs} ms`);
  }
}
