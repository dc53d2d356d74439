/**
 * Serves a request with the steps of several slots, and collects their responses.
 *
 * 1. Terms, leases and commits belong to partitions. Each step is therefore admitted, logged and confirmed as a request
 *    of its own would be. A step that this node cannot complete is returned without a response.
 * 2. While a step waits, the others keep their locks and responses. If a step fails, the waiting ones are returned, so
 *    that the transaction aborts at once.
 * 3. Once the responses fill a slice, the remaining steps are returned. The reply then fits into one message.
 */
import { ByteRange } from '@torc/base/byte-range';
import type { TransactionResponse } from '@torc/cluster/transactions/messages';
import { runInBackground } from '@torc/storage/background-errors';
import type { NodeParts } from '../node-parts.ts';
import type { Partitions } from '../replication/partitions.ts';
import type { ForwardedRequest } from '../routing/forwarded-request.ts';
import type { ReplyCondition, TransactionExecutor } from '../routing/transaction-handler.ts';
import { BATCH_RESPONSE_ENCODING, type BatchedStep, RESPONSE_ENCODING } from './codec.ts';
import { MAX_SLICE_BYTES } from './limits.ts';

export interface StepAnswer {
  readonly response: TransactionResponse;
  readonly condition: ReplyCondition;
}

/** A promise means that the step must be served again after a wait, and `elsewhere` that this node cannot write. */
export type StepResult = StepAnswer | Promise<unknown> | 'elsewhere';

export interface StepBatchDeps {
  readonly node: NodeParts;
  readonly executor: TransactionExecutor;
  partitions(): Partitions;
}

type ServeStep = (part: ForwardedRequest, step: BatchedStep) => StepResult;

export class StepBatch {
  readonly #deps: StepBatchDeps;
  readonly #steps: readonly BatchedStep[];
  readonly #serveStep: ServeStep;
  readonly #responses: (TransactionResponse | undefined)[];
  /** The indexes of the steps that are new, or whose wait has ended. */
  readonly #ready: number[];
  #waitingCount = 0;
  /** The number of responses whose condition is not met yet. */
  #unconfirmedCount = 0;
  #responseBytes = 0;
  #hasFailed = false;
  #wake: () => void = () => {};
  /** The attempt to answer. It is set when no step is left to serve. */
  #served: ForwardedRequest | undefined;

  constructor(deps: StepBatchDeps, steps: readonly BatchedStep[], serveStep: ServeStep) {
    this.#deps = deps;
    this.#steps = steps;
    this.#serveStep = serveStep;
    this.#responses = steps.map(() => undefined);
    this.#ready = steps.map((_, at) => at);
  }

  /** Returns a promise if it must be called again after a wait. */
  serve(forwarded: ForwardedRequest): Promise<unknown> | undefined {
    for (const at of this.#ready.splice(0)) if (this.#responseBytes < MAX_SLICE_BYTES) this.#serveAt(at, forwarded);
    if (this.#waitingCount > 0 && !this.#hasFailed) return new Promise<void>((wake) => (this.#wake = wake));
    this.#served = forwarded;
    this.#answerIfConfirmed();
    return undefined;
  }

  #serveAt(at: number, forwarded: ForwardedRequest): void {
    const { executor, node } = this.#deps;
    const step = this.#steps[at] as BatchedStep;
    const partition = this.#deps.partitions().ofRange(step.rangeId);
    if (partition === undefined || node.recordStore.slotLocks.unloaded.has(partition)) return;
    const part = forwarded.partIn(partition, ({ kind }) => {
      if (kind !== 'answered') this.#responses[at] = undefined;
      this.#unconfirmedCount -= 1;
      this.#answerIfConfirmed();
    });
    const result = executor.mayServe(part) ? this.#serveStep(part, step) : 'elsewhere';
    if (result === 'elsewhere') return;
    if (result instanceof Promise) return this.#serveAfter(result, at);
    const { response, condition } = result;
    this.#responses[at] = response;
    if (response.type === 'granted') this.#responseBytes += RESPONSE_ENCODING.sizeOf(response);
    else if (response.type !== 'ok') this.#hasFailed = true;
    this.#unconfirmedCount += 1;
    const isEarly = partition !== forwarded.partition && node.ports.probe.planted('batch-confirms-one-partition');
    executor.answerWhen(part, isEarly ? 'now' : condition);
  }

  #serveAfter(wait: Promise<unknown>, at: number): void {
    this.#deps.node.ports.probe.reached('transaction: a batch waits');
    this.#waitingCount += 1;
    const onEnd = (): void => {
      this.#waitingCount -= 1;
      this.#ready.push(at);
      this.#wake();
    };
    void runInBackground(this.#deps.node.ports.clock, wait.then(onEnd));
  }

  #answerIfConfirmed(): void {
    if (this.#unconfirmedCount === 0)
      this.#served?.answer(ByteRange.of(BATCH_RESPONSE_ENCODING.encode(this.#responses)));
  }
}
